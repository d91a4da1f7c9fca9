package dev.belay.entity;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.actor.testkit.typed.javadsl.BehaviorTestKit;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.Test;

class DelayedStartTest {
    @Test
    void entityStartsOnlyWhenReadyAndGetsItsMessagesInOrder() {
        var ready = new CompletableFuture<Void>();
        var received = new ArrayList<String>();
        Behavior<String> entity =
                Behaviors.setup(_ -> {
                    received.add("started");
                    return Behaviors.receiveMessage(message -> {
                        received.add(message);
                        return Behaviors.same();
                    });
                });
        var kit = BehaviorTestKit.create(DelayedStart.after(ready, entity));
        kit.run("first");
        kit.run("second");
        assertThat(received).isEmpty();

        ready.complete(null);
        kit.runOne();
        kit.run("third");

        assertThat(received).containsExactly("started", "first", "second", "third");
    }
}
