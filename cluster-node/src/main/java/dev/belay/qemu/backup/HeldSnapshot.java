package dev.belay.qemu.backup;

import dev.belay.os.Waiting;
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
 * Keeps a snapshot as long as somebody needs it, and takes it away for certain: otherwise guests
 * would go on copying old bytes until the disk is full. It also ends when little room is left, for
 * guests need that more.
 *
 * <p>A disk that stands still holds up the thread that asks it. So this has threads of its own, and
 * none of the virtual ones, which all VMs share.
 */
final class HeldSnapshot {
    private static final Logger log = LoggerFactory.getLogger(HeldSnapshot.class);
    private static final long LEAST_ROOM = 1024L * 1024 * 1024;
    private static final long LOOK_MILLIS = 1000;
    private static final Duration AGAIN = Duration.ofSeconds(5);

    private final QemuSettings settings;
    private final Replica replica;
    private final DiskSnapshot snapshot;
    private final Consumer<String> whenScarce;
    private final Runnable whenGone;
    private final CountDownLatch unneeded = new CountDownLatch(1);

    /**
     * @param whenScarce hears why the snapshot ends early
     * @param whenGone is run once nothing of it is left
     */
    HeldSnapshot(
            QemuSettings settings,
            Replica replica,
            DiskSnapshot snapshot,
            Consumer<String> whenScarce,
            Runnable whenGone) {
        this.settings = settings;
        this.replica = replica;
        this.snapshot = snapshot;
        this.whenScarce = whenScarce;
        this.whenGone = whenGone;
        Thread.ofPlatform().daemon().name("snapshot-" + replica.right().vm()).start(this::keep);
    }

    /** Nobody needs it any more. Returns at once. */
    void end() {
        unneeded.countDown();
    }

    static void refuseWithoutRoom(QemuSettings settings) throws IOException {
        long free = Files.getFileStore(settings.disksDir()).getUsableSpace();
        if (free < LEAST_ROOM) {
            throw new HypervisorException(
                    "Not enough free space in %s for guest writes during the backup: only %d MiB left. Free up space."
                            .formatted(settings.disksDir(), free / 1024 / 1024),
                    true);
        }
    }

    /** Returns when the latch opens, or when guests are about to run out of space. */
    static void watchRoom(
            QemuSettings settings, CountDownLatch unneeded, Consumer<String> whenScarce) {
        try {
            while (!unneeded.await(LOOK_MILLIS, TimeUnit.MILLISECONDS)) {
                refuseWithoutRoom(settings);
            }
        } catch (IOException | HypervisorException e) {
            whenScarce.accept(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void keep() {
        watchRoom(settings, unneeded, whenScarce);
        clear(snapshot, replica, () -> false);
        whenGone.run();
    }

    /** Takes away what an earlier process of the node left, unless somebody begins anew. */
    static void clearAfter(Replica replica, BooleanSupplier isBegun) {
        var disks = replica.manifest().spec().mirroredDisks();
        if (!disks.isEmpty()) {
            var left = new DiskSnapshot(replica::storageQmp, disks);
            Thread.ofPlatform()
                    .daemon()
                    .name("snapshot-" + replica.right().vm())
                    .start(() -> clear(left, replica, isBegun));
        }
    }

    /** Tries until it succeeds. With the replica all of it ends. */
    private static void clear(DiskSnapshot snapshot, Replica replica, BooleanSupplier isBegun) {
        boolean told = false;
        while (replica.isRunning() && !isBegun.getAsBoolean()) {
            try {
                snapshot.forget();
                return;
            } catch (RuntimeException e) {
                if (!told) {
                    log.warn(
                            "Could not remove the snapshot of {}; retrying every {} s: {}",
                            replica.right(),
                            AGAIN.toSeconds(),
                            e.getMessage());
                }
                told = true;
            }
            if (!Waiting.millis(AGAIN.toMillis())) {
                return;
            }
        }
    }
}
