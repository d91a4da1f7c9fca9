package dev.belay.qemu.backup;

import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link DiskSnapshot} until {@link #release} is called, and then removes the snapshot. A
 * forgotten snapshot would keep saving overwritten blocks until the disk is full. The snapshot is
 * removed early if free space runs low, because the guests need that space more than the backup
 * does.
 *
 * <p>This class uses platform threads. A virtual thread that waits for a stalled disk would block
 * its carrier thread, and all VMs share the carrier threads.
 */
final class SnapshotHandle {
    private static final Logger log = LoggerFactory.getLogger(SnapshotHandle.class);
    private static final long MIN_FREE_BYTES = 1024L * 1024 * 1024;
    private static final long POLL_MILLIS = 1000;
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(5);

    private final QemuSettings settings;
    private final Replica replica;
    private final DiskSnapshot snapshot;
    private final Consumer<String> onLowSpace;
    private final Runnable onRemoved;
    private final CountDownLatch released = new CountDownLatch(1);

    /**
     * Starts holding the snapshot.
     *
     * @param onLowSpace receives the reason if the snapshot is removed early
     */
    SnapshotHandle(
            QemuSettings settings,
            Replica replica,
            DiskSnapshot snapshot,
            Consumer<String> onLowSpace,
            Runnable onRemoved) {
        this.settings = settings;
        this.replica = replica;
        this.snapshot = snapshot;
        this.onLowSpace = onLowSpace;
        this.onRemoved = onRemoved;
        Threads.daemon("snapshot-" + replica.replicaId().vm()).start(this::holdUntilReleased);
    }

    /** Triggers the snapshot's removal and returns immediately. */
    void release() {
        released.countDown();
    }

    static void requireFreeSpace(QemuSettings settings) throws IOException {
        long freeBytes = Files.getFileStore(settings.disksDir()).getUsableSpace();
        if (freeBytes < MIN_FREE_BYTES) {
            throw new HypervisorException(
                    "Not enough free space in %s for guest writes during the backup: only %d MiB left. Free up space."
                            .formatted(settings.disksDir(), freeBytes / 1024 / 1024),
                    true);
        }
    }

    /**
     * Blocks until {@code stopSignal} fires. If space runs low first, calls {@code onLowSpace} and
     * returns.
     */
    static void watchFreeSpace(
            QemuSettings settings, CountDownLatch stopSignal, Consumer<String> onLowSpace) {
        try {
            while (!stopSignal.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                requireFreeSpace(settings);
            }
        } catch (IOException | HypervisorException e) {
            onLowSpace.accept(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void holdUntilReleased() {
        watchFreeSpace(settings, released, onLowSpace);
        removeWithRetries(snapshot, replica, () -> false);
        onRemoved.run();
    }

    /** Removes a snapshot left by an earlier node process, unless a new backup starts first. */
    static void removeStale(Replica replica, BooleanSupplier isNewBackupRunning) {
        if (!replica.spec().backedUpDiskIndexes().isEmpty()) {
            var staleSnapshot = new DiskSnapshot(replica::storageQmp, replica.spec());
            Threads.daemon("snapshot-" + replica.replicaId().vm())
                    .start(() -> removeWithRetries(staleSnapshot, replica, isNewBackupRunning));
        }
    }

    /**
     * Retries the removal until it succeeds. Stops early if a new backup starts or the VM's
     * processes exit, because either event also discards the snapshot.
     */
    private static void removeWithRetries(
            DiskSnapshot snapshot, Replica replica, BooleanSupplier isNewBackupRunning) {
        boolean warned = false;
        while (replica.isRunning() && !isNewBackupRunning.getAsBoolean()) {
            try {
                snapshot.remove();
                return;
            } catch (RuntimeException e) {
                if (!warned) {
                    log.warn(
                            "Could not remove the snapshot of {}; retrying every {} s: {}",
                            replica.replicaId(),
                            RETRY_INTERVAL.toSeconds(),
                            e.getMessage());
                }
                warned = true;
            }
            if (!Await.sleepMillis(RETRY_INTERVAL.toMillis())) {
                return;
            }
        }
    }
}
