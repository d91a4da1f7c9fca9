/** Rules for starting failover drills and evaluating their results. */
@NullMarked
package dev.belay.decision.drill;

import org.jspecify.annotations.NullMarked;
