package dev.belay.decision.image;

import dev.belay.model.ClusterImage;

/** What people want of the images of the cluster. */
public sealed interface ImageInput {
    /** A server has made it, and keeps it whole. */
    record AddImage(ClusterImage image) implements ImageInput {}

    /** No VM needs it, as far as the node knows that was asked. */
    record RemoveImage(String name) implements ImageInput {}
}
