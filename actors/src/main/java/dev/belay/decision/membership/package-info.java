/** Rules for adding and removing nodes, and for selecting voters. */
@NullMarked
package dev.belay.decision.membership;

import org.jspecify.annotations.NullMarked;
