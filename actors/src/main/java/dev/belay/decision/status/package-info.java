/** Cluster-wide problems and what-if predictions. */
@NullMarked
package dev.belay.decision.status;

import org.jspecify.annotations.NullMarked;
