package dev.belay.job;

import dev.belay.os.Failures;
import dev.belay.replica.GuestLine;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Blocking work that reports progress. It begins with the first read, and closing cancels it. */
public final class ProgressJob implements GuestLine {
    private static final Logger log = LoggerFactory.getLogger(ProgressJob.class);

    /** The message of what it throws is shown to the user. */
    public interface Work {
        void run(ProgressJob job) throws IOException, InterruptedException;
    }

    private final StepNews news = new StepNews();
    private final AtomicBoolean isBegun = new AtomicBoolean();
    private final Thread thread;
    private volatile boolean isCanceled;
    private boolean isCommitted;

    public ProgressJob(String name, Work work) {
        thread = Thread.ofPlatform().daemon().name(name).unstarted(() -> run(work));
    }

    private void run(Work work) {
        try {
            work.run(this);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            log.info("{} failed: {}", Thread.currentThread().getName(), e.toString());
            news.failed(String.valueOf(Failures.unwrap(e).getMessage()));
        } finally {
            Thread.interrupted();
            news.end();
        }
    }

    /** Reports progress, and ends the work if it was canceled. */
    public void percent(int percent) {
        requireWanted();
        news.percent(percent);
    }

    /** Like {@link #percent}, in bytes. May be called for every block. */
    public void bytes(long done, long total) {
        requireWanted();
        news.bytes(done, total);
    }

    /** Reports what the work waits for, and ends it if it was canceled. */
    public void waitingFor(String what) {
        requireWanted();
        news.waitingFor(what);
    }

    private void requireWanted() {
        if (isCanceled) {
            throw new CancellationException("Canceled.");
        }
    }

    /** Ends the work if it was canceled. Otherwise it runs to its end from here on. */
    public synchronized void ignoreCancel() {
        requireWanted();
        isCommitted = true;
    }

    public void tell(Map<String, Object> line) {
        news.tell(line);
    }

    @Override
    public byte[] read() throws IOException {
        if (!isBegun.getAndSet(true)) {
            thread.start();
        }
        return news.next();
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("A progress stream is read-only.");
    }

    @Override
    public synchronized void close() {
        if (!isCommitted) {
            isCanceled = true;
            thread.interrupt();
        }
        news.end();
    }
}
