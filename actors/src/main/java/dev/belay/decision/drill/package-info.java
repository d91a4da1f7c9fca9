/** Rules for failover drills: when one may start, and how it went. */
@NullMarked
package dev.belay.decision.drill;

import org.jspecify.annotations.NullMarked;
