package dev.belay.job;

import dev.belay.os.Failures;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pekko.Done;
import org.apache.pekko.stream.javadsl.Source;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Blocking work that reports progress. It has its own thread, and closing cancels it. */
public final class ProgressJob implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ProgressJob.class);

    /** The message of what it throws is shown to the user. */
    public interface Task {
        void run(ProgressJob job) throws IOException, InterruptedException;
    }

    private final ProgressStream stream = new ProgressStream();
    private final AtomicBoolean isStarted = new AtomicBoolean();
    private final CountDownLatch readOrClosed = new CountDownLatch(1);
    private final Runnable onFirstRead;
    private final Runnable onCancel;
    private volatile boolean isCanceled;
    private boolean isCancellationDisabled;

    /** Creates a job that begins with the first read. Canceling it interrupts its thread. */
    public ProgressJob(String name, Task task) {
        var thread = newThread(name, task);
        onFirstRead = thread::start;
        onCancel = thread::interrupt;
    }

    /**
     * Creates a job that begins with {@link #start} and is never interrupted. This suits work that
     * already holds resources, which it must release even if there is no reader.
     *
     * @param onCancel runs on each {@link #close}, also after the work has ended
     */
    public ProgressJob(Runnable onCancel) {
        this.onFirstRead = () -> {};
        this.onCancel = onCancel;
    }

    public ProgressJob start(String name, Task task) {
        newThread(name, task).start();
        return this;
    }

    /** Storage that hangs would block the carrier of a virtual thread. */
    private Thread newThread(String name, Task task) {
        return Thread.ofPlatform().daemon().name(name).unstarted(() -> run(task));
    }

    private void run(Task task) {
        try {
            task.run(this);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            log.info("{} failed: {}", Thread.currentThread().getName(), e.toString());
            send(ProgressLine.failed(String.valueOf(Failures.unwrap(e).getMessage())));
        } finally {
            Thread.interrupted();
            stream.end();
        }
    }

    /** Reports progress, and ends the work if it was canceled. */
    public void reportPercent(int percent) {
        throwIfCanceled();
        stream.reportPercent(percent);
    }

    /** Like {@link #reportPercent}, in bytes. May be called for every block. */
    public void reportBytes(long done, long total) {
        throwIfCanceled();
        stream.reportBytes(done, total);
    }

    /** Reports what the work waits for, and ends it if it was canceled. */
    public void reportWaiting(String activity) {
        throwIfCanceled();
        stream.reportWaiting(activity);
    }

    private void throwIfCanceled() {
        if (isCanceled) {
            throw new CancellationException("Canceled.");
        }
    }

    /** Ends the work if it was canceled. Otherwise it runs to its end from here on. */
    public synchronized void disableCancellation() {
        throwIfCanceled();
        isCancellationDisabled = true;
    }

    public boolean isCanceled() {
        return isCanceled;
    }

    public void send(ProgressLine update) {
        stream.send(update);
    }

    /** Returns a reporter that never throws, for work that checks for cancellation itself. */
    public ProgressStream reporter() {
        return stream;
    }

    /** Returns false if the job is neither read nor closed in time. */
    public boolean awaitReader(Duration timeout) throws InterruptedException {
        return readOrClosed.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Returns the updates, for one reader. When the stream ends, the job is closed. */
    public Source<ProgressLine, ?> updates() {
        return Source.unfoldResourceAsync(
                () -> CompletableFuture.completedFuture(this),
                _ -> CompletableFuture.supplyAsync(this::nextUpdate, Thread::startVirtualThread),
                _ -> {
                    close();
                    return CompletableFuture.completedFuture(Done.getInstance());
                });
    }

    Optional<ProgressLine> nextUpdate() {
        if (!isStarted.getAndSet(true)) {
            onFirstRead.run();
            readOrClosed.countDown();
        }
        try {
            return stream.nextUpdate();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while waiting for progress", e);
        }
    }

    private synchronized boolean tryCancel() {
        isCanceled = !isCancellationDisabled;
        return isCanceled;
    }

    @Override
    public void close() {
        if (tryCancel()) {
            onCancel.run();
        }
        readOrClosed.countDown();
        stream.end();
    }
}
