/** Cluster images, and their replication to all servers. */
@NullMarked
package dev.belay.feature.image;

import org.jspecify.annotations.NullMarked;
