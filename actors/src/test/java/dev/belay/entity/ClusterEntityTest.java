package dev.belay.entity;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.persistence.testkit.javadsl.EventSourcedBehaviorTestKit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/**
 * Disarming suspends automatic failover for a limited time. The cluster entity must rearm when that
 * time is up, even if the entity was restarted in between.
 */
class ClusterEntityTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(
                    ConfigFactory.parseString("pekko.loglevel = WARNING")
                            .withFallback(EventSourcedBehaviorTestKit.config()));
    private static final AtomicInteger ENTITY_COUNTER = new AtomicInteger();

    private volatile Optional<Duration> countdownTimeLeft = Optional.empty();

    private final EventSourcedBehaviorTestKit<ClusterEntity.Message, ClusterEvent, ClusterState>
            entity =
                    EventSourcedBehaviorTestKit.create(
                            KIT.system(),
                            ClusterEntity.create(
                                    "cluster-" + ENTITY_COUNTER.incrementAndGet(),
                                    _ -> countdownTimeLeft),
                            EventSourcedBehaviorTestKit.disabledSerializationSettings());

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private Reply<ClusterState> ask(ClusterInput.Request request) {
        return entity.<Reply<ClusterState>>runCommand((ActorRef<Reply<ClusterState>> replyTo) ->
                        new ClusterEntity.Request(request, replyTo))
                .reply();
    }

    private static ClusterInput.Disarm disarmRequest(Duration duration) {
        return new ClusterInput.Disarm(duration, "ada", "new switch");
    }

    private void awaitFailoverEnabled() {
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(entity.getState())
                                .isInstanceOf(ClusterState.FailoverEnabled.class));
    }

    @Test
    void rearmsWhenDisarmPeriodExpires() {
        assertThat(ask(disarmRequest(Duration.ofSeconds(1))))
                .isInstanceOfSatisfying(
                        Reply.Done.class,
                        done ->
                                assertThat(((ClusterState) done.state()).disarmPeriod())
                                        .isPresent());
        awaitFailoverEnabled();
    }

    @Test
    void rearmsAfterEntityRestart() {
        ask(disarmRequest(Duration.ofSeconds(1)));
        entity.restart();
        awaitFailoverEnabled();
    }

    @Test
    void resumesCountdownAfterRestartInsteadOfUsingWallClock() {
        ask(disarmRequest(Duration.ofHours(1)));
        countdownTimeLeft = Optional.of(Duration.ofMillis(200));

        entity.restart();

        awaitFailoverEnabled();
    }

    @Test
    void allowsEarlyRearmAndRejectsExcessiveDuration() {
        ask(disarmRequest(Duration.ofHours(1)));
        ask(new ClusterInput.Arm());
        assertThat(entity.getState()).isInstanceOf(ClusterState.FailoverEnabled.class);

        assertThat(ask(disarmRequest(Duration.ofDays(2)))).isInstanceOf(Reply.Refused.class);
        assertThat(entity.getState()).isInstanceOf(ClusterState.FailoverEnabled.class);
    }
}
