package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.qemu.disk.NbdClient;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Checks in the background that the other server's disk responds. */
final class PeerProbe {
    private static final int SECTOR = 512;
    private static final Executor SHORTLY =
            CompletableFuture.delayedExecutor(
                    250, TimeUnit.MILLISECONDS, Thread::startVirtualThread);

    private final Supplier<JsonNode> nbdNode;
    private CompletableFuture<Boolean> pending = CompletableFuture.completedFuture(false);

    /** Probes the export that these options of QEMU's NBD driver name. */
    PeerProbe(Supplier<JsonNode> nbdNode) {
        this.nbdNode = nbdNode;
    }

    /** Returns whether a read has succeeded since the last call, and starts the next one. */
    boolean hasResponded() {
        if (!pending.isDone()) {
            return false;
        }
        boolean succeeded = pending.join();
        pending = CompletableFuture.supplyAsync(this::canRead, SHORTLY);
        return succeeded;
    }

    private boolean canRead() {
        var node = nbdNode.get();
        try (var export =
                NbdClient.open(
                        node.at("/server/host").asText(),
                        node.at("/server/port").asInt(),
                        node.path("export").asText())) {
            export.read(0, SECTOR);
            return true;
        } catch (IOException _) {
            return false;
        }
    }
}
