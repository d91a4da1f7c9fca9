package dev.belay.decision.image;

import dev.belay.model.ClusterImage;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/** A change to the cluster's list of images. These events are stored permanently. */
public sealed interface ImageEvent extends JournalEvent {
    /**
     * The image was registered. One server has a complete copy, and the other servers fetch the
     * image from there.
     */
    record ImageAdded(Instant at, ClusterImage image) implements ImageEvent {}

    /** The image was unregistered, so servers may delete their copies. */
    record ImageRemoved(Instant at, String name) implements ImageEvent {}
}
