package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests how sensor readings are reported, including those of a sensor that hangs. */
class ComponentActorTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("pekko.loglevel = OFF"));
    private static final List<Component> HEALTHY_READING =
            List.of(new Component(Kind.DISK, "/srv", Health.HEALTHY, ""));

    private static final Duration FAST_POLL_INTERVAL = Duration.ofMillis(10);

    /**
     * Long enough that polls do not time out on a busy machine. The timeout is four poll intervals.
     */
    private static final Duration SLOW_POLL_INTERVAL = Duration.ofMillis(250);

    private final BlockingQueue<List<Component>> reports = new LinkedBlockingQueue<>();

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private record FakeSensor(
            List<Component> knownComponents,
            Duration pollInterval,
            Supplier<List<Component>> readings)
            implements Sensor {
        @Override
        public String name() {
            return "fake";
        }

        @Override
        public List<Component> poll() {
            return readings.get();
        }
    }

    private void startActor(Duration pollInterval, Supplier<List<Component>> readings) {
        KIT.spawn(
                ComponentActor.create(
                        new FakeSensor(List.of(), pollInterval, readings),
                        Duration.ofHours(1),
                        reports::add));
    }

    private List<Component> nextReport() throws InterruptedException {
        var report = reports.poll(60, TimeUnit.SECONDS);
        assertThat(report).isNotNull();
        return report;
    }

    @Test
    void reportsOnlyChanges() throws InterruptedException {
        var polls = new CountDownLatch(5);
        startActor(
                SLOW_POLL_INTERVAL,
                () -> {
                    polls.countDown();
                    return HEALTHY_READING;
                });
        assertThat(polls.await(60, TimeUnit.SECONDS)).isTrue();
        assertThat(nextReport()).isEqualTo(HEALTHY_READING);
        assertThat(reports).isEmpty();
    }

    @Test
    void diskThatHangsOnFirstPollIsReportedAsFailed() throws InterruptedException {
        var unblockPoll = new CountDownLatch(1);
        var unknownDisk = new Component(Kind.DISK, "/srv", Health.UNKNOWN, "no reading yet");
        KIT.spawn(
                ComponentActor.create(
                        new FakeSensor(
                                List.of(unknownDisk),
                                FAST_POLL_INTERVAL,
                                () -> {
                                    await(unblockPoll);
                                    return HEALTHY_READING;
                                }),
                        Duration.ofHours(1),
                        reports::add));
        while (nextReport().getFirst().health() != Health.FAILED) {
            // Skip the initial UNKNOWN reports.
        }
        unblockPoll.countDown();
    }

    @Test
    void hangingPollIsReportedAsFailureUntilItReturns() throws InterruptedException {
        var firstPollDone = new CountDownLatch(1);
        var unblockPoll = new CountDownLatch(1);
        startActor(
                FAST_POLL_INTERVAL,
                () -> {
                    if (firstPollDone.getCount() == 0) {
                        await(unblockPoll);
                    }
                    firstPollDone.countDown();
                    return HEALTHY_READING;
                });
        assertThat(nextReport()).isEqualTo(HEALTHY_READING);
        var failure = nextReport();
        assertThat(failure).extracting(Component::health).containsExactly(Health.FAILED);
        unblockPoll.countDown();
        assertThat(nextReport())
                .containsExactly(
                        failure.getFirst().onProbation(FAST_POLL_INTERVAL.multipliedBy(30)));
        assertThat(nextReport()).isEqualTo(HEALTHY_READING);
    }

    /**
     * To simulate a busy machine, the first poll blocks until a second sensor has been polled 20
     * times.
     */
    @Test
    void reportsNothingDuringSlowFirstPollIfNoComponentIsKnown() throws InterruptedException {
        var polls = new CountDownLatch(20);
        startActor(
                FAST_POLL_INTERVAL,
                () -> {
                    await(polls);
                    return HEALTHY_READING;
                });
        KIT.spawn(
                ComponentActor.create(
                        new FakeSensor(
                                List.of(),
                                FAST_POLL_INTERVAL,
                                () -> {
                                    polls.countDown();
                                    return HEALTHY_READING;
                                }),
                        Duration.ofHours(1),
                        _ -> {}));
        assertThat(nextReport()).isEqualTo(HEALTHY_READING);
    }

    @Test
    void sensorExceptionIsReportedAsUnknownHealth() throws InterruptedException {
        var firstPollDone = new CountDownLatch(1);
        startActor(
                SLOW_POLL_INTERVAL,
                () -> {
                    if (firstPollDone.getCount() == 0) {
                        throw new IllegalStateException("broken");
                    }
                    firstPollDone.countDown();
                    return HEALTHY_READING;
                });
        assertThat(nextReport()).isEqualTo(HEALTHY_READING);
        assertThat(nextReport()).extracting(Component::health).containsExactly(Health.UNKNOWN);
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
