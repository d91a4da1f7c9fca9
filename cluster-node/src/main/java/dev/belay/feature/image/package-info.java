/** Disk images and ISOs that are replicated to all servers. */
@NullMarked
package dev.belay.feature.image;

import org.jspecify.annotations.NullMarked;
