package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import dev.belay.qemu.backup.ImageSaving;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;

/** Stops an import's copying at its first failure, when space runs out, or on request. */
public final class Monitor {
    /** The cluster log may be on the same disk, and so are running guests. */
    private static final long RESERVED = 1L << 30;

    private final Path directory;
    private final ToLongFunction<Path> freeSpace;
    private final ImageSaving converter;
    private final CompletableFuture<ImportException> failure = new CompletableFuture<>();

    /** Creates a monitor for an import that writes to {@code directory}. */
    public Monitor(QemuSettings settings, Path directory, ToLongFunction<Path> freeSpace) {
        this.directory = directory;
        this.freeSpace = freeSpace;
        this.converter = new ImageSaving(settings);
    }

    /** Keeps the first reason. May be called from any thread. */
    public void abort(ImportException reason) {
        failure.complete(reason);
        converter.breakOff();
    }

    void onAbort(Runnable action) {
        var _ = failure.thenRun(action);
    }

    /** Throws the reason, if the import was aborted. */
    public void check() {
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

    ImageSaving converter() {
        return converter;
    }
}
