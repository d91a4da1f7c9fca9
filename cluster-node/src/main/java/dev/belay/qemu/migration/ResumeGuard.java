package dev.belay.qemu.migration;

import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the QEMU of a libvirt-managed VM refuse {@code virsh resume} until the cluster has decided
 * which side of a migration continues (safety rule 24). All methods block.
 *
 * <p>A migration leaves all block nodes inactive on both sides, and QEMU resumes a guest only if it
 * can activate them. The guard is a block node whose activation always fails. It is part of QEMU,
 * so it remains effective while Belay's process is down.
 */
public record ResumeGuard(PairQmp qmp) {
    private static final Logger log = LoggerFactory.getLogger(ResumeGuard.class);
    private static final String BLOCK_NODE_NAME = "belay-is-migrating";

    /**
     * The file that the guard opens. With {@code x-check-cache-dropped}, activation fails if this
     * file is in the page cache. The dynamic linker is always in that cache, and every QEMU process
     * has permission to read it.
     */
    private static final String ALWAYS_CACHED_FILE = "/lib64/ld-linux-x86-64.so.2";

    private static final long POLL_MILLIS = 20;
    private static final Duration FINISH_MIGRATE_TIMEOUT = Duration.ofSeconds(1);

    /** The running {@link #cancelDeferredResumes} task of each migration target. */
    private static final Map<QmpClient, CompletableFuture<Void>> CANCEL_TASKS =
            new ConcurrentHashMap<>();

    /**
     * Adds the guard. The caller must have added the disks' block nodes already. QEMU activates
     * block nodes in order, and the guard must come after the disks.
     */
    void install() {
        if (!isInstalled()) {
            qmp.run(
                    "blockdev-add",
                    QmpClient.arguments()
                            .put("driver", "file")
                            .put("node-name", BLOCK_NODE_NAME)
                            .put("filename", ALWAYS_CACHED_FILE)
                            .put("read-only", true)
                            .put("locking", "off")
                            .put("x-check-cache-dropped", true));
        }
    }

    void installOnTarget() {
        install();
        var client = qmp.client();
        var cancelTask = new CompletableFuture<Void>();
        CANCEL_TASKS.put(client, cancelTask);
        Thread.ofVirtual()
                .name("resume-guard")
                .start(() -> {
                    try {
                        cancelDeferredResumes();
                    } catch (QmpException e) {
                        log.debug("Stopped watching the migration target", e);
                    } finally {
                        CANCEL_TASKS.remove(client, cancelTask);
                        cancelTask.complete(null);
                    }
                });
    }

    /**
     * Cancels resume requests by sending "stop" repeatedly until the incoming migration completes.
     * If a request arrives too late to be canceled, this method terminates the target.
     *
     * <p>During an incoming migration, QEMU defers a resume request instead of refusing it. The
     * guard would then make the deferred resume fail. In QEMU 10.0 and later, that failure leaves
     * the target unusable.
     */
    private void cancelDeferredResumes() {
        while (Await.sleepMillis(POLL_MILLIS)) {
            boolean migrationCompleted = qmp.migrationStatus().equals("completed");
            if (!qmp.runState().equals("inmigrate")) {
                return;
            }
            if (migrationCompleted) {
                log.warn(
                        "Terminating a migration target because it was resumed through libvirt just as the migration completed");
            }
            qmp.run(migrationCompleted ? "quit" : "stop");
        }
    }

    /** Removes the guard after the incoming migration has completed. This method is idempotent. */
    void removeFromTarget() {
        var cancelTask = CANCEL_TASKS.get(qmp.client());
        if (cancelTask != null) {
            // Wait for the task, because a late "stop" from it would pause the resumed guest.
            cancelTask.join();
        }
        qmp.deleteBlockNodes(List.of(BLOCK_NODE_NAME));
    }

    /** Removes the guard after the outgoing migration has ended. This method is idempotent. */
    public void allowResumeOnMigrationSource() {
        qmp.deleteBlockNodes(List.of(BLOCK_NODE_NAME));
        if (!Await.until(FINISH_MIGRATE_TIMEOUT, this::hasLeftFinishMigrateState)) {
            migrateToNullSink();
        }
    }

    /**
     * Recovers a source whose migration failed in its last step. If activation fails at that point,
     * QEMU 11.1 stays in the state "finish-migrate" until another migration completes. This method
     * therefore runs a migration and discards its data.
     */
    private void migrateToNullSink() {
        log.warn(
                "The migration failed in its last step; QEMU must read the guest's memory once before it can resume");
        qmp.setMigrationCapabilities(
                false, "return-path", "pause-before-switchover", "auto-converge", "multifd");
        var loopback = InetAddress.getLoopbackAddress();
        try (var sink = new ServerSocket(0, 1, loopback)) {
            var uri =
                    PairQemuArguments.migrationUri(loopback.getHostAddress(), sink.getLocalPort());
            qmp.run("migrate", QmpClient.arguments().put("uri", uri));
            sink.setSoTimeout((int) PairQmp.DEFAULT_TIMEOUT.toMillis());
            try (var connection = sink.accept()) {
                connection.setSoTimeout(sink.getSoTimeout());
                // QEMU closes the connection after it has changed its state.
                connection.getInputStream().transferTo(OutputStream.nullOutputStream());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private boolean hasLeftFinishMigrateState() {
        return !qmp.runState().equals("finish-migrate");
    }

    private boolean isInstalled() {
        return qmp.blockNodes().containsKey(BLOCK_NODE_NAME);
    }
}
