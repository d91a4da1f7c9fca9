package dev.belay.qemu.storage;

import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes one instance of a VM through the steps of {@link DiskStorage} for its shared disks. */
public record SharedDisks(QemuSettings settings, ReplicaId replica, VmSpec spec) {
    private static final Logger log = LoggerFactory.getLogger(SharedDisks.class);
    private static final long RETRY_MILLIS = 500;

    /** A migration's target opens the disks only after the source has been given up. */
    public void requireUsable() {
        onEachStorage((storage, disk) -> storage.check(disk));
    }

    /**
     * Blocks until the storage of these disks rejects earlier writers, or throws with the reason.
     */
    public void awaitExclusion(
            List<DiskSpec> disks, BooleanSupplier isOverdue, Runnable throwIfAborted) {
        forEachAtOnce(disks, disk -> awaitExclusion(disk, isOverdue, throwIfAborted));
    }

    private void awaitExclusion(DiskSpec disk, BooleanSupplier isOverdue, Runnable throwIfAborted) {
        var storage = DiskStorage.of(settings, disk);
        while (true) {
            throwIfAborted.run();
            Optional<String> obstacle;
            try {
                obstacle = storage.exclude(writer());
            } catch (HypervisorException e) {
                throw namingDisk(disk, e);
            }
            if (obstacle.isEmpty()) {
                return;
            }
            if (isOverdue.getAsBoolean() || !Await.sleepMillis(RETRY_MILLIS)) {
                throw new HypervisorException(
                        "Disk '%s' (%s) is in use. %s Belay will retry."
                                .formatted(disk.name(), storage, obstacle.get()),
                        false);
            }
        }
    }

    /** Call this after the disks are open, and before the guest runs. This method blocks. */
    public void recordWriter() {
        onEachStorage((storage, _) -> storage.recordWriter(writer()));
    }

    private void onEachStorage(BiConsumer<DiskStorage, DiskSpec> step) {
        forEachAtOnce(
                spec.writableSharedDisks(),
                disk -> {
                    try {
                        step.accept(DiskStorage.of(settings, disk), disk);
                    } catch (HypervisorException e) {
                        throw namingDisk(disk, e);
                    }
                });
    }

    /** Ceph commits its blocklist once a second, so one disk after another would add up. */
    private static void forEachAtOnce(List<DiskSpec> disks, Consumer<DiskSpec> step) {
        var steps =
                disks.stream()
                        .map(disk ->
                                CompletableFuture.runAsync(
                                        () -> step.accept(disk), Thread::startVirtualThread))
                        .toArray(CompletableFuture[]::new);
        Await.result(CompletableFuture.allOf(steps));
    }

    /**
     * Frees the disks for other users, once the instance's processes have exited. This happens in
     * the background and may fail, because the VM's next start does not depend on it.
     */
    public void release() {
        for (var disk : spec.writableSharedDisks()) {
            if (disk.isOnCephOrLun()) {
                Threads.daemon("release-" + replica.vm()).start(() -> release(disk));
            }
        }
    }

    private void release(DiskSpec disk) {
        try {
            DiskStorage.of(settings, disk).release(writer());
        } catch (HypervisorException e) {
            log.info("{} could not release disk {}: {}", replica, disk.name(), e.getMessage());
        }
    }

    private static HypervisorException namingDisk(DiskSpec disk, HypervisorException cause) {
        return new HypervisorException(
                "Disk '%s' (%s) cannot be opened. %s"
                        .formatted(disk.name(), disk.path().orElseThrow(), cause.getMessage()),
                cause.isRetryableElsewhere());
    }

    private Writer writer() {
        return Writer.of(replica, new ClusterIdFile(settings.runDir()).read());
    }
}
