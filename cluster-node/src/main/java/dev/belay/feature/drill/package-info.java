/** Manual and monthly failover drills. */
@NullMarked
package dev.belay.feature.drill;

import org.jspecify.annotations.NullMarked;
