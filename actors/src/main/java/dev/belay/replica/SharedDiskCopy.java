package dev.belay.replica;

import java.util.Optional;

/**
 * Asks a server to make a new raw disk on shared storage. Nothing that holds data is overwritten.
 *
 * @param target a file or Ceph image that does not exist yet, or a blank LUN
 * @param image the file to copy, or empty to only check the target
 * @param plannedBytes the size to check for while there is no image, or 0 if it is unknown
 * @param acceptsUnsafeMount whether the disk is for a VM that is already on unsafe storage
 */
public record SharedDiskCopy(
        String target,
        Optional<String> image,
        String imageFormat,
        long plannedBytes,
        boolean acceptsUnsafeMount) {}
