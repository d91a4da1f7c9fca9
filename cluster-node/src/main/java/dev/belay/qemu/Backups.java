package dev.belay.qemu;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.qemu.backup.Backup;
import dev.belay.qemu.backup.BackupSource;
import dev.belay.qemu.backup.OfflineSource;
import dev.belay.qemu.backup.SnapshotSource;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;

/** Begins backups: one of a VM at a time, as two would need the same names. */
final class Backups {
    /** Each has threads that a target may hold up for ever. */
    private static final int MOST = 8;

    /** Whoever asked waits a little longer than this. */
    private static final Duration TURN = Duration.ofSeconds(3);

    private final SharedParts shared;
    private final Pairs pairs;
    private final Map<Backup, VmName> recent = new ConcurrentHashMap<>();

    Backups(SharedParts shared, Pairs pairs) {
        this.shared = shared;
        this.pairs = pairs;
    }

    /** Whether a backup or resize holds the VM's disks, or retention is still to be applied. */
    boolean isSaving(VmName vm) {
        return shared.saved().contains(vm)
                || recent.entrySet().stream()
                        .anyMatch(
                                entry -> entry.getValue().equals(vm) && entry.getKey().isActive());
    }

    /**
     * Runs on a thread of its own: all virtual ones together stand still with a few dead targets.
     */
    CompletionStage<GuestLine> begin(BackupJob job) {
        var begun = new CompletableFuture<GuestLine>();
        Thread.ofPlatform()
                .daemon()
                .name("back up " + job.disks().vm())
                .start(() -> {
                    try {
                        begun.complete(beginHere(located(job)));
                    } catch (RuntimeException e) {
                        begun.completeExceptionally(e);
                    }
                });
        return begun;
    }

    private BackupJob located(BackupJob job) {
        var order = job.order();
        if (!order.folder().startsWith(BackupOrder.LOCAL_SNAPSHOTS + "/")) {
            return job;
        }
        var folder = shared.settings().disksDir().toAbsolutePath().resolve(order.folder());
        try {
            Files.createDirectories(folder.resolveSibling(""));
        } catch (IOException e) {
            throw new HypervisorException("Cannot create " + e.getMessage(), true);
        }
        return new BackupJob(
                new BackupOrder(
                        folder.toString(), order.specification(), order.keep(), order.needed()),
                job.disks(),
                job.history());
    }

    private GuestLine beginHere(BackupJob job) {
        var vm = job.disks().vm();
        if (shared.saved().size() >= MOST) {
            throw new HypervisorException(
                    "%d backups are already running on that server; try again when one has finished"
                            .formatted(MOST),
                    true);
        }
        if (!shared.saved().add(vm)) {
            throw new HypervisorException(
                    "a backup, snapshot or resize of '%s' is already in progress; wait for it to finish"
                            .formatted(vm),
                    false);
        }
        Runnable release = () -> shared.saved().remove(vm);
        var backup =
                Backup.begin(
                        shared.settings(),
                        job,
                        () ->
                                switch (job.disks()) {
                                    case BackupJob.InUse(var right) -> snapshot(right, release);
                                    case BackupJob.Offline disks -> offline(disks, release);
                                },
                        shared.bulk(),
                        shared.backups().guard(),
                        release);
        recent.keySet().removeIf(earlier -> !earlier.isActive());
        recent.put(backup, vm);
        return backup.lines();
    }

    private BackupSource snapshot(RunRight right, Runnable release) {
        var replica =
                shared.replicas()
                        .find(right)
                        .filter(Replica::isRunning)
                        .orElseThrow(() -> changing(right.vm()));
        BackupOrder.refusal(replica.manifest().spec())
                .ifPresent(why -> {
                    throw new HypervisorException(why, false);
                });
        return new SnapshotSource(
                shared.settings(), replica, action -> inTurn(right, action), release);
    }

    private BackupSource offline(BackupJob.Offline disks, Runnable release) throws IOException {
        var source = new AtomicReference<BackupSource>();
        var _ =
                shared.work()
                        .aloneWithin(
                                TURN,
                                disks.vm(),
                                () -> {
                                    if (shared.replicas().all().stream()
                                            .noneMatch(replica ->
                                                    replica.right().vm().equals(disks.vm())
                                                            && replica.isThere())) {
                                        source.set(
                                                new OfflineSource(
                                                        shared.legs()
                                                                .atRest(disks.spec(), disks.past()),
                                                        disks.spec().priority(),
                                                        release));
                                    }
                                });
        return Optional.ofNullable(source.get()).orElseThrow(() -> changing(disks.vm()));
    }

    private static HypervisorException changing(VmName vm) {
        return new HypervisorException(
                "'%s' is starting or stopping; try again in a moment".formatted(vm), true);
    }

    /**
     * Nothing of the VM's disks is made or taken away meanwhile. A half whose partner is silent may
     * be about to write its newest bytes back, without waiting for a turn: what is taken then may
     * be half of both.
     */
    private void inTurn(RunRight right, Runnable moment) throws IOException {
        boolean taken =
                shared.work()
                        .aloneWithin(
                                TURN,
                                right.vm(),
                                () -> {
                                    refuseIfItTakesOver(right);
                                    moment.run();
                                    refuseIfItTakesOver(right);
                                });
        if (!taken) {
            throw new HypervisorException(
                    "'%s' is syncing or migrating; try again in a moment".formatted(right.vm()),
                    true);
        }
    }

    private void refuseIfItTakesOver(RunRight right) {
        if (pairs.find(right).filter(half -> !half.loss().isTrusted()).isPresent()) {
            throw new HypervisorException(
                    "'%s' has just lost its peer server; try again in a moment"
                            .formatted(right.vm()),
                    true);
        }
    }
}
