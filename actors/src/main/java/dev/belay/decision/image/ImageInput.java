package dev.belay.decision.image;

import dev.belay.model.ClusterImage;

/** A request to change the cluster's list of images. */
public sealed interface ImageInput {
    /** Registers an image. At least one server must already have a complete copy. */
    record AddImage(ClusterImage image) implements ImageInput {}

    /** Removes an image. The sender must first check that no VM uses the image. */
    record RemoveImage(String name) implements ImageInput {}
}
