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
 * which side of a migration continues (safety.md 24). All methods block.
 *
 * <p>A migration leaves all block nodes inactive on both sides, and QEMU resumes a guest only if it
 * can activate them. The guard is a block node whose activation always fails. It is part of QEMU,
 * so it remains effective while Belay's process is down.
 */
public record ResumeGuard(PairQmp qmp) {
    private static final Logger log = LoggerFactory.getLogger(ResumeGuard.class);
    private static final String BLOCK_NODE_NAME = "belay-is-migrating";

    /**
     * With {@code x-check-cache-dropped}, activation fails if the file is still in the page cache.
     * The dynamic linker is always cached, and every QEMU process has permission to read it.
     */
    private static final String ALWAYS_CACHED_FILE = "/lib64/ld-linux-x86-64.so.2";

    private static final long POLL_MILLIS = 20;
    private static final Duration FINISH_MIGRATE_TIMEOUT = Duration.ofSeconds(1);

    /** The running {@link #cancelDeferredResumes} task of each migration target. */
    private static final Map<QmpClient, CompletableFuture<Void>> CANCEL_TASKS =
            new ConcurrentHashMap<>();

    /** Adds the guard. QEMU activates nodes in order, so the disks' nodes must already exist. */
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
     * Cancels resume requests until the guest has arrived. While a migration is incoming, QEMU
     * accepts such a request and runs it on arrival. The guard would then make it fail, which
     * leaves the target unusable in QEMU 10.0 and later.
     */
    private void cancelDeferredResumes() {
        while (Await.sleepMillis(POLL_MILLIS)) {
            boolean migrationCompleted = qmp.migrationStatus().equals("completed");
            if (!qmp.runState().equals("inmigrate")) {
                return;
            }
            if (migrationCompleted) {
                log.warn(
                        "Ending a migration target that was resumed in libvirt as its guest arrived");
            }
            qmp.run(migrationCompleted ? "quit" : "stop");
        }
    }

    /** Removes the guard after the guest has arrived. This method is idempotent. */
    void removeFromTarget() {
        var cancelTask = CANCEL_TASKS.get(qmp.client());
        if (cancelTask != null) {
            // A late "stop" would pause the guest again.
            cancelTask.join();
        }
        qmp.deleteBlockNodes(List.of(BLOCK_NODE_NAME));
    }

    /** Removes the guard after the outgoing migration has ended. This method is idempotent. */
    public void removeFromMigrationSource() {
        qmp.deleteBlockNodes(List.of(BLOCK_NODE_NAME));
        if (!Await.until(FINISH_MIGRATE_TIMEOUT, this::hasLeftFinishMigrateState)) {
            migrateToNullSink();
        }
    }

    /**
     * Recovers a source whose migration failed in its last step. If activation fails at that point,
     * QEMU 11.1 is stuck in a state that it leaves only by completing a migration.
     */
    private void migrateToNullSink() {
        log.warn(
                "The migration failed in its last step; QEMU must read the guest's memory once before it can resume");
        qmp.setMigrationCapabilities(
                false, "return-path", "pause-before-switchover", "auto-converge", "multifd");
        var loopback = InetAddress.getLoopbackAddress();
        try (var sink = new ServerSocket(0, 1, loopback)) {
            var uri = PairQemuArguments.migrationUri(loopback.getHostAddress(), sink.getLocalPort());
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
