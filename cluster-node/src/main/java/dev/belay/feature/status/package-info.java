/** Cluster status, events, metrics and health checks. */
@NullMarked
package dev.belay.feature.status;

import org.jspecify.annotations.NullMarked;
