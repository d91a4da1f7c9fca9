package dev.belay.qemu.replication;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.IntactDisks;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Promotes a lockstep secondary to a standalone replica. All methods block.
 *
 * <p>Most of the work is preparation. It starts as soon as the primary is lost, while the cluster
 * is still deciding which replica continues. Until the secondary is selected, its guest stays
 * paused and its output is blocked. The preparation does no harm if the primary is selected
 * instead, because the secondary is then killed and its disks are synced again.
 *
 * <p>This class sends as few QEMU commands as possible, because each command prolongs the outage.
 * QEMU's monitor reads commands one byte at a time, at about 20 microseconds per byte.
 */
public final class Takeover {
    private static final Logger log = LoggerFactory.getLogger(Takeover.class);

    /** A slow disk can block QEMU's main loop for a long time after the takeover. */
    private static final Duration TAKEOVER_TIMEOUT = Duration.ofMinutes(2);

    private static final Duration GUEST_START_TIMEOUT = Duration.ofSeconds(30);

    private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    private static final List<Command> STATUS_COMMANDS =
            List.of(new Command("query-migrate"), new Command("query-status"));

    /**
     * QEMU starts the guest when lockstep ends, and "stop" pauses the guest again. If "stop"
     * arrives before the guest has started, a later status check pauses the guest instead.
     */
    private static final List<Command> TAKEOVER_COMMANDS =
            Stream.concat(
                            Stream.of(new Command("x-colo-lost-heartbeat"), new Command("stop")),
                            STATUS_COMMANDS.stream())
                    .toList();

    private final Replica replica;
    private final PairQmp qmp;
    private final DiskCopyFiles diskCopies;
    private final BooleanSupplier lockstepObserved;
    private final int nicCount;
    private final int diskCount;

    private final ReentrantLock lock = new ReentrantLock();

    /** Set once the preparation is complete and the guest may be resumed. Guarded by the lock. */
    private @Nullable OverlayMerge preparedMerge;

    /** Guarded by the lock. */
    private boolean isClosed;

    /**
     * If this flag is set, a retry of the preparation must query QEMU to find out how far the
     * earlier attempt got. Guarded by the lock.
     */
    private boolean wasPreparationAttempted;

    /**
     * Creates a takeover without starting it.
     *
     * @param lockstepObserved whether this process has seen QEMU enter lockstep
     */
    public Takeover(
            Replica replica,
            PairQmp qmp,
            DiskCopyFiles diskCopies,
            BooleanSupplier lockstepObserved) {
        this.replica = replica;
        this.qmp = qmp;
        this.diskCopies = diskCopies;
        this.lockstepObserved = lockstepObserved;
        this.nicCount = replica.spec().nics().size();
        this.diskCount = replica.spec().disks().size();
    }

    /** Performs the steps that do not depend on which replica the cluster selects. */
    public void prepare() throws IOException {
        var lapTimer = new LapTimer();
        lock.lock();
        try {
            prepareLocked(lapTimer);
        } finally {
            lock.unlock();
        }
        log.info(
                "{} has prepared its takeover and is waiting to be selected: {}",
                replica.replicaId(),
                lapTimer.timings());
    }

    /**
     * Prepares the takeover unless it is already prepared. This method can be retried after a
     * failure. The caller must hold the lock.
     *
     * <p>Each disk has overlay files that hold the writes since the last checkpoint. When lockstep
     * ends, QEMU merges the overlays into the disk and then lets the guest write to the disk
     * directly. If QEMU crashes during the merge, a marker file ensures that the merge is repeated
     * when the VM next starts.
     *
     * <p>The guest stays paused until the marker is cleared, because a repeated merge would
     * overwrite the guest's direct writes. If the merge fails, the marker remains and the guest
     * resumes on the overlays. The guest may run for a few milliseconds before the pause takes
     * effect, but its output is blocked.
     */
    private OverlayMerge prepareLocked(LapTimer lapTimer) throws IOException {
        if (isClosed) {
            throw exitedException();
        }
        if (preparedMerge != null) {
            lapTimer.lap("prepared the takeover while the decision was pending");
            return preparedMerge;
        }
        GuestPriority.boost(replica);
        var longTimeoutQmp = qmp.withTimeout(TAKEOVER_TIMEOUT);
        // On the first attempt, there is no need to query a QEMU that has reported lockstep. It
        // must still be in lockstep, because only this class ends lockstep.
        var merge =
                new OverlayMerge(
                        longTimeoutQmp,
                        !wasPreparationAttempted && lockstepObserved.getAsBoolean());
        wasPreparationAttempted = true;
        lockOutPrimary(longTimeoutQmp);
        // Enable flushes only after the primary is disconnected. Enabling them waits for all disk
        // requests in flight, and a dead primary would never complete a partly sent request.
        UnflushedOverlays.enableFlushes(replica, diskCopies.paths(), longTimeoutQmp);
        merge.writeMarkers();
        lapTimer.lap("locked out the other server");
        merge.pauseGuestIfRunning(endLockstep(longTimeoutQmp, merge.isInLockstep));
        lapTimer.lap("took over");
        // Check again, because QEMU may have started the guest since the previous check.
        merge.pauseGuestIfRunning(longTimeoutQmp.runState());
        // Only now is it safe to attach the taps to their bridges: both the pause and the packet
        // filter keep the guest from transmitting.
        Await.runConcurrently(merge::awaitMergedOrFailed, replica::attachTapsToBridges);
        lapTimer.lap("committed the latest writes to disk");
        preparedMerge = merge;
        return merge;
    }

    /**
     * Completes the takeover after the cluster has selected this replica. This method can be
     * retried after a failure.
     *
     * @param unblockOutput unblocks the guest's network output
     */
    public List<Timing> finish(Await.Step unblockOutput) throws IOException {
        lock.lock();
        try {
            return finishLocked(unblockOutput);
        } finally {
            lock.unlock();
        }
    }

    private List<Timing> finishLocked(Await.Step unblockOutput) throws IOException {
        var lapTimer = new LapTimer();
        var merge = prepareLocked(lapTimer);
        unblockOutput.run();
        merge.resumeGuest();
        replica.tpmSaver().onTakeover();
        // The failover benchmark uses the timestamp of this log line, because the cluster records
        // the takeover only later.
        log.info("{} is now serving clients", replica.replicaId());
        lapTimer.lap("unblocked network output and resumed the guest");
        announceGuest(qmp.withTimeout(TAKEOVER_TIMEOUT), nicCount);
        // Clients are no longer waiting, and the remaining steps may be slow.
        GuestPriority.reset(replica);
        merge.awaitExitIfMergeFailed();
        removeLockstepBlockNodes(qmp);
        // Close these files, because keeping them open would make QEMU depend on the local disk.
        qmp.deleteBlockNodes(List.of(FlushCounter.EXPORT_NAME, IntactDisks.EXPORT_NAME));
        diskCopies.discardOverlays(replica.spec(), replica.replicaId().epoch());
        lapTimer.lap("released the temporary lockstep disk buffers");
        return lapTimer.timings();
    }

    /**
     * Waits until the takeover has stopped accessing the VM's files, so that another replica can
     * use them. Call this after the replica has exited. Throws if the takeover is stuck on disk
     * I/O.
     */
    public void close() {
        try {
            if (!lock.tryLock(CLOSE_TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new HypervisorException(
                        replica.replicaId()
                                + " exited during takeover, and writes to its disk directory are stuck. Nothing was cleaned up. Fix the storage or reboot the server.",
                        false);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw exitedException();
        }
        isClosed = true;
        lock.unlock();
    }

    private HypervisorException exitedException() {
        return new HypervisorException(
                replica.replicaId()
                        + " exited during takeover. Its latest writes are preserved and will be committed to its disks the next time it starts on this server.",
                true);
    }

    /**
     * Disconnects the secondary from its primary. This is needed no matter which replica continues.
     */
    private void lockOutPrimary(PairQmp longTimeoutQmp) throws IOException {
        Await.runConcurrently(
                // Close the connections to the primary, or QEMU would keep waiting if the primary
                // is hung or unreachable.
                () -> qmp.yankMigration(idsForAllNics(PairQemuArguments::secondaryChardevs)),
                () -> {
                    // Stop the NBD server, through which a surviving primary could write to the
                    // disk copy.
                    qmp.tryRun("nbd-server-stop", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                    // Remove the filters that redirect packets to the primary. From now on, output
                    // is blocked only at the tap.
                    longTimeoutQmp.removeObjects(
                            idsForAllNics(PairQemuArguments::secondaryFilterObjectIds));
                });
    }

    private List<String> idsForAllNics(IntFunction<List<String>> idsForNic) {
        return IntStream.range(0, nicCount).mapToObj(idsForNic).flatMap(List::stream).toList();
    }

    /** Ends lockstep, waits for QEMU to leave it, and returns the guest's run state. */
    private String endLockstep(PairQmp qmp, boolean isInLockstep) {
        var status = runAndGetStatus(qmp, isInLockstep ? TAKEOVER_COMMANDS : STATUS_COMMANDS);
        var deadline = TimeMark.after(GUEST_START_TIMEOUT);
        while (!hasLeftLockstep(status)) {
            if (deadline.hasPassed() || !Await.sleepMillis(Await.POLL_MILLIS)) {
                throw new HypervisorException(
                        replica.replicaId()
                                + " took over, but its guest is not running: QEMU reports '"
                                + status
                                + "'. Belay will retry.",
                        true);
            }
            status = runAndGetStatus(qmp, STATUS_COMMANDS);
        }
        return status;
    }

    /**
     * Runs the commands, which must end with {@link #STATUS_COMMANDS}. Returns {@code colo} if QEMU
     * is still in lockstep, and otherwise the guest's run state.
     */
    private static String runAndGetStatus(PairQmp qmp, List<Command> commands) {
        var replies = qmp.runAll(commands.stream());
        var migrationStatus = replies.get(replies.size() - 2).path("status").asString("");
        return migrationStatus.equals("colo")
                ? migrationStatus
                : replies.getLast().path("status").asString("");
    }

    /**
     * Returns whether lockstep has ended, even if the guest has panicked, powered off or paused on
     * an I/O error. Those states are reported elsewhere.
     */
    private static boolean hasLeftLockstep(String status) {
        return !status.equals("colo")
                && !status.equals("inmigrate")
                && !status.equals("finish-migrate");
    }

    /** Announces the guest's new location to the network switches. */
    public static void announceGuest(PairQmp qmp, int nicCount) {
        if (nicCount > 0) {
            qmp.run(
                    "announce-self",
                    QmpClient.arguments()
                            .put("initial", 50)
                            .put("max", 500)
                            .put("rounds", 5)
                            .put("step", 50));
        }
    }

    private void removeLockstepBlockNodes(PairQmp qmp) {
        qmp.removeChardevs(idsForAllNics(nic -> List.of(PairQemuArguments.markerId(nic))));
        qmp.removeChardevs(idsForAllNics(PairQemuArguments::secondaryChardevs));
        for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
            var localNode = QemuCommand.localCopyNodeName(diskIndex, replica.replicaId().epoch());
            if (!qmp.blockNodes()
                    .getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                    .containsValue(localNode)) {
                qmp.switchDiskTo(diskIndex, localNode);
            }
            qmp.deleteBlockNodes(PairQemuArguments.secondaryNodeNames(diskIndex));
        }
        qmp.setMigrationCapabilities(false, "x-colo", "return-path");
    }

    /**
     * Tracks the disks whose overlays are not merged yet (safety rule 18), and keeps the guest
     * paused during the merge.
     */
    private final class OverlayMerge {
        private final PairQmp qmp;
        private final VmSpec spec = replica.spec();
        private final Epoch epoch = replica.replicaId().epoch();
        private final Set<String> unmergedDisks = new TreeSet<>();
        private boolean isInLockstep;
        private boolean mustResumeGuest;

        private OverlayMerge(PairQmp qmp, boolean isInLockstep) {
            this.qmp = qmp;
            this.isInLockstep = isInLockstep;
        }

        /**
         * Writes the marker files that record which disks have unmerged overlays. Call this before
         * lockstep ends. A retry skips the disks that are already merged.
         */
        private void writeMarkers() throws IOException {
            isInLockstep = isInLockstep || qmp.migrationStatus().equals("colo");
            var blockNodes =
                    isInLockstep ? Map.<String, Map<String, String>>of() : qmp.blockNodes();
            var overlaidDisks =
                    checkpointedDisks(diskIndex ->
                                    isInLockstep
                                            || !PairQmp.areOverlaysMerged(blockNodes, diskIndex))
                            .map(DiskSpec::name)
                            .toList();
            unmergedDisks.addAll(
                    diskCopies.markOverlaysUnmerged(spec.name(), epoch, overlaidDisks));
        }

        private Stream<DiskSpec> checkpointedDisks(IntPredicate filter) {
            return spec.checkpointedDiskIndexes().stream()
                    .filter(filter::test)
                    .map(spec.disks()::get);
        }

        /**
         * A guest that has panicked or is waiting for a disk is already stopped, and is left alone.
         */
        private void pauseGuestIfRunning(String runState) {
            if (runState.equals("running")) {
                qmp.run("stop");
            }
            // An earlier attempt may have paused the guest, possibly before this process restarted.
            mustResumeGuest |= runState.equals("running") || runState.equals("paused");
        }

        private void resumeGuest() {
            if (mustResumeGuest) {
                qmp.run("cont");
                mustResumeGuest = false;
            }
        }

        private void awaitMergedOrFailed() throws IOException {
            for (var lastLogTime = TimeMark.now(); !unmergedDisks.isEmpty(); ) {
                if (!replica.isRunning()) {
                    throw exitedException();
                }
                var blockNodes = qmp.blockNodes();
                for (var disk :
                        checkpointedDisks(diskIndex ->
                                        PairQmp.areOverlaysMerged(blockNodes, diskIndex))
                                .toList()) {
                    if (unmergedDisks.remove(disk.name())) {
                        diskCopies.markMerged(spec.name(), epoch, disk);
                    }
                }
                if (checkpointedDisks(
                                diskIndex -> !PairQmp.isOverlayMergeStopped(blockNodes, diskIndex))
                        .map(DiskSpec::name)
                        .noneMatch(unmergedDisks::contains)) {
                    return;
                }
                if (lastLogTime.isOlderThan(LOG_INTERVAL)) {
                    lastLogTime = TimeMark.now();
                    log.warn(
                            "{} is still committing its latest writes to disks {}; the storage may be slow",
                            replica.replicaId(),
                            unmergedDisks);
                }
                Await.sleepMillis(Await.POLL_MILLIS);
            }
        }

        /**
         * After a failed merge, the guest keeps running on the unmerged overlays. The takeover
         * never completes, because the merge cannot be retried and the replica cannot get a new
         * secondary.
         */
        private void awaitExitIfMergeFailed() {
            for (var nextLogTime = TimeMark.now();
                    !unmergedDisks.isEmpty();
                    Await.sleepMillis(Await.POLL_MILLIS)) {
                if (!replica.isRunning()) {
                    throw exitedException();
                }
                if (nextLogTime.hasPassed()) {
                    nextLogTime = TimeMark.after(LOG_INTERVAL);
                    log.error(
                            "{} is running, but its latest writes could not be committed to disks {} and remain in overlay files. The storage may be full or failing. Fix it, then stop and start the VM, which has no secondary until then",
                            replica.replicaId(),
                            unmergedDisks);
                }
            }
        }
    }
}
