/** The operator's view of the cluster: status, problems, alerts, predictions and drills. */
@NullMarked
package dev.belay.decision.overview;

import org.jspecify.annotations.NullMarked;
