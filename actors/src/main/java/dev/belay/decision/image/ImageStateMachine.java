package dev.belay.decision.image;

import static dev.belay.decision.Decision.accepted;
import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.image.ImageEvent.ImageAdded;
import dev.belay.decision.image.ImageEvent.ImageRemoved;
import dev.belay.model.ClusterImage;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * The pure state machine for the cluster's list of disk images and ISOs. An image's content never
 * changes while the image exists.
 */
public final class ImageStateMachine {
    /**
     * The number is limited because every server stores all images and checks them once per second.
     */
    public static final int MAX_IMAGES = 100;

    private ImageStateMachine() {}

    public static Decision<ImageEvent, Void> decide(Images images, Instant at, ImageInput input) {
        return switch (input) {
            case ImageInput.AddImage(var image) -> add(images, at, image);
            case ImageInput.RemoveImage(var name) ->
                    images.find(name).isPresent()
                            ? accepted(new ImageRemoved(at, name))
                            : new Rejected<>(
                                    Reason.NOT_FOUND, "Image '%s' does not exist".formatted(name));
        };
    }

    private static Decision<ImageEvent, Void> add(Images images, Instant at, ClusterImage image) {
        var existing = images.find(image.name());
        if (existing.isPresent()) {
            return existing.get().equals(image)
                    ? new Ignored<>("an identical image already exists")
                    : new Rejected<>(
                            Reason.EXISTS,
                            "Image '%s' already exists with different content. Remove it first, or choose another name"
                                    .formatted(image.name()));
        }
        return images.all().size() < MAX_IMAGES
                ? accepted(new ImageAdded(at, image))
                : conflict(
                        "The limit of %d images has been reached. Remove unused images first"
                                .formatted(MAX_IMAGES));
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static Images apply(Images images, ImageEvent event) {
        long version = images.version() + 1;
        return switch (event) {
            case ImageAdded(_, var image) ->
                    new Images(
                            version,
                            Stream.concat(images.all().stream(), Stream.of(image)).toList());
            case ImageRemoved(_, var name) ->
                    new Images(
                            version,
                            images.all().stream()
                                    .filter(image -> !image.name().equals(name))
                                    .toList());
        };
    }
}
