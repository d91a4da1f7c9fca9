package dev.belay.decision.image;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.image.ImageEvent.ImageAdded;
import dev.belay.decision.image.ImageEvent.ImageRemoved;
import dev.belay.model.ClusterImage;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** A name means the same bytes for as long as there is an image of that name. */
public final class ImageStateMachine {
    /** Each server has room for all of them, and looks at all of them each second. */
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
                : new Rejected<>(
                        Reason.CONFLICT,
                        "The limit of %d images has been reached. Remove unused images first"
                                .formatted(MAX_IMAGES));
    }

    private static Decision<ImageEvent, Void> accepted(ImageEvent event) {
        return new Accepted<>(List.of(event), List.of());
    }

    /** Exhaustive over events and free of rules. */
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
