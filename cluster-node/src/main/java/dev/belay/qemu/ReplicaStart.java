package dev.belay.qemu;

import dev.belay.decision.Past;
import dev.belay.model.Epoch;
import dev.belay.model.Firmware;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.network.Ipv6Rule;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.pair.ColoSecondary;
import dev.belay.qemu.pair.FlushCounter;
import dev.belay.qemu.pair.MigrationTarget;
import dev.belay.qemu.pair.OfferedSums;
import dev.belay.qemu.pair.PairCommand;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.pair.UnflushedOverlays;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.BootIndexes;
import dev.belay.qemu.replica.LibvirtGuest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.qemu.replica.SeedMedium;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replica.StuckQemu;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.qemu.replica.XenGuest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the steps that start one replica. An abort or an expired lease can stop the sequence at any
 * step. All methods block.
 */
final class ReplicaStart {
    private static final Logger log = LoggerFactory.getLogger(ReplicaStart.class);
    private static final Duration CONTINUE_LIMIT = Duration.ofSeconds(10);

    /**
     * How long one attempt waits for a disk lock. NFS releases a failed server's locks after 90 s,
     * which retries cover. A longer wait would delay reporting that something else is using the
     * disk.
     */
    private static final Duration LOCK_LIMIT = Duration.ofSeconds(30);

    private final QemuSettings settings;
    private final Installation installation;
    private final Gate gate;
    private final Remains remains;
    private final Replica replica;

    /** Supplies the latest lease deadline for this run right. Throws if the lease has expired. */
    private final LongSupplier lease;

    private final Runnable checkAborted;
    private final DiskFiles disks;
    private final StartCopy copy;
    private final ReplicaAccess access;
    private final ReplicaProcesses processes;
    private final Confinement confinement;
    private final int clusterVersion;

    /** The base epoch returned by {@link LegFiles#makeAnew}. */
    private Optional<Epoch> base = Optional.empty();

    /** True once the guest's CPUs may have started. */
    private boolean mayRun;

    /** Decided once, because the taps and the processes must agree. */
    private boolean confined;

    ReplicaStart(
            Installation installation,
            Confinement confinement,
            int clusterVersion,
            Gate gate,
            Remains remains,
            Replica replica,
            LongSupplier lease,
            Runnable checkAborted,
            StartCopy copy) {
        this.copy = copy;
        this.settings = installation.settings();
        this.installation = installation;
        this.gate = gate;
        this.remains = remains;
        this.replica = replica;
        this.lease = lease;
        this.checkAborted = checkAborted;
        this.disks = new DiskFiles(settings);
        this.access = new ReplicaAccess(settings, replica);
        this.confinement = confinement;
        this.processes = new ReplicaProcesses(settings, replica, lease, checkAborted);
        this.clusterVersion = clusterVersion;
    }

    /** Returns once the guest's CPUs are running. Cleans up on failure. */
    void run(Past past) throws IOException {
        undoneWhenItFails(
                replica.manifest().spec().runsOnXen() ? () -> xenSteps(past) : () -> steps(past));
    }

    /**
     * Starts the receiving side of lockstep, a mirror or a migration. Returns once QEMU (for a
     * mirror, the storage daemon) is listening for the primary. Cleans up on failure.
     */
    void runSecond(PairPurpose purpose, RunRight primary, Past past) throws IOException {
        undoneWhenItFails(() -> {
            switch (purpose) {
                case LOCKSTEP -> secondarySteps(primary, past);
                case MIRROR -> mirrorSteps(primary, past);
                case MIGRATION -> targetSteps(primary, past);
            }
        });
    }

    private void undoneWhenItFails(Waiting.Step steps) throws IOException {
        try {
            Files.createDirectories(replica.files().dir());
            // Write the manifest first, so that crash recovery can find anything created below.
            replica.record(replica.manifest());
            StuckQemu.refuseWhileAlive(replica.files());
            confined = confinement.applies();
            steps.take();
        } catch (IOException | RuntimeException | Error e) {
            undo();
            if (mayRun || e instanceof Error) {
                throw e;
            }
            throw neverRan(e);
        }
    }

    private HypervisorException neverRan(Throwable why) {
        if (why instanceof HypervisorException expected) {
            return expected.neverRan();
        }
        log.warn("{} failed to start", replica.right(), why);
        return new HypervisorException(
                        "Could not start " + replica.right() + ": " + inWords(why), true)
                .neverRan();
    }

    private static String inWords(Throwable why) {
        return why instanceof FileSystemException file && file.getReason() != null
                ? "%s: %s".formatted(file.getFile(), file.getReason())
                : why.toString();
    }

    private void steps(Past past) throws IOException {
        var right = replica.right();
        var spec = replica.manifest().spec();
        checkAborted.run();
        // Storage and network setup are independent and each spawns several processes.
        Waiting.both(
                () -> {
                    if (!spec.disks().isEmpty()) {
                        startStorage(
                                right,
                                spec,
                                prepareDisks(past),
                                all(spec),
                                past.ran() && !DiskFiles.shared(spec).isEmpty());
                        new StorageDaemon(settings, replica.storageQmp())
                                .handOver(right, spec, all(spec));
                    }
                },
                () -> connectNetwork(spec));
        checkAborted.run();
        var qmp =
                spec.adopted().isPresent()
                        ? startInLibvirt(false, Map.of())
                        : startQemu(
                                QemuCommand.system(
                                        installation.guestSettings(),
                                        installation.machineType(firmware()),
                                        right,
                                        spec,
                                        replica.files(),
                                        replica.taps(),
                                        replica.manifest().nbdPort()));
        BootIndexes.restoreAtNextReset(spec, qmp, CONTINUE_LIMIT);
        checkAborted.run();
        gate.openNow(replica.taps(), lease.getAsLong());
        // Final lease check before the guest can send anything (safety.md 11).
        replica.leashes().extend(lease.getAsLong());
        disks.inUse(right);
        replica.record(replica.manifest().toRunning());
        replica.continuing();
        mayRun = true;
        Waiting.reply(qmp.execute("cont", CONTINUE_LIMIT));
        if (!replica.toRunning()) {
            throw processes.ended("QEMU", Role.QEMU);
        }
        replica.leashes().mayBePaused();
        log.info("{} is running", right);
    }

    /**
     * Creates new disks now, and returns what is left to do while the storage daemon starts. A
     * brief loss of the lease kills a starting daemon, which must not cost hours of copying.
     */
    private Prepare prepareDisks(Past past) throws IOException {
        if (past.ran() && past.fresh().isEmpty()) {
            return (_, epoch) -> copy.prepare(disks, epoch, past);
        }
        copy.prepare(disks, replica.right().epoch(), past);
        return (_, _) -> {};
    }

    private void xenSteps(Past past) throws IOException {
        var spec = replica.manifest().spec();
        // The storage daemon has to mount its exports.
        confined = false;
        checkAborted.run();
        startStorage(replica.right(), spec, prepareDisks(past), all(spec), past.ran());
        var guest = new XenGuest(replica);
        guest.create(new StorageDaemon(settings, replica.storageQmp()));
        gate.release(replica.taps());
        gate.guard(replica.taps(), false);
        checkAborted.run();
        gate.openNow(replica.taps(), lease.getAsLong());
        replica.leashes().extend(lease.getAsLong());
        replica.continuing();
        mayRun = true;
        guest.resume();
        // Only now: a later process of the node would leave a paused domain as it is.
        replica.record(replica.manifest().toRunning());
        if (!replica.toRunning()) {
            throw processes.ended("The storage daemon", Role.STORAGE);
        }
        replica.watchMain();
        log.info("{} is running on Xen", replica.right());
    }

    private void secondarySteps(RunRight primary, Past past) throws IOException {
        var spec = replica.manifest().spec();
        startMute((all, epoch) -> base = disks.prepareSecondary(all, epoch, past), all(spec), true);
        UnflushedOverlays.begin(replica.files(), clusterVersion);
        var qmp =
                startQemu(
                        PairCommand.secondary(
                                installation.guestSettings(),
                                installation.machineType(firmware()),
                                replica.manifest(),
                                replica.files()));
        checkAborted.run();
        var its = new PairQmp(replica.right(), () -> qmp);
        var at = new ColoSecondary(settings, replica).listen(its);
        offerResync(its, PairPurpose.LOCKSTEP);
        waits(primary, at);
    }

    private void targetSteps(RunRight primary, Past past) throws IOException {
        var spec = replica.manifest().spec();
        startMute(
                (all, epoch) -> base = disks.prepareTarget(all, epoch, past),
                DiskFiles.openAnywhere(spec),
                false);
        access.toDisks(DiskFiles.shared(spec));
        var qmp = startTarget(disks.sizes(spec));
        checkAborted.run();
        offerResync(storageQmp(), PairPurpose.MIGRATION);
        waits(
                primary,
                new MigrationTarget(settings, replica, new PairQmp(replica.right(), () -> qmp))
                        .listen());
    }

    /** Sets up storage and muted taps for a QEMU that receives its guest from another server. */
    private void startMute(Prepare prepare, List<Integer> served, boolean onlyCompared)
            throws IOException {
        var spec = replica.manifest().spec();
        checkAborted.run();
        Waiting.both(
                () -> {
                    if (!spec.disks().isEmpty()) {
                        startStorage(replica.right(), spec, prepare, served);
                    }
                },
                () -> connectMute(onlyCompared));
        checkAborted.run();
    }

    /** Keeps the taps out of their bridges, because the running guest uses the same addresses. */
    private void connectMute(boolean onlyCompared) {
        guard(replica.taps(), onlyCompared);
        configureNics();
        gate.mute(replica.taps());
        Taps.up(replica.taps());
    }

    private void waits(RunRight primary, PairAddress where) throws IOException {
        var at = where.basedOn(base);
        replica.leashes().extend(lease.getAsLong());
        new PairState(PairState.Stage.PREPARED, primary, at).write(replica.files());
        replica.record(replica.manifest().toRunning());
        replica.continuing();
        if (!replica.toRunning()) {
            throw processes.ended("QEMU", Role.QEMU);
        }
        log.info("{} is waiting for {} at {}", replica.right(), primary, at);
    }

    private void mirrorSteps(RunRight primary, Past past) throws IOException {
        var right = replica.right();
        var spec = replica.manifest().spec();
        checkAborted.run();
        startStorage(
                right,
                spec,
                (all, epoch) -> base = disks.prepareMirror(all, epoch, past),
                spec.mirroredDisks());
        checkAborted.run();
        offerResync(storageQmp(), PairPurpose.MIRROR);
        replica.leashes().extend(lease.getAsLong());
        var at =
                PairAddress.ofMirror(settings.nbdAddress(), replica.manifest().nbdPort())
                        .basedOn(base);
        new PairState(PairState.Stage.MIRRORING, primary, at).write(replica.files());
        replica.record(replica.manifest().toRunning());
        replica.continuing();
        if (!replica.toRunning()) {
            throw processes.ended("The storage daemon", Role.STORAGE);
        }
        replica.watchMain();
        log.info("{} is waiting for a disk sync from {} at {}", right, primary, at);
    }

    private PairQmp storageQmp() {
        return new PairQmp(replica.right(), replica::storageQmp);
    }

    /** Exports what the primary needs to copy only the differences. */
    private void offerResync(PairQmp server, PairPurpose purpose) throws IOException {
        FlushCounter.export(settings, replica, server, clusterVersion);
        OfferedSums.offer(settings, replica, server, purpose);
    }

    /**
     * Starts a migration target next to a mirror's storage daemon, for the guest that is using the
     * mirror's disks. On failure the mirror is unchanged.
     *
     * @return the address on which the target listens
     */
    PairAddress besideMirror(List<String> taps) throws IOException {
        replica.expectsGuest(true);
        try {
            confined = confinement.applies();
            replica.record(replica.manifest().withTaps(taps));
            connectMute(false);
            checkAborted.run();
            var qmp = startTarget(Map.of());
            return new MigrationTarget(settings, replica, new PairQmp(replica.right(), () -> qmp))
                    .listen();
        } catch (IOException | RuntimeException | Error e) {
            replica.dropGuest();
            throw e;
        }
    }

    /** Recreates the taps and their packet filter rules, replacing any existing ones. */
    private void guard(List<String> taps, boolean onlyCompared) {
        Taps.delete(taps);
        gate.release(taps);
        Taps.create(taps, confined);
        gate.guard(taps, onlyCompared);
    }

    /**
     * Installs the packet filter before attaching the taps to their bridges. Taps left by the
     * previous epoch are reused, with their output still blocked.
     */
    private void connectNetwork(VmSpec spec) {
        boolean onlyCompared = spec.level() == Level.SYSTEM;
        guard(
                replica.taps().stream()
                        .filter(tap -> !(gate.guards(tap, onlyCompared) && isUsable(tap)))
                        .toList(),
                onlyCompared);
        configureNics();
        replica.joinBridges();
    }

    /** A reused tap may have had other settings. */
    private void configureNics() {
        var nics = replica.manifest().spec().nics();
        for (int k = 0; k < nics.size(); k++) {
            var tap = replica.taps().get(k);
            gate.setIpv6(tap, Ipv6Rule.standalone(nics.get(k)));
            VlanPort.configure(tap, nics.get(k));
        }
    }

    private boolean isUsable(String tap) {
        return confined ? Taps.existsForConfined(tap) : Taps.exists(tap);
    }

    private Firmware firmware() {
        return replica.manifest().spec().firmware();
    }

    private interface Prepare {
        void files(VmSpec spec, Epoch epoch) throws IOException;
    }

    private static List<Integer> all(VmSpec spec) {
        return IntStream.range(0, spec.disks().size()).boxed().toList();
    }

    private void startStorage(RunRight right, VmSpec spec, Prepare prepare, List<Integer> served)
            throws IOException {
        startStorage(right, spec, prepare, served, false);
    }

    /**
     * @param mayBeLocked whether a server that previously ran this VM may still hold a disk lock
     */
    private void startStorage(
            RunRight right, VmSpec spec, Prepare prepare, List<Integer> served, boolean mayBeLocked)
            throws IOException {
        var files = replica.files();
        var qmp = new AtomicReference<QmpClient>();
        access.beforeStorage(confined);
        // Safe in parallel: the daemon opens disks only on request.
        Waiting.both(
                () -> {
                    processes.start(Role.STORAGE, QemuCommand.storage(settings, files));
                    qmp.set(
                            processes.connect(
                                    "The storage daemon",
                                    Role.STORAGE,
                                    replica.connections()::connectStorage));
                },
                () -> {
                    prepare.files(spec, right.epoch());
                    access.toDisks(served);
                });
        checkAborted.run();
        var storage = new StorageDaemon(settings, qmp.get());
        var port =
                mayBeLocked
                        ? storage.listenAndServeWhenFree(
                                right, spec, disks, served, LOCK_LIMIT, checkAborted)
                        : storage.serve(right, spec, disks, served);
        replica.record(replica.manifest().withNbdPort(port));
    }

    /**
     * @param elsewhere the sizes of the disks that the source still has open, by their numbers
     */
    private QmpClient startTarget(Map<Integer, Long> elsewhere) throws IOException {
        return replica.manifest().spec().adopted().isPresent()
                ? startInLibvirt(true, elsewhere)
                : startQemu(
                        PairCommand.target(
                                installation.guestSettings(),
                                installation.machineType(firmware()),
                                replica.manifest(),
                                replica.files(),
                                elsewhere));
    }

    private QmpClient startInLibvirt(boolean guestArrives, Map<Integer, Long> elsewhere)
            throws IOException {
        var spec = replica.manifest().spec();
        var arguments =
                new ArrayList<String>(guestArrives ? List.of("-incoming", "defer") : List.of());
        all(spec)
                .forEach(k ->
                        arguments.addAll(
                                PairCommand.diskNodes(settings, replica.manifest(), elsewhere, k)));
        log.info(
                "{} is starting in libvirt with the extra arguments {}",
                replica.right(),
                arguments);
        var directory = replica.libvirt().prepare();
        if (spec.tpmDisk().isPresent()) {
            startTpm(guestArrives);
        }
        processes.hold(replica.libvirt().launchQemu(directory, arguments));
        var qmp = processes.connect("QEMU", Role.QEMU, replica.connections()::connectQemu);
        LibvirtGuest.closePlaceholders(qmp, directory);
        return qmp;
    }

    private QmpClient startQemu(List<String> command) throws IOException {
        SeedMedium.write(replica);
        log.info("{} is starting with command line {}", replica.right(), command);
        if (replica.manifest().spec().tpmDisk().isPresent()) {
            startTpm(command.contains("-incoming"));
        }
        access.beforeQemu(confined);
        processes.start(Role.QEMU, command);
        var qmp = processes.connect("QEMU", Role.QEMU, replica.connections()::connectQemu);
        access.afterQemuStarted();
        if (command.contains("-incoming")) {
            installation.refuseOtherAccelerator(
                    replica.right(), new PairQmp(replica.right(), () -> qmp));
        }
        return qmp;
    }

    private void startTpm(boolean guestArrives) throws IOException {
        var emulator = new TpmEmulator(installation.settings(), replica);
        emulator.prepare(confined);
        if (!guestArrives) {
            emulator.restore();
        }
        processes.start(Role.TPM, emulator.command());
        processes.awaitSocket("The TPM emulator", Role.TPM, replica.files().tpmSocket());
    }

    private void undo() {
        try {
            remains.clear(replica.files(), Optional.of(replica.manifest()));
            replica.files().delete();
        } catch (IOException | RuntimeException e) {
            // Keep the manifest so that a later stop, start or clean finds the leftovers.
            log.error("{}: cleanup failed", replica.right(), e);
        }
    }
}
