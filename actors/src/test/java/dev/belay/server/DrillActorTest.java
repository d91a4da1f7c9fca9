package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the actor that isolates a server from the network for a failover drill. */
class DrillActorTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("pekko.loglevel = OFF"));
    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(60);

    private final TestProbe<DrillActor.DrillReply> probe = KIT.createTestProbe();
    private final FakeIsolation isolation = new FakeIsolation();
    private final ActorRef<DrillActor.Message> drillActor = KIT.spawn(DrillActor.create(isolation));

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private static final class FakeIsolation implements NetworkIsolation {
        private volatile Optional<String> missingPrerequisite = Optional.empty();
        private final BlockingQueue<Duration> requestedDurations = new LinkedBlockingQueue<>();

        @Override
        public CompletionStage<Optional<String>> findMissingPrerequisite() {
            return CompletableFuture.completedFuture(missingPrerequisite);
        }

        @Override
        public CompletionStage<Void> isolate(Duration duration) {
            requestedDurations.add(duration);
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public CompletionStage<Void> cleanUp() {
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Returns the reason for a refusal, or empty if the preparation succeeded. */
    private Optional<String> prepare() {
        drillActor.tell(new DrillActor.Prepare(probe.ref()));
        return probe.receiveMessage(REPLY_TIMEOUT).refusal();
    }

    private Optional<String> busyReason() {
        drillActor.tell(new DrillActor.CheckIdle(probe.ref()));
        return probe.receiveMessage(REPLY_TIMEOUT).refusal();
    }

    @Test
    void refusesConcurrentDrills() throws Exception {
        assertThat(busyReason()).isEmpty();
        assertThat(prepare()).isEmpty();
        assertThat(busyReason()).as("blocks drills on other servers").isPresent();
        assertThat(prepare()).as("refuses a second drill on this server").isPresent();

        drillActor.tell(new DrillActor.Isolate());

        assertThat(isolation.requestedDurations.poll(60, TimeUnit.SECONDS))
                .isEqualTo(DrillActor.ISOLATION_DURATION);
        assertThat(busyReason()).isPresent();
    }

    @Test
    void doesNotIsolateUnlessPrepared() {
        drillActor.tell(new DrillActor.Isolate());
        isolation.missingPrerequisite = Optional.of("nft is not installed");
        assertThat(prepare()).hasValue("nft is not installed");
        drillActor.tell(new DrillActor.Isolate());

        assertThat(busyReason()).as("idle after all earlier messages were processed").isEmpty();
        assertThat(isolation.requestedDurations).isEmpty();
    }
}
