/**
 * The storage behind a disk: files, block devices, Ceph images and SCSI LUNs. Start with {@link
 * dev.belay.qemu.storage.DiskStorage}, which states how each keeps out earlier writers.
 */
@NullMarked
package dev.belay.qemu.storage;

import org.jspecify.annotations.NullMarked;
