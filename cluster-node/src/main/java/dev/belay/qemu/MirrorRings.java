package dev.belay.qemu;

import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.RingExports;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the rings that a migration's source has left in its storage daemon, which is now a
 * mirror. The mirror stays valid meanwhile, so a failure is retried in the background.
 */
record MirrorRings(HypervisorContext context, Replica replica) {

    private static final long RETRY_SECONDS = 30;

    private static final Logger log = LoggerFactory.getLogger(MirrorRings.class);

    /** Blocks briefly. Call this in the VM's work queue, once the replica's QEMU is gone. */
    void remove() throws IOException {
        var files = replica.files();
        if (Files.notExists(files.ringMarker())) {
            return;
        }
        boolean isRetryScheduled = Files.exists(files.unusedRingMarker());
        Files.move(files.ringMarker(), files.unusedRingMarker(), StandardCopyOption.ATOMIC_MOVE);
        if (!isRetryScheduled) {
            attempt();
        }
    }

    /** Continues an unfinished removal, also that of an earlier node process. Does not block. */
    void retry() {
        if (Files.exists(replica.files().unusedRingMarker())) {
            var id = replica.replicaId();
            var _ =
                    context.workQueue()
                            .submitVoid("remove the rings of " + id, id.vm(), this::attempt);
        }
    }

    private void attempt() throws IOException {
        try {
            // A new QEMU replaces the rings, and may be using them.
            if (replica.isRunning() && replica.manifest().qemu().isEmpty()) {
                new RingExports(context.settings(), replica.files(), replica.storageQmp())
                        .removeAll(replica.spec().mirroredDiskIndexes());
            }
            Files.deleteIfExists(replica.files().unusedRingMarker());
        } catch (HypervisorException | QmpException e) {
            log.warn("{} could not remove its rings: {}", replica.replicaId(), e.getMessage());
            CompletableFuture.delayedExecutor(RETRY_SECONDS, TimeUnit.SECONDS).execute(this::retry);
        }
    }
}
