package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** Stops an import's copying when it fails or stalls, when space runs out, or on request. */
public final class Monitor {
    /** The cluster log may be on the same disk, and so are running guests. */
    private static final long RESERVED = 1L << 30;

    private static final Duration POLL = Duration.ofMillis(100);
    private static final Duration EXIT_WAIT = Duration.ofSeconds(5);

    private final Path directory;
    private final ToLongFunction<Path> freeSpace;
    private volatile TimeMark activeAt = TimeMark.now();
    private final CompletableFuture<RuntimeException> failure = new CompletableFuture<>();

    /** Creates a monitor for an import that writes to {@code directory}. */
    public Monitor(Path directory, ToLongFunction<Path> freeSpace) {
        this.directory = directory;
        this.freeSpace = freeSpace;
    }

    /** Keeps the first reason. May be called from any thread. */
    public void abort(ImportException reason) {
        failure.complete(reason);
    }

    /** Throws the reason, if the import was aborted. Each call counts as progress. */
    public void check() {
        activeAt = TimeMark.now();
        if (failure.isDone()) {
            throw failure.join();
        }
    }

    /** Aborts unless this many more bytes fit. A compressed disk may expand without limit. */
    void requireSpace(long bytes) {
        long free = freeSpace.applyAsLong(directory);
        if (free - RESERVED < bytes) {
            abort(
                    new ImportException(
                            "The disks %s, but %s has only %d MiB free, of which %d MiB are reserved."
                                    .formatted(
                                            bytes == 0
                                                    ? "are not completely unpacked"
                                                    : "need %d MiB".formatted(bytes >> 20),
                                            Export.parent(directory),
                                            free >> 20,
                                            RESERVED >> 20),
                            "Free up space, or import on another server."));
        }
    }

    /** Blocking work that calls {@link #check} after each block. */
    interface Work {
        void run() throws IOException;
    }

    /**
     * Runs each piece of work on its own thread. A read from a dead share may never return, and
     * must not keep the caller's place in the queue.
     */
    void supervise(Duration stallLimit, Work... all) {
        check();
        var threads =
                Stream.of(all)
                        .map(work ->
                                Thread.ofPlatform()
                                        .daemon()
                                        .name("import-copy")
                                        .start(() -> run(work)))
                        .toList();
        try {
            for (var thread : threads) {
                while (!failure.isDone() && !thread.join(POLL)) {
                    requireSpace(0);
                    if (activeAt.isOlderThan(stallLimit)) {
                        abort(
                                new ImportException(
                                        "The import made no progress for %d minutes."
                                                .formatted(stallLimit.toMinutes()),
                                        "Check that the storage is responding."));
                    }
                }
            }
            for (var thread : threads) {
                thread.interrupt();
                var _ = thread.join(EXIT_WAIT);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            abort(new ImportException("The import was interrupted.", "Start it again."));
        }
        check();
    }

    private void run(Work work) {
        try {
            work.run();
        } catch (IOException e) {
            failure.complete(new UncheckedIOException(e));
        } catch (RuntimeException e) {
            failure.complete(e);
        } catch (Error e) {
            // Otherwise a partial copy would count as complete.
            failure.complete(new IllegalStateException(e));
            throw e;
        }
    }
}
