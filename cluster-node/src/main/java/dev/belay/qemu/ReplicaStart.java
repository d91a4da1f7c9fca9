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
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Leash;
import dev.belay.qemu.replica.LeashStatus;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Remains;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import dev.belay.qemu.replica.SeedMedium;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replica.StuckQemu;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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
    private final ReplicaAccess access;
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
            Runnable checkAborted) {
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
        this.clusterVersion = clusterVersion;
    }

    /** Returns once the guest's CPUs are running. Cleans up on failure. */
    void run(Past past) throws IOException {
        undoneWhenItFails(() -> steps(past));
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
                                (all, epoch) -> disks.prepare(all, epoch, past),
                                all(spec),
                                past.ran() && !DiskFiles.shared(spec).isEmpty());
                        new StorageDaemon(settings, replica.storageQmp())
                                .handOver(right, spec, all(spec));
                    }
                },
                () -> connectNetwork(spec));
        checkAborted.run();
        var qmp =
                startQemu(
                        QemuCommand.system(
                                installation.guestSettings(),
                                installation.machineType(firmware()),
                                right,
                                spec,
                                replica.files(),
                                replica.taps(),
                                replica.manifest().nbdPort()));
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
            throw ended("QEMU", Role.QEMU);
        }
        replica.leashes().mayBePaused();
        log.info("{} is running", right);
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
        offerResync(its);
        waits(primary, at);
    }

    private void targetSteps(RunRight primary, Past past) throws IOException {
        var spec = replica.manifest().spec();
        startMute(
                (all, epoch) -> base = disks.prepareTarget(all, epoch, past),
                DiskFiles.openAnywhere(spec),
                false);
        access.toDisks(DiskFiles.shared(spec));
        var qmp =
                startQemu(
                        PairCommand.target(
                                installation.guestSettings(),
                                installation.machineType(firmware()),
                                replica.manifest(),
                                replica.files(),
                                disks.sizes(spec)));
        checkAborted.run();
        offerResync(storageQmp());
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
            throw ended("QEMU", Role.QEMU);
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
        offerResync(storageQmp());
        replica.leashes().extend(lease.getAsLong());
        var at =
                PairAddress.ofMirror(settings.nbdAddress(), replica.manifest().nbdPort())
                        .basedOn(base);
        new PairState(PairState.Stage.MIRRORING, primary, at).write(replica.files());
        replica.record(replica.manifest().toRunning());
        replica.continuing();
        if (!replica.toRunning()) {
            throw ended("The storage daemon", Role.STORAGE);
        }
        replica.watchMain();
        log.info("{} is waiting for a disk sync from {} at {}", right, primary, at);
    }

    private PairQmp storageQmp() {
        return new PairQmp(replica.right(), replica::storageQmp);
    }

    /** Exports what the primary needs to copy only the differences. */
    private void offerResync(PairQmp server) throws IOException {
        FlushCounter.export(settings, replica, server, clusterVersion);
        OfferedSums.offer(settings, replica, server);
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
            var qmp =
                    startQemu(
                            PairCommand.target(
                                    installation.guestSettings(),
                                    installation.machineType(firmware()),
                                    replica.manifest(),
                                    replica.files(),
                                    Map.of()));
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
                    startUnderLeash(Role.STORAGE, QemuCommand.storage(settings, files));
                    qmp.set(
                            connect(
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

    private QmpClient startQemu(List<String> command) throws IOException {
        SeedMedium.write(replica);
        log.info("{} is starting with command line {}", replica.right(), command);
        if (replica.manifest().spec().tpmDisk().isPresent()) {
            startTpm(command.contains("-incoming"));
        }
        access.beforeQemu(confined);
        startUnderLeash(Role.QEMU, command);
        var qmp = connect("QEMU", Role.QEMU, replica.connections()::connectQemu);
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
        startUnderLeash(Role.TPM, emulator.command());
        awaitSocket("The TPM emulator", Role.TPM, replica.files().tpmSocket());
    }

    /** The leash receives every lease grant from the outset, however long the launch takes. */
    private void startUnderLeash(Role role, List<String> command) throws IOException {
        replica.leashes().begins(Optional.of(role));
        try {
            var leashed =
                    Leash.start(
                            settings,
                            replica.files(),
                            role,
                            () -> {
                                checkAborted.run();
                                return lease.getAsLong();
                            },
                            role == Role.QEMU
                                    ? QemuCommand.environment(
                                            replica.manifest().spec(), Instant.now())
                                    : List.of(),
                            command);
            replica.record(
                    switch (role) {
                        case STORAGE -> replica.manifest().withStorage(leashed);
                        case QEMU -> replica.manifest().withQemu(leashed);
                        case TPM -> replica.manifest().withTpm(leashed);
                    });
        } finally {
            replica.leashes().begins(Optional.empty());
        }
    }

    private interface Connect {
        QmpClient with(Duration patience);
    }

    /** Polls the leash status as well, so that an early exit is reported without a timeout. */
    private void awaitSocket(String program, Role role, Path socket) {
        var end = System.nanoTime() + settings.patience().toNanos();
        while (!Files.exists(socket)) {
            checkAborted.run();
            if (LeashStatus.read(replica.files().leashStatus(role))
                    .map(LeashStatus::isOver)
                    .orElse(true)) {
                throw ended(program, role);
            }
            if (System.nanoTime() > end || !Waiting.millis(2)) {
                throw new HypervisorException(
                        program
                                + " did not open its socket within "
                                + settings.patience().toSeconds()
                                + " s. The server is overloaded or its storage is not responding.",
                        true);
            }
        }
    }

    private QmpClient connect(String program, Role role, Connect connect) {
        awaitSocket(program, role, replica.files().qmp(role));
        try {
            return connect.with(settings.patience());
        } catch (QmpException e) {
            throw new HypervisorException(
                    program + " is not responding on QMP: " + e.getMessage() + "; " + words(role),
                    true);
        }
    }

    private HypervisorException ended(String program, Role role) {
        var status =
                LeashStatus.read(replica.files().leashStatus(role))
                        .map(LeashStatus::words)
                        .orElse("cause unknown");
        return new HypervisorException(
                program + " exited during startup (" + status + "): " + words(role), true);
    }

    private String words(Role role) {
        return replica.files().lastWords(role);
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
