/**
 * Manages the files that store VM disks on this server, such as overlays and the local copies of
 * mirrored disks.
 */
@NullMarked
package dev.belay.qemu.disk;

import org.jspecify.annotations.NullMarked;
