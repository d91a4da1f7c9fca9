package dev.belay.qemu.mirror;

import dev.belay.qemu.disk.NbdClient;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import tools.jackson.databind.JsonNode;

/**
 * Checks in the background that a disk copy on the peer (the VM's other server) responds to reads.
 */
final class PeerProbe {
    private static final int SECTOR_BYTES = 512;
    private static final Executor DELAYED_EXECUTOR =
            CompletableFuture.delayedExecutor(
                    250, TimeUnit.MILLISECONDS, Thread::startVirtualThread);

    private final Supplier<JsonNode> blockdevOptions;
    private CompletableFuture<Boolean> pendingRead = CompletableFuture.completedFuture(false);

    /**
     * Creates a probe.
     *
     * @param blockdevOptions supplies the disk's NBD address, in the format of QEMU's {@code
     *     blockdev-add}
     */
    PeerProbe(Supplier<JsonNode> blockdevOptions) {
        this.blockdevOptions = blockdevOptions;
    }

    /**
     * Returns whether a read has succeeded since the last call, and starts another read if none is
     * pending.
     */
    boolean pollForResponse() {
        if (!pendingRead.isDone()) {
            return false;
        }
        boolean succeeded = pendingRead.join();
        pendingRead = CompletableFuture.supplyAsync(this::tryRead, DELAYED_EXECUTOR);
        return succeeded;
    }

    private boolean tryRead() {
        var options = blockdevOptions.get();
        try (var export =
                NbdClient.open(
                        options.at("/server/host").asString(""),
                        options.at("/server/port").asInt(0),
                        options.path("export").asString(""))) {
            export.read(0, SECTOR_BYTES);
            return true;
        } catch (IOException _) {
            return false;
        }
    }
}
