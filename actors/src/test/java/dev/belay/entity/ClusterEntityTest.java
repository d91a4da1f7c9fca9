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

    private volatile Optional<Duration> remainingDisarmTime = Optional.empty();

    private final EventSourcedBehaviorTestKit<ClusterEntity.Message, ClusterEvent, ClusterState>
            cluster =
                    EventSourcedBehaviorTestKit.create(
                            KIT.system(),
                            ClusterEntity.create(
                                    "cluster-" + ENTITY_COUNTER.incrementAndGet(),
                                    _ -> remainingDisarmTime),
                            EventSourcedBehaviorTestKit.disabledSerializationSettings());

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private Reply<ClusterState> ask(ClusterInput.Request request) {
        return cluster.<Reply<ClusterState>>runCommand((ActorRef<Reply<ClusterState>> replyTo) ->
                        new ClusterEntity.Request(request, replyTo))
                .reply();
    }

    private static ClusterInput.Disarm disarm(Duration duration) {
        return new ClusterInput.Disarm(duration, "ada", "new switch");
    }

    private void awaitArmed() {
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(cluster.getState()).isInstanceOf(ClusterState.Armed.class));
    }

    @Test
    void rearmsWhenDisarmPeriodExpires() {
        assertThat(ask(disarm(Duration.ofSeconds(1))))
                .isInstanceOfSatisfying(
                        Reply.Done.class,
                        done ->
                                assertThat(((ClusterState) done.state()).disarmPeriod())
                                        .isPresent());
        awaitArmed();
    }

    @Test
    void rearmsAfterEntityRestart() {
        ask(disarm(Duration.ofSeconds(1)));
        cluster.restart();
        awaitArmed();
    }

    @Test
    void restartedEntityUsesCountdownInsteadOfWallClock() {
        ask(disarm(Duration.ofHours(1)));
        remainingDisarmTime = Optional.of(Duration.ofMillis(200));

        cluster.restart();

        awaitArmed();
    }

    @Test
    void allowsEarlyRearmAndRejectsExcessiveDuration() {
        ask(disarm(Duration.ofHours(1)));
        ask(new ClusterInput.Arm());
        assertThat(cluster.getState()).isInstanceOf(ClusterState.Armed.class);

        assertThat(ask(disarm(Duration.ofDays(2)))).isInstanceOf(Reply.Refused.class);
        assertThat(cluster.getState()).isInstanceOf(ClusterState.Armed.class);
    }
}
