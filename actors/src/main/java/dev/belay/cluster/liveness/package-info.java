/** Failure detection, and the liveness port through which nodes poll each other without Pekko. */
@NullMarked
package dev.belay.cluster.liveness;

import org.jspecify.annotations.NullMarked;
