package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

import com.typesafe.config.ConfigFactory;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.event.NoLogging;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import scala.concurrent.ExecutionContext;

class TicklessSchedulerTest {
    private static final ExecutionContext DIRECT = ExecutionContext.fromExecutor(Runnable::run);
    private static final Duration SHORT = Duration.ofMillis(5);

    private final TicklessScheduler scheduler =
            new TicklessScheduler(
                    ConfigFactory.empty(),
                    NoLogging.getInstance(),
                    Threads.daemon("timers").factory());
    private final AtomicInteger runs = new AtomicInteger();

    @AfterEach
    void close() {
        scheduler.close();
    }

    private void awaitTimer(Duration delay) throws InterruptedException {
        var fired = new CountDownLatch(1);
        var timer = scheduler.scheduleOnce(delay, fired::countDown, DIRECT);
        assertThat(fired.await(60, TimeUnit.SECONDS)).isTrue();
        assertThat(timer.cancel()).isFalse();
    }

    /** The wait for a lease to expire is such a timer (safety rule 13). */
    @Test
    void singleTimerNeverFiresEarly() throws InterruptedException {
        for (int millis = 1; millis < 100; millis += 19) {
            var due = TimeMark.after(Duration.ofMillis(millis));
            awaitTimer(Duration.ofMillis(millis));
            assertThat(due.hasPassed()).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void repeatsUntilCanceled(boolean hasFixedRate) throws InterruptedException {
        var timer =
                hasFixedRate
                        ? scheduler.scheduleAtFixedRate(SHORT, SHORT, runs::incrementAndGet, DIRECT)
                        : scheduler.scheduleWithFixedDelay(
                                SHORT, SHORT, runs::incrementAndGet, DIRECT);
        await().atMost(Duration.ofSeconds(60)).until(() -> runs.get() > 2);
        assertThat(timer.cancel()).isTrue();
        awaitTimer(Duration.ZERO);
        int count = runs.get();
        awaitTimer(SHORT.multipliedBy(4));
        assertThat(runs).hasValue(count);
        assertThat(timer.isCancelled()).isTrue();
    }

    @Test
    void closingRunsOnlyTheTasksThatAskForIt() {
        Scheduler.TaskRunOnClose cleanup = runs::incrementAndGet;
        scheduler.scheduleOnce(Duration.ofDays(1), cleanup, DIRECT);
        scheduler.scheduleOnce(Duration.ofDays(1), () -> runs.addAndGet(10), DIRECT);
        scheduler.close();
        assertThat(runs).hasValue(1);
        assertThatIllegalStateException()
                .isThrownBy(() -> scheduler.scheduleOnce(SHORT, cleanup, DIRECT));
    }
}
