/** The stored schedule and results of monthly failover drills. */
@NullMarked
package dev.belay.decision.drill.plan;

import org.jspecify.annotations.NullMarked;
