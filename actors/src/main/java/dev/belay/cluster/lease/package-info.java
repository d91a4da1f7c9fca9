/** Renewal of a server's lease, which is its time-limited permission to run VMs. */
@NullMarked
package dev.belay.cluster.lease;

import org.jspecify.annotations.NullMarked;
