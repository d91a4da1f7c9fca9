package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * Supervises the copying of imported disks. The import is aborted if a task fails or stalls, if
 * space runs out, or if {@link #abort} is called.
 */
public final class ImportMonitor {
    /**
     * Space that an import leaves free, because the cluster log and running guests may use the same
     * file system.
     */
    static final long RESERVED_BYTES = 1L << 30;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Duration THREAD_EXIT_TIMEOUT = Duration.ofSeconds(5);

    private final Path directory;
    private final ToLongFunction<Path> freeSpace;
    private volatile TimeMark lastProgress = TimeMark.now();
    private final CompletableFuture<RuntimeException> failure = new CompletableFuture<>();

    public ImportMonitor(Path directory, ToLongFunction<Path> freeSpace) {
        this.directory = directory;
        this.freeSpace = freeSpace;
    }

    /**
     * Aborts the import. Only the first reason is kept. This method may be called from any thread.
     */
    public void abort(ImportException reason) {
        failure.complete(reason);
    }

    /**
     * Throws if the import has been aborted. Each call also counts as progress, so it resets the
     * stall timeout.
     */
    public void checkNotAborted() {
        lastProgress = TimeMark.now();
        if (failure.isDone()) {
            throw failure.join();
        }
    }

    /**
     * Aborts the import unless this many more bytes fit. A compressed disk's final size is unknown,
     * so during the copy this method is polled with 0 to keep {@link #RESERVED_BYTES} free.
     */
    void abortUnlessSpaceFor(long bytes) {
        long freeBytes = freeSpace.applyAsLong(directory);
        if (freeBytes - RESERVED_BYTES < bytes) {
            abort(
                    new ImportException(
                            "The disks %s, but %s has only %d MiB free, of which %d MiB are reserved."
                                    .formatted(
                                            bytes == 0
                                                    ? "are not completely unpacked"
                                                    : "need %d MiB".formatted(bytes >> 20),
                                            VmExport.parentDirectory(directory),
                                            freeBytes >> 20,
                                            RESERVED_BYTES >> 20),
                            "Free up space, or import on another server."));
        }
    }

    /** A blocking task, which must call {@link #checkNotAborted} regularly. */
    interface Task {
        void run() throws IOException;
    }

    /**
     * Runs the tasks and waits until they finish or the import is aborted. Each task gets its own
     * thread, because a read from an unresponsive network share may never return. On the caller's
     * thread, such a read would hold up other queued jobs.
     */
    void supervise(Duration stallTimeout, Task... tasks) {
        checkNotAborted();
        var threads =
                Stream.of(tasks)
                        .map(task -> Threads.daemon("import-copy").start(() -> run(task)))
                        .toList();
        try {
            for (var thread : threads) {
                while (!failure.isDone() && !thread.join(POLL_INTERVAL)) {
                    abortUnlessSpaceFor(0);
                    if (lastProgress.isOlderThan(stallTimeout)) {
                        abort(
                                new ImportException(
                                        "The import made no progress for %d minutes."
                                                .formatted(stallTimeout.toMinutes()),
                                        "Check that the storage is responding."));
                    }
                }
            }
            for (var thread : threads) {
                thread.interrupt();
                var _ = thread.join(THREAD_EXIT_TIMEOUT);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            abort(new ImportException("The import was interrupted.", "Start it again."));
        }
        checkNotAborted();
    }

    private void run(Task task) {
        try {
            task.run();
        } catch (IOException e) {
            failure.complete(new UncheckedIOException(e));
        } catch (RuntimeException e) {
            failure.complete(e);
        } catch (Error e) {
            // Record the failure, or a partial copy would count as complete.
            failure.complete(new IllegalStateException(e));
            throw e;
        }
    }
}
