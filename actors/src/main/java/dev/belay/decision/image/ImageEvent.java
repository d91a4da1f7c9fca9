package dev.belay.decision.image;

import dev.belay.model.ClusterImage;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/** What happened to the images of the cluster, as stored for ever. */
public sealed interface ImageEvent extends JournalEvent {
    /** A server has it whole. The others get it from there. */
    record ImageAdded(Instant at, ClusterImage image) implements ImageEvent {}

    /** No server needs it any more. */
    record ImageRemoved(Instant at, String name) implements ImageEvent {}
}
