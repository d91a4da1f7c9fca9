package dev.belay.qemu.mirror;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.qemu.disk.NbdClient;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Checks in the background that a disk on the peer server responds to reads. */
final class PeerProbe {
    private static final int SECTOR_BYTES = 512;
    private static final Executor DELAYED_EXECUTOR =
            CompletableFuture.delayedExecutor(
                    250, TimeUnit.MILLISECONDS, Thread::startVirtualThread);

    private final Supplier<JsonNode> nbdNodeOptions;
    private CompletableFuture<Boolean> pendingRead = CompletableFuture.completedFuture(false);

    /**
     * Creates a probe.
     *
     * @param nbdNodeOptions supplies the disk's NBD address, in the format of QEMU's {@code
     *     blockdev-add}
     */
    PeerProbe(Supplier<JsonNode> nbdNodeOptions) {
        this.nbdNodeOptions = nbdNodeOptions;
    }

    /**
     * Returns whether a read has succeeded since the last call, and starts another read if none is
     * pending.
     */
    boolean hasResponded() {
        if (!pendingRead.isDone()) {
            return false;
        }
        boolean succeeded = pendingRead.join();
        pendingRead = CompletableFuture.supplyAsync(this::canRead, DELAYED_EXECUTOR);
        return succeeded;
    }

    private boolean canRead() {
        var node = nbdNodeOptions.get();
        try (var export =
                NbdClient.open(
                        node.at("/server/host").asText(),
                        node.at("/server/port").asInt(),
                        node.path("export").asText())) {
            export.read(0, SECTOR_BYTES);
            return true;
        } catch (IOException _) {
            return false;
        }
    }
}
