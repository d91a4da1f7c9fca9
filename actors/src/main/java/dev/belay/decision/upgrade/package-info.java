/** Rules for when a node may be restarted for an update. */
@NullMarked
package dev.belay.decision.upgrade;

import org.jspecify.annotations.NullMarked;
