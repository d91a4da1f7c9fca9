/** The rules for shutting down the whole cluster, and for starting its VMs again. */
@NullMarked
package dev.belay.decision.shutdown;

import org.jspecify.annotations.NullMarked;
