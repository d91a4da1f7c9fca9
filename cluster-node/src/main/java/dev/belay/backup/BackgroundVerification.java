package dev.belay.backup;

import dev.belay.model.ByteProgress;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Verifies a backup on a background thread while another program reads the same files. Because the
 * reads overlap in time, the page cache can serve both readers. {@link #close} cancels the
 * verification.
 */
public final class BackgroundVerification implements AutoCloseable {
    private static final long POLL_MILLIS = 100;

    private final FutureTask<Optional<String>> task;
    private volatile ByteProgress latestProgress = new ByteProgress(0, 0);
    private volatile TimeMark lastProgressAt = TimeMark.now();

    /**
     * Starts the verification.
     *
     * @param verification takes a progress listener and returns a description of the damage, if any
     */
    public BackgroundVerification(Function<Consumer<ByteProgress>, Optional<String>> verification) {
        task = new FutureTask<>(() -> verification.apply(this::onProgress));
        Threads.daemon("backup-check").start(task);
    }

    private void onProgress(ByteProgress progress) {
        if (Thread.currentThread().isInterrupted()) {
            throw new CancellationException();
        }
        latestProgress = progress;
        lastProgressAt = TimeMark.now();
    }

    /**
     * Waits for the verification and returns a description of the damage, if any.
     *
     * @param progressListener called several times per second; may throw an exception to abort the
     *     wait
     */
    public Optional<String> await(Consumer<ByteProgress> progressListener) throws IOException {
        while (true) {
            try {
                return task.get(POLL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                if (lastProgressAt.isOlderThan(Tool.STALL_TIMEOUT)) {
                    throw new HypervisorException(
                            "The backup storage has stopped responding. Check its mount.", true);
                }
                progressListener.accept(latestProgress);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException(e);
            } catch (ExecutionException e) {
                throw new IOException(e.getCause());
            }
        }
    }

    @Override
    public void close() {
        task.cancel(true);
    }
}
