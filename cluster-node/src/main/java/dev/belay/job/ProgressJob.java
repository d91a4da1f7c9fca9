package dev.belay.job;

import dev.belay.os.FutureFailures;
import dev.belay.os.Threads;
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

/**
 * Runs a blocking task on its own thread and streams its progress updates to one reader. Closing
 * the job cancels the task.
 */
public final class ProgressJob implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ProgressJob.class);

    /** The body of a job. If it throws an exception, the message is shown to the user. */
    public interface Task {
        void run(ProgressJob job) throws IOException, InterruptedException;
    }

    private final ProgressStream stream = new ProgressStream();
    private final AtomicBoolean hasBeenRead = new AtomicBoolean();
    private final CountDownLatch readOrClosed = new CountDownLatch(1);
    private final Runnable onFirstRead;
    private final Runnable onCancel;
    private volatile boolean isCanceled;
    private boolean isCancellationDisabled;

    /**
     * Creates a job that starts when its updates are first read. Canceling the job interrupts its
     * thread.
     */
    public ProgressJob(String name, Task task) {
        var thread = newThread(name, task);
        onFirstRead = thread::start;
        onCancel = thread::interrupt;
    }

    /**
     * Creates a job that is started by {@link #start} and is never interrupted. Its task runs even
     * without a reader. Use this constructor if the task must release resources that are already
     * held.
     *
     * @param onCancel runs on each {@link #close}, even after the task has finished. It does not
     *     run if cancellation is disabled
     */
    public ProgressJob(Runnable onCancel) {
        this.onFirstRead = () -> {};
        this.onCancel = onCancel;
    }

    public ProgressJob start(String name, Task task) {
        newThread(name, task).start();
        return this;
    }

    /** Uses a platform thread, because hung storage would block the carrier of a virtual thread. */
    private Thread newThread(String name, Task task) {
        return Threads.daemon(name).unstarted(() -> run(task));
    }

    private void run(Task task) {
        try {
            task.run(this);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            log.info("{} failed: {}", Thread.currentThread().getName(), e.toString());
            send(ProgressLine.failed(String.valueOf(FutureFailures.unwrap(e).getMessage())));
        } finally {
            Thread.interrupted();
            stream.end();
        }
    }

    /** Reports progress, or throws {@link CancellationException} if the job was canceled. */
    public void reportPercent(int percent) {
        throwIfCanceled();
        stream.reportPercent(percent);
    }

    /**
     * Reports progress in bytes, or throws if the job was canceled. This is cheap enough to call
     * for every block of data.
     */
    public void reportBytes(long done, long total) {
        throwIfCanceled();
        stream.reportBytes(done, total);
    }

    /** Reports the activity that the job is waiting for, or throws if the job was canceled. */
    public void reportWaiting(String activity) {
        throwIfCanceled();
        stream.reportWaiting(activity);
    }

    private void throwIfCanceled() {
        if (isCanceled) {
            throw new CancellationException("Canceled.");
        }
    }

    /**
     * Lets the task run to completion even if the job is closed. Throws if the job was already
     * canceled.
     */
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

    /** Returns a reporter for a task that checks {@link #isCanceled} itself. */
    public ProgressStream nonThrowingReporter() {
        return stream;
    }

    /**
     * Waits until a reader requests the first update or the job is closed. Returns false on
     * timeout.
     */
    public boolean awaitReader(Duration timeout) throws InterruptedException {
        return readOrClosed.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    /**
     * Returns the stream of updates, which supports only one reader. The job is closed when the
     * stream ends.
     */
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
        if (!hasBeenRead.getAndSet(true)) {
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
