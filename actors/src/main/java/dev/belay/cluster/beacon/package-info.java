/** The datagrams that nodes exchange in place of probes and polls while nothing changes. */
@NullMarked
package dev.belay.cluster.beacon;

import org.jspecify.annotations.NullMarked;
