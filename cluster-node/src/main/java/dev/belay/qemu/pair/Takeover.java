package dev.belay.qemu.pair;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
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
 * Makes a secondary an ordinary replica. Blocks.
 *
 * <p>Most of it is done from the moment that its primary is lost, while the journal picks who goes
 * on: until that has picked this one, its guest stands still and nobody hears it. If it picks the
 * primary, this one is killed, as it would be anyway, and its disks are copied anew.
 *
 * <p>Clients wait meanwhile. QEMU's monitor reads its commands byte by byte, some 20 us each, so as
 * little is asked as will do.
 */
public final class Takeover {
    private static final Logger log = LoggerFactory.getLogger(Takeover.class);

    /** A slow disk holds up QEMU's main loop after the takeover, for as long as it takes. */
    private static final Duration TAKEOVER_TIMEOUT = Duration.ofMinutes(2);

    private static final Duration GUEST_START_TIMEOUT = Duration.ofSeconds(30);

    private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    private static final List<Command> STATUS_COMMANDS =
            List.of(new Command("query-migrate"), new Command("query-status"));

    /**
     * Stops the guest at once: mostly QEMU has started it by then. Otherwise it is held when it
     * runs.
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

    /** Held by whoever is at work. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Once its guest is held, and may be let go. Guarded by work. */
    private @Nullable OverlayMerge preparedMerge;

    /** Guarded by work. */
    private boolean isClosed;

    /** From the first try on only QEMU knows how far it has come. Guarded by work. */
    private boolean hasStarted;

    /**
     * @param lockstepObserved whether its QEMU told this process that it is in lockstep
     */
    Takeover(Replica replica, PairQmp qmp, DiskCopyFiles diskCopies, BooleanSupplier lockstepObserved) {
        this.replica = replica;
        this.qmp = qmp;
        this.diskCopies = diskCopies;
        this.lockstepObserved = lockstepObserved;
        this.nicCount = replica.manifest().spec().nics().size();
        this.diskCount = replica.manifest().spec().disks().size();
    }

    /** Does what need not wait for the journal. */
    void prepare() throws IOException {
        var laps = new LapTimer();
        lock.lock();
        try {
            prepare(laps);
        } finally {
            lock.unlock();
        }
        log.info(
                "{} has prepared its takeover and is waiting to be selected: {}",
                replica.runRight(),
                laps.timings());
    }

    /**
     * Does it unless it is done, also after any failure in between. Whoever comes second waits.
     *
     * <p>By itself QEMU writes a disk's overlays back into its leg, and at the end of that has the
     * guest write straight into the leg. Nobody may start from the overlays after that: they would
     * be written over newer bytes. So the guest is held until the mark is gone that says to do so,
     * however long its disk takes; what has to be written is what came since the last checkpoint.
     * Only until it is held, some ms that nobody hears, it may run ahead.
     */
    private OverlayMerge prepare(LapTimer laps) throws IOException {
        if (isClosed) {
            throw exitedException();
        }
        if (preparedMerge != null) {
            laps.lap("prepared the takeover while the decision was pending");
            return preparedMerge;
        }
        GuestPriority.boost(replica);
        var longTimeoutQmp = qmp.withTimeout(TAKEOVER_TIMEOUT);
        // Nobody else ends its lockstep, so it need not be asked at first.
        var merge = new OverlayMerge(longTimeoutQmp, !hasStarted && lockstepObserved.getAsBoolean());
        hasStarted = true;
        lockOutPrimary(longTimeoutQmp);
        // Only now: reopening waits for requests, and a dead primary may have sent half of one.
        UnflushedOverlays.enableFlushes(replica, diskCopies.paths(), longTimeoutQmp);
        merge.writeMarkers();
        laps.lap("locked out the other server");
        merge.pauseGuest(endLockstep(longTimeoutQmp, merge.isInLockstep));
        laps.lap("took over");
        // Looked at once more: QEMU promises nowhere that it had started the guest by then.
        merge.pauseGuest(longTimeoutQmp.status());
        // Not before its guest is held: that, and its closed output, keep it from being heard.
        Await.runConcurrently(merge::awaitMerged, replica::attachTapsToBridges);
        laps.lap("committed the latest writes to disk");
        preparedMerge = merge;
        return merge;
    }

    /**
     * The journal has picked it. May be repeated after any failure in between.
     *
     * @param unblockOutput lets out what its guest sends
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
        var laps = new LapTimer();
        var merge = prepare(laps);
        unblockOutput.run();
        merge.resumeGuest();
        replica.tpmSaver().onTakeover();
        // The benchmark reads it: on the way to the arbiter's report this would seem later.
        log.info("{} is now serving clients", replica.runRight());
        laps.lap("unblocked network output and resumed the guest");
        announce(qmp.withTimeout(TAKEOVER_TIMEOUT), nicCount);
        // Nobody waits for it any more, and what follows may take long.
        GuestPriority.reset(replica);
        merge.blockIfMergeFailed();
        removeLockstepNodes(qmp);
        // An open file there would tie QEMU to the local disk.
        qmp.deleteNodes(List.of(FlushCounter.EXPORT_NAME));
        diskCopies.discardOverlays(replica.manifest().spec(), replica.runRight().epoch());
        laps.lap("released the temporary lockstep disk buffers");
        return laps.timings();
    }

    /**
     * Its replica has ended. Returns when nothing of this touches the VM's files any more, which
     * are another's soon; fails when a disk keeps it.
     */
    void close() {
        try {
            if (!lock.tryLock(CLOSE_TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new HypervisorException(
                        replica.runRight()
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
                replica.runRight()
                        + " exited during takeover. Its latest writes are preserved and will be committed to its disks the next time it starts on this server.",
                true);
    }

    /** Cuts it off from its primary, whichever of them goes on. */
    private void lockOutPrimary(PairQmp longTimeoutQmp) throws IOException {
        Await.runConcurrently(
                // Without it QEMU would go on waiting for a primary that hangs or is cut off.
                () -> qmp.yankMigration(idsForAllNics(PairCommand::secondaryChardevs)),
                () -> {
                    // A primary that is not dead yet can write into the leg through it.
                    qmp.tryRun("nbd-server-stop", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                    // What leads to the primary; from here on its tap alone keeps it mute.
                    longTimeoutQmp.removeObjects(idsForAllNics(PairCommand::secondaryObjects));
                });
    }

    private List<String> idsForAllNics(IntFunction<List<String>> ids) {
        return IntStream.range(0, nicCount).mapToObj(ids).flatMap(List::stream).toList();
    }

    /** Returns how the guest is. */
    private String endLockstep(PairQmp qmp, boolean isInLockstep) {
        var status = runAndGetStatus(qmp, isInLockstep ? TAKEOVER_COMMANDS : STATUS_COMMANDS);
        var deadline = TimeMark.after(GUEST_START_TIMEOUT);
        while (!hasLeftLockstep(status)) {
            if (deadline.hasPassed() || !Await.sleepMillis(Await.POLL_MILLIS)) {
                throw new HypervisorException(
                        replica.runRight()
                                + " took over, but its guest is not running: QEMU reports '"
                                + status
                                + "'. Belay will retry.",
                        true);
            }
            status = runAndGetStatus(qmp, STATUS_COMMANDS);
        }
        return status;
    }

    /** Asks all of it without waiting for answers in between; the last two are LOOK. */
    private static String runAndGetStatus(PairQmp qmp, List<Command> commands) {
        var replies = qmp.runAll(commands.stream());
        var migration = replies.get(replies.size() - 2).path("status").asText();
        return migration.equals("colo") ? migration : replies.getLast().path("status").asText();
    }

    /** Or panicked, powered off or stopped for a disk: that is the guest's, and is told. */
    private static boolean hasLeftLockstep(String status) {
        return !status.equals("colo")
                && !status.equals("inmigrate")
                && !status.equals("finish-migrate");
    }

    /** The switches learn where the guest is now. */
    public static void announce(PairQmp qmp, int nicCount) {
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

    private void removeLockstepNodes(PairQmp qmp) {
        qmp.removeChardevs(idsForAllNics(PairCommand::secondaryChardevs));
        for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
            var localNode = QemuCommand.localCopyName(diskIndex, replica.runRight().epoch());
            if (!qmp.nodes().getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of()).containsValue(localNode)) {
                qmp.reopen(diskIndex, localNode);
            }
            qmp.deleteNodes(PairCommand.secondaryNodeNames(diskIndex));
        }
        qmp.setMigrationCapabilities(false, "x-colo", "return-path");
    }

    /**
     * Which disks' overlays are still above their legs (safety.md 18), and the guest that must not
     * run ahead.
     */
    private final class OverlayMerge {
        private final PairQmp qmp;
        private final VmSpec spec = replica.manifest().spec();
        private final Epoch epoch = replica.runRight().epoch();
        private final Set<String> unmergedDisks = new TreeSet<>();
        private boolean isInLockstep;
        private boolean isGuestPaused;

        private OverlayMerge(PairQmp qmp, boolean isInLockstep) {
            this.qmp = qmp;
            this.isInLockstep = isInLockstep;
        }

        /** Before the takeover. What already was written back is never marked again. */
        private void writeMarkers() throws IOException {
            isInLockstep = isInLockstep || qmp.migrationStatus().equals("colo");
            var nodes = isInLockstep ? Map.<String, Map<String, String>>of() : qmp.nodes();
            var overlaidDisks =
                    disks(diskIndex -> isInLockstep || !PairQmp.areOverlaysMerged(nodes, diskIndex))
                            .map(DiskSpec::name)
                            .toList();
            unmergedDisks.addAll(diskCopies.markOverlaid(spec.name(), epoch, overlaidDisks));
        }

        private Stream<DiskSpec> disks(IntPredicate filter) {
            return spec.checkpointedDiskIndexes().stream().filter(filter::test).map(spec.disks()::get);
        }

        /** One that panicked or waits for a disk does nothing. */
        private void pauseGuest(String status) {
            if (status.equals("running")) {
                qmp.run("stop");
            }
            // Also when an earlier attempt, or process of the node, did so.
            isGuestPaused |= status.equals("running") || status.equals("paused");
        }

        private void resumeGuest() {
            if (isGuestPaused) {
                qmp.run("cont");
                isGuestPaused = false;
            }
        }

        /** Until none is left that may still be written back. */
        private void awaitMerged() throws IOException {
            for (var lastLogNanos = TimeMark.now(); !unmergedDisks.isEmpty(); ) {
                if (!replica.isRunning()) {
                    throw exitedException();
                }
                var nodes = qmp.nodes();
                for (var disk : disks(diskIndex -> PairQmp.areOverlaysMerged(nodes, diskIndex)).toList()) {
                    if (unmergedDisks.remove(disk.name())) {
                        diskCopies.markMerged(spec.name(), epoch, disk);
                    }
                }
                if (disks(diskIndex -> !PairQmp.isOverlayMergeStopped(nodes, diskIndex))
                        .map(DiskSpec::name)
                        .noneMatch(unmergedDisks::contains)) {
                    return;
                }
                if (lastLogNanos.isOlderThan(LOG_INTERVAL)) {
                    lastLogNanos = TimeMark.now();
                    log.warn(
                            "{} is still committing its latest writes to disks {}; the storage may be slow",
                            replica.runRight(),
                            unmergedDisks);
                }
                Await.sleepMillis(Await.POLL_MILLIS);
            }
        }

        /**
         * What cannot be written back stays above the disks until this replica's end, and its guest
         * runs on that. So does this: there is nothing to be tried again, and it cannot be one of
         * two.
         */
        private void blockIfMergeFailed() {
            for (var nextLog = TimeMark.now(); !unmergedDisks.isEmpty(); Await.sleepMillis(Await.POLL_MILLIS)) {
                if (!replica.isRunning()) {
                    throw exitedException();
                }
                if (nextLog.hasPassed()) {
                    nextLog = TimeMark.after(LOG_INTERVAL);
                    log.error(
                            "{} is running, but its latest writes could not be committed to disks {} and remain in overlay files. The storage may be full or failing. Fix it, then stop and start the VM, which has no secondary until then",
                            replica.runRight(),
                            unmergedDisks);
                }
            }
        }
    }
}
