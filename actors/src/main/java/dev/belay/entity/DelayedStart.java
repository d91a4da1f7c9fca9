package dev.belay.entity;

import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** Keeps an entity from starting while its node's view of the cluster is old (safety rule 51). */
public final class DelayedStart {
    /** Any further messages are dropped. Their senders repeat them, or report a timeout. */
    private static final int MAX_WAITING_MESSAGES = 1000;

    private enum Ready {
        INSTANCE
    }

    private DelayedStart() {}

    /**
     * Returns a behavior that collects messages until the stage completes, and then becomes the
     * entity.
     */
    public static <M> Behavior<M> after(CompletionStage<Void> ready, Behavior<M> entity) {
        if (ready.toCompletableFuture().isDone()) {
            return entity;
        }
        return Behaviors.<Object>withStash(
                        MAX_WAITING_MESSAGES,
                        waiting ->
                                Behaviors.setup(context -> {
                                    context.pipeToSelf(ready, (_, _) -> Ready.INSTANCE);
                                    return Behaviors.receiveMessage(message -> {
                                        if (message instanceof Ready) {
                                            return waiting.unstashAll(entity.unsafeCast());
                                        }
                                        if (!waiting.isFull()) {
                                            waiting.stash(message);
                                        }
                                        return Behaviors.same();
                                    });
                                }))
                .narrow();
    }
}
