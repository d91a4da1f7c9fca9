/** The versions of Belay and QEMU on each node, and the format version that all nodes share. */
@NullMarked
package dev.belay.cluster.version;

import org.jspecify.annotations.NullMarked;
