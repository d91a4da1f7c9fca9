package dev.belay.qemu.pair;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmSpec;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.GuestWeight;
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
    private static final Duration TAKEOVER_LIMIT = Duration.ofMinutes(2);

    private static final Duration RUN_LIMIT = Duration.ofSeconds(30);

    private static final Duration TOLD = Duration.ofSeconds(10);
    private static final Duration END_LIMIT = Duration.ofSeconds(10);

    private static final List<Command> LOOK =
            List.of(new Command("query-migrate"), new Command("query-status"));

    /**
     * Stops the guest at once: mostly QEMU has started it by then. Otherwise it is held when it
     * runs.
     */
    private static final List<Command> TAKE_OVER =
            Stream.concat(
                            Stream.of(new Command("x-colo-lost-heartbeat"), new Command("stop")),
                            LOOK.stream())
                    .toList();

    private final Replica replica;
    private final PairQmp qmp;
    private final LegFiles legs;
    private final BooleanSupplier saidColo;
    private final int nics;
    private final int disks;

    /** Held by whoever is at work. */
    private final ReentrantLock work = new ReentrantLock();

    /** Once its guest is held, and may be let go. Guarded by work. */
    private @Nullable WrittenBack held;

    /** Guarded by work. */
    private boolean isOver;

    /** From the first try on only QEMU knows how far it has come. Guarded by work. */
    private boolean isBegun;

    /**
     * @param saidColo whether its QEMU told this process that it is in lockstep
     */
    Takeover(Replica replica, PairQmp qmp, LegFiles legs, BooleanSupplier saidColo) {
        this.replica = replica;
        this.qmp = qmp;
        this.legs = legs;
        this.saidColo = saidColo;
        this.nics = replica.manifest().spec().nics().size();
        this.disks = replica.manifest().spec().disks().size();
    }

    /** Does what need not wait for the journal. */
    void prepare() throws IOException {
        var laps = new Laps();
        work.lock();
        try {
            prepare(laps);
        } finally {
            work.unlock();
        }
        log.info(
                "{} has prepared its takeover and is waiting to be selected: {}",
                replica.right(),
                laps.all());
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
    private WrittenBack prepare(Laps laps) throws IOException {
        if (isOver) {
            throw ended();
        }
        if (held != null) {
            laps.lap("prepared the takeover while the decision was pending");
            return held;
        }
        GuestWeight.hurry(replica);
        var patient = qmp.within(TAKEOVER_LIMIT);
        // Nobody else ends its lockstep, so it need not be asked at first.
        var above = new WrittenBack(patient, !isBegun && saidColo.getAsBoolean());
        isBegun = true;
        lockOut(patient);
        // Only now: reopening waits for requests, and a dead primary may have sent half of one.
        UnflushedOverlays.end(replica, legs.paths(), patient);
        above.mark();
        laps.lap("locked out the other server");
        above.hold(takeOver(patient, above.isInLockstep));
        laps.lap("took over");
        // Looked at once more: QEMU promises nowhere that it had started the guest by then.
        above.hold(patient.status());
        // Not before its guest is held: that, and its closed output, keep it from being heard.
        Waiting.both(above::await, replica::joinBridges);
        laps.lap("committed the latest writes to disk");
        held = above;
        return above;
    }

    /**
     * The journal has picked it. May be repeated after any failure in between.
     *
     * @param openOutput lets out what its guest sends
     */
    public List<Timing> finish(Waiting.Step openOutput) throws IOException {
        work.lock();
        try {
            return steps(openOutput);
        } finally {
            work.unlock();
        }
    }

    private List<Timing> steps(Waiting.Step openOutput) throws IOException {
        var laps = new Laps();
        var above = prepare(laps);
        openOutput.take();
        above.release();
        replica.tpm().tookOver();
        // The benchmark reads it: on the way to the arbiter's report this would seem later.
        log.info("{} is now serving clients", replica.right());
        laps.lap("unblocked network output and resumed the guest");
        announce(qmp.within(TAKEOVER_LIMIT), nics);
        // Nobody waits for it any more, and what follows may take long.
        GuestWeight.usual(replica);
        above.stayWhenFailed();
        leaveChain(qmp);
        // An open file there would tie QEMU to the local disk.
        qmp.deleteNodes(List.of(FlushCounter.NAME));
        legs.discard(replica.manifest().spec(), replica.right().epoch());
        laps.lap("released the temporary lockstep disk buffers");
        return laps.all();
    }

    /**
     * Its replica has ended. Returns when nothing of this touches the VM's files any more, which
     * are another's soon; fails when a disk keeps it.
     */
    void end() {
        try {
            if (!work.tryLock(END_LIMIT.toSeconds(), TimeUnit.SECONDS)) {
                throw new HypervisorException(
                        replica.right()
                                + " exited during takeover, and writes to its disk directory are stuck. Nothing was cleaned up. Fix the storage or reboot the server.",
                        false);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ended();
        }
        isOver = true;
        work.unlock();
    }

    private HypervisorException ended() {
        return new HypervisorException(
                replica.right()
                        + " exited during takeover. Its latest writes are preserved and will be committed to its disks the next time it starts on this server.",
                true);
    }

    /** Cuts it off from its primary, whichever of them goes on. */
    private void lockOut(PairQmp patient) throws IOException {
        Waiting.both(
                // Without it QEMU would go on waiting for a primary that hangs or is cut off.
                () -> qmp.yankMigration(ofNics(PairCommand::secondaryChardevs)),
                () -> {
                    // A primary that is not dead yet can write into the leg through it.
                    qmp.tried("nbd-server-stop", QmpClient.arguments(), PairQmp.LIMIT);
                    // What leads to the primary; from here on its tap alone keeps it mute.
                    patient.removeObjects(ofNics(PairCommand::secondaryObjects));
                });
    }

    private List<String> ofNics(IntFunction<List<String>> ids) {
        return IntStream.range(0, nics).mapToObj(ids).flatMap(List::stream).toList();
    }

    /** Returns how the guest is. */
    private String takeOver(PairQmp qmp, boolean isInLockstep) {
        var status = look(qmp, isInLockstep ? TAKE_OVER : LOOK);
        var end = TimeMark.after(RUN_LIMIT);
        while (!runs(status)) {
            if (end.hasPassed() || !Waiting.millis(Waiting.POLL_MILLIS)) {
                throw new HypervisorException(
                        replica.right()
                                + " took over, but its guest is not running: QEMU reports '"
                                + status
                                + "'. Belay will retry.",
                        true);
            }
            status = look(qmp, LOOK);
        }
        return status;
    }

    /** Asks all of it without waiting for answers in between; the last two are LOOK. */
    private static String look(PairQmp qmp, List<Command> commands) {
        var replies = qmp.all(commands.stream());
        var migration = replies.get(replies.size() - 2).path("status").asText();
        return migration.equals("colo") ? migration : replies.getLast().path("status").asText();
    }

    /** Or panicked, powered off or stopped for a disk: that is the guest's, and is told. */
    private static boolean runs(String status) {
        return !status.equals("colo")
                && !status.equals("inmigrate")
                && !status.equals("finish-migrate");
    }

    /** The switches learn where the guest is now. */
    public static void announce(PairQmp qmp, int nics) {
        if (nics > 0) {
            qmp.run(
                    "announce-self",
                    QmpClient.arguments()
                            .put("initial", 50)
                            .put("max", 500)
                            .put("rounds", 5)
                            .put("step", 50));
        }
    }

    private void leaveChain(PairQmp qmp) {
        qmp.removeChardevs(ofNics(PairCommand::secondaryChardevs));
        for (var k = 0; k < disks; k++) {
            var leg = QemuCommand.leg(k, replica.right().epoch());
            if (!qmp.nodes().getOrDefault(QemuCommand.vd(k), Map.of()).containsValue(leg)) {
                qmp.reopen(k, leg);
            }
            qmp.deleteNodes(PairCommand.secondaryNodes(k));
        }
        qmp.capabilities(false, "x-colo", "return-path");
    }

    /**
     * Which disks' overlays are still above their legs (safety.md 18), and the guest that must not
     * run ahead.
     */
    private final class WrittenBack {
        private final PairQmp qmp;
        private final VmSpec spec = replica.manifest().spec();
        private final Epoch epoch = replica.right().epoch();
        private final Set<String> marked = new TreeSet<>();
        private boolean isInLockstep;
        private boolean isHeld;

        private WrittenBack(PairQmp qmp, boolean isInLockstep) {
            this.qmp = qmp;
            this.isInLockstep = isInLockstep;
        }

        /** Before the takeover. What already was written back is never marked again. */
        private void mark() throws IOException {
            isInLockstep = isInLockstep || qmp.migration().equals("colo");
            var nodes = isInLockstep ? Map.<String, Map<String, String>>of() : qmp.nodes();
            var above =
                    disks(k -> isInLockstep || !PairQmp.isWrittenBack(nodes, k))
                            .map(DiskSpec::name)
                            .toList();
            marked.addAll(legs.overlaid(spec.name(), epoch, above));
        }

        private Stream<DiskSpec> disks(IntPredicate which) {
            return spec.checkpointedDisks().stream().filter(which::test).map(spec.disks()::get);
        }

        /** One that panicked or waits for a disk does nothing. */
        private void hold(String status) {
            if (status.equals("running")) {
                qmp.run("stop");
            }
            // Also when an earlier attempt, or process of the node, did so.
            isHeld |= status.equals("running") || status.equals("paused");
        }

        private void release() {
            if (isHeld) {
                qmp.run("cont");
                isHeld = false;
            }
        }

        /** Until none is left that may still be written back. */
        private void await() throws IOException {
            for (var told = TimeMark.now(); !marked.isEmpty(); ) {
                if (!replica.isRunning()) {
                    throw ended();
                }
                var nodes = qmp.nodes();
                for (var disk : disks(k -> PairQmp.isWrittenBack(nodes, k)).toList()) {
                    if (marked.remove(disk.name())) {
                        legs.writtenBack(spec.name(), epoch, disk);
                    }
                }
                if (disks(k -> !PairQmp.keepsOverlays(nodes, k))
                        .map(DiskSpec::name)
                        .noneMatch(marked::contains)) {
                    return;
                }
                if (told.isOlderThan(TOLD)) {
                    told = TimeMark.now();
                    log.warn(
                            "{} is still committing its latest writes to disks {}; the storage may be slow",
                            replica.right(),
                            marked);
                }
                Waiting.millis(Waiting.POLL_MILLIS);
            }
        }

        /**
         * What cannot be written back stays above the disks until this replica's end, and its guest
         * runs on that. So does this: there is nothing to be tried again, and it cannot be one of
         * two.
         */
        private void stayWhenFailed() {
            for (var nextLog = TimeMark.now(); !marked.isEmpty(); Waiting.millis(Waiting.POLL_MILLIS)) {
                if (!replica.isRunning()) {
                    throw ended();
                }
                if (nextLog.hasPassed()) {
                    nextLog = TimeMark.after(TOLD);
                    log.error(
                            "{} is running, but its latest writes could not be committed to disks {} and remain in overlay files. The storage may be full or failing. Fix it, then stop and start the VM, which has no secondary until then",
                            replica.right(),
                            marked);
                }
            }
        }
    }
}
