package dev.belay.node;

import com.typesafe.config.Config;
import dev.belay.os.TimerAlignment;
import java.io.Closeable;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.apache.pekko.actor.AbstractScheduler;
import org.apache.pekko.actor.Cancellable;
import org.apache.pekko.actor.Scheduler;
import org.apache.pekko.actor.SchedulerException;
import org.apache.pekko.event.LoggingAdapter;
import org.jspecify.annotations.Nullable;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/**
 * Runs Pekko's timers on the JDK's scheduler, which sleeps until one is due. Pekko's own scheduler
 * wakes up at every tick.
 */
public final class TicklessScheduler extends AbstractScheduler implements Closeable {
    private final ScheduledThreadPoolExecutor clock;
    private final Set<Timer> runOnClose = ConcurrentHashMap.newKeySet();

    public TicklessScheduler(Config unusedConfig, LoggingAdapter unusedLog, ThreadFactory threads) {
        clock = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
        clock.setRemoveOnCancelPolicy(true);
    }

    @Override
    public Cancellable scheduleOnce(
            FiniteDuration delay, Runnable task, ExecutionContext executor) {
        return new Timer(task, executor, null).start(delay);
    }

    @Override
    public Cancellable scheduleWithFixedDelay(
            FiniteDuration initialDelay,
            FiniteDuration delay,
            Runnable task,
            ExecutionContext executor) {
        var interval = Duration.ofNanos(delay.toNanos());
        return new Timer(task, executor, () -> TimerAlignment.nextDelay(interval).toNanos())
                .start(initialDelay);
    }

    @Override
    @SuppressWarnings("deprecation") // Pekko implements scheduleAtFixedRate with this method.
    public Cancellable schedule(
            FiniteDuration initialDelay,
            FiniteDuration interval,
            Runnable task,
            ExecutionContext executor) {
        var dueAt = new AtomicLong(System.nanoTime() + initialDelay.toNanos());
        return new Timer(
                        task,
                        executor,
                        () -> dueAt.addAndGet(interval.toNanos()) - System.nanoTime())
                .start(initialDelay);
    }

    @Override
    public double maxFrequency() {
        return 1000;
    }

    @Override
    public void close() {
        clock.shutdownNow();
        runOnClose.stream().filter(Timer::cancel).forEach(timer -> timer.task.run());
    }

    private final class Timer implements Cancellable {
        private final Runnable task;
        private final ExecutionContext executor;
        private final @Nullable LongSupplier nextDelayNanos;
        private @Nullable Future<?> pending;
        private boolean isFinished;
        private boolean isCancelled;

        Timer(Runnable task, ExecutionContext executor, @Nullable LongSupplier nextDelayNanos) {
            this.task = task;
            this.executor = executor;
            this.nextDelayNanos = nextDelayNanos;
        }

        Timer start(FiniteDuration delay) {
            if (clock.isShutdown()) {
                throw new IllegalStateException("The scheduler has stopped");
            }
            if (task instanceof Scheduler.TaskRunOnClose) {
                runOnClose.add(this);
            }
            arm(delay.toNanos());
            return this;
        }

        private synchronized void arm(long delayNanos) {
            if (!isFinished) {
                pending = clock.schedule(this::fire, delayNanos, TimeUnit.NANOSECONDS);
            }
        }

        private void fire() {
            var repeat = nextDelayNanos;
            if (repeat != null) {
                executor.execute(() -> runAndRearm(repeat));
            } else if (finish()) {
                executor.execute(task);
            }
        }

        private void runAndRearm(LongSupplier repeat) {
            try {
                task.run();
                arm(repeat.getAsLong());
            } catch (SchedulerException _) {
                // The receiver has terminated.
            }
        }

        private synchronized boolean finish() {
            boolean wasActive = !isFinished;
            isFinished = true;
            runOnClose.remove(this);
            return wasActive;
        }

        @Override
        public synchronized boolean cancel() {
            if (!finish()) {
                return false;
            }
            isCancelled = true;
            if (pending != null) {
                pending.cancel(false);
            }
            return true;
        }

        @Override
        public synchronized boolean isCancelled() {
            return isCancelled;
        }
    }
}
