package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.ImageLife;
import dev.belay.decision.image.Images;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/** Runs {@link ImageLife}, once in the cluster, on any voter: beside the {@link ClusterEntity}. */
public final class ImageEntity
        extends DecidingEntity<ClusterEntity.Message, ImageInput, ImageEvent, Images, Void> {
    /** There is one list of images. Its events are the cluster's. */
    public static final String ID = "images";

    /** Somebody's request; the sender waits for the outcome. */
    public record ImageWish(ImageInput input, Asked by, ActorRef<Reply<Images>> replyTo)
            implements ClusterEntity.Message {}

    public static Behavior<ClusterEntity.Message> create(String id) {
        return supervised(shell -> new ImageEntity(shell, id));
    }

    private ImageEntity(Shell<ClusterEntity.Message> shell, String id) {
        super(shell, "cluster", id);
    }

    @Override
    public Images emptyState() {
        return Images.NEW;
    }

    @Override
    protected Images apply(Images images, ImageEvent event) {
        return ImageLife.apply(images, event);
    }

    @Override
    protected List<Void> pending(Images images) {
        return List.of();
    }

    @Override
    protected Decision<ImageEvent, Void> decide(Images images, ImageInput input) {
        return ImageLife.decide(images, Instant.now(), input);
    }

    @Override
    protected Effect<Object, Images> onMessage(Images images, ClusterEntity.Message message) {
        return message instanceof ImageWish(var input, var by, var replyTo)
                ? onBehalfOf(Optional.of(by), () -> run(images, input, replyTo::tell))
                : Effect().unhandled();
    }

    @Override
    protected void carryOut(Void action) {
        throw new IllegalArgumentException("This entity has no actions");
    }

    /** All images in each line of the log would be too long. */
    @Override
    protected String brief(Object value) {
        return value instanceof Images images
                ? "%d images".formatted(images.all().size())
                : value.toString();
    }
}
