package dev.belay.qemu.replica;

import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.FreeSpace;
import dev.belay.qemu.guest.GuestCrashDetector;
import dev.belay.qemu.guest.GuestPauseTracker;
import dev.belay.qemu.guest.GuestStopMonitor;
import dev.belay.qemu.guest.GuestSuspendHandler;
import dev.belay.qemu.network.GuestNics;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.Manifest.Phase;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.runtime.StuckQemu;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;

/**
 * One VM's instance on this server. It handles events from QEMU and the storage daemon, and detects
 * when either process exits.
 *
 * <p>Replicas on two servers can form a pair. The primary runs the guest. Its peer is either a
 * secondary, which runs a standby copy of the guest, or a mirror, which only stores disk copies.
 *
 * <pre>
 *  STARTING --guest starts--> RUNNING --QEMU exits--> ENDED
 *     |                                                 ^
 *     +----------QEMU exits (the start fails)-----------+
 * </pre>
 */
public final class Replica {
    private static final Logger log = LoggerFactory.getLogger(Replica.class);
    static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    private final ReplicaFiles files;
    private final ReplicaCleaner cleaner;
    private final AtomicReference<Phase> phase;
    private final ReplicaWatchdogs watchdogs;
    private final ReplicaExitMonitor exitMonitor;
    private final ReplicaQmp connections;
    private final GuestEventHandler guestEvents;
    private final GuestStopMonitor stopMonitor;
    private final GuestSuspendHandler suspendHandler;
    private final PowerButton powerButton = new PowerButton(this);
    private final GuestClock guestClock = new GuestClock(this);
    private final GuestHealthMonitor health = new GuestHealthMonitor(this);
    private final GuestPauseTracker pauseTracker = new GuestPauseTracker();
    private final GuestChannelFactory channels = new GuestChannelFactory(this, pauseTracker);
    private final GuestCdDrives cdDrives = new GuestCdDrives(this);
    private final LeaseExemption leaseExemption = new LeaseExemption(this);
    private final TpmSaver tpmSaver = new TpmSaver(this);
    private final ChangeTracker changes = new ChangeTracker(this);
    private final CopyWatcher copy;
    private final LibvirtGuest libvirt = new LibvirtGuest(this);
    private final Object networkLock = new Object();
    private final AtomicBoolean freezeInProgress = new AtomicBoolean();

    /** The replica's persistent record, including its spec, processes and taps. */
    private volatile Manifest manifest;

    private volatile boolean awaitingMigration;
    private volatile TimeMark freezeBegan = TimeMark.now();
    private volatile Optional<String> resizeFailure = Optional.empty();
    private volatile Optional<Epoch> ringPeerEpoch = Optional.empty();
    private volatile PairRole pairRole = new PairRole.Alone();
    private volatile @Nullable PairListener pairListener;

    public Replica(
            Manifest manifest,
            ReplicaFiles files,
            ReplicaCleaner cleaner,
            Consumer<ReplicaEvent> observer) {
        this.manifest = manifest;
        this.phase = new AtomicReference<>(manifest.phase());
        this.guestEvents =
                new GuestEventHandler(
                        this::manifest,
                        new GuestCrashDetector(files.serialLog(), System::nanoTime),
                        () -> pairListener,
                        this::retryDiskIo,
                        this::quitQemu,
                        this::diskFile,
                        () -> isRunning() && !isDetached(),
                        this::mayBePausedOnDiskError,
                        this::freeSpaceBehindRing,
                        observer);
        this.stopMonitor =
                new GuestStopMonitor(
                        this::qmp,
                        this::killAfterInternalError,
                        guestEvents::tryHandleIoErrorPause);
        this.suspendHandler = new GuestSuspendHandler(manifest.replicaId(), this::qmp);
        this.files = files;
        this.copy = new CopyWatcher(this, observer);
        this.cleaner = cleaner;
        this.watchdogs = new ReplicaWatchdogs(this);
        this.exitMonitor = new ReplicaExitMonitor(this, cleaner, guestEvents, observer);
        this.connections = new ReplicaQmp(this, exitMonitor, guestEvents, guestClock);
    }

    /** Returns true if the replica has terminated and only its taps and directory remain. */
    public boolean isCleanedUp() {
        return exitMonitor.isCleanedUp();
    }

    public ReplicaWatchdogs watchdogs() {
        return watchdogs;
    }

    public LeaseExemption leaseExemption() {
        return leaseExemption;
    }

    public ReplicaId replicaId() {
        return manifest.replicaId();
    }

    public Manifest manifest() {
        return manifest;
    }

    public VmSpec spec() {
        return manifest.spec();
    }

    public ReplicaFiles files() {
        return files;
    }

    public List<String> taps() {
        return manifest.taps();
    }

    /** Stays true after an exit until that has been reported. */
    public boolean isConsideredRunning() {
        return isRunning() || exitMonitor.isExitUnreported();
    }

    boolean hasTerminated() {
        return phase.get() == Phase.ENDED;
    }

    /**
     * Returns true if the replica is running and is neither a mirror nor a secondary. The result is
     * false for a Xen guest, which has no QEMU.
     */
    public boolean hasActiveGuest() {
        return isRunning() && !isMirror() && !isPeer();
    }

    /** Returns true if the replica is the mirror or secondary of a primary on another server. */
    private boolean isPeer() {
        return pairRole instanceof PairRole.Secondary;
    }

    /**
     * Works like {@link #hasActiveGuest}, but returns false while the pair role is unknown. After a
     * Belay restart, the role is unknown until it has been restored from disk.
     */
    boolean hasConfirmedActiveGuest() {
        return (pairListener != null || Files.notExists(files.pairStateFile())) && hasActiveGuest();
    }

    public LibvirtGuest libvirt() {
        return libvirt;
    }

    public GuestHealthMonitor health() {
        return health;
    }

    public ChangeTracker changes() {
        return changes;
    }

    public CopyWatcher copy() {
        return copy;
    }

    /** Stamps the disk copy and seals its change maps. All processes must have exited. */
    public void closeDisks() {
        var began = TimeMark.now();
        copy.beginClosing();
        changes.close();
        copy.awaitClosed(began);
    }

    /** Leaves the disk copy as after a crash, because a writer may still be running. */
    public void releaseDisks() {
        copy.stop();
        changes.stop();
    }

    /** Reports a failed local disk that QEMU has not noticed. */
    public void reportDiskFailure(int diskIndex, String reason) {
        guestEvents.reportDiskFailure(diskIndex, reason);
    }

    public TpmSaver tpmSaver() {
        return tpmSaver;
    }

    /** Returns how far the guest's clock is behind, if the guest agent could not correct it. */
    public Optional<Duration> clockLag() {
        return guestClock.uncorrectedLag();
    }

    public boolean isRunning() {
        return phase.get() == Phase.RUNNING;
    }

    public ReplicaStatus status() {
        var pid = manifest.mainProcess().map(process -> process.program().pid()).orElse(0L);
        return new ReplicaStatus(
                replicaId(),
                isRunning(),
                isRunning()
                        ? (manifest.spec().runsOnXen()
                                        ? "its storage daemon"
                                        : manifest.mainProcessName())
                                + " has PID "
                                + pid
                        : manifest.exitReason().orElse("not running"),
                pairRole);
    }

    /**
     * Waits until replication has stopped using the replica's files. Call this before deleting or
     * replacing them.
     */
    public void awaitPairClosed() {
        var listener = pairListener;
        if (listener != null) {
            listener.awaitClosed();
        }
    }

    /**
     * Resumes the guest so that it retries failed disk I/O. This is skipped while a pair is being
     * formed or dissolved, because that operation resumes the guest itself.
     */
    private synchronized void retryDiskIo() {
        var client = qmp();
        var listener = pairListener;
        if (client != null && (listener == null || listener.canResumeGuest())) {
            log.warn("{} is retrying failed disk I/O", replicaId());
            client.execute("cont", COMMAND_TIMEOUT)
                    .exceptionally(e -> {
                        log.warn("{} could not be resumed", replicaId(), e);
                        return null;
                    });
        }
    }

    /** Keeps a guest that has lost its disks from running into read errors. */
    synchronized void pauseGuestIfUnpaired() {
        var client = qmp();
        if (client != null && pairListener == null && !isDetached()) {
            client.execute("stop", COMMAND_TIMEOUT);
        }
    }

    public synchronized void setPairRole(PairRole newRole, @Nullable PairListener listener) {
        pairRole = newRole;
        pairListener = listener;
    }

    public void attachTapsToBridges() {
        synchronized (networkLock) {
            var nics = manifest.spec().nics();
            for (var i = 0; i < nics.size(); i++) {
                GuestNics.attach(manifest.taps().get(i), nics.get(i));
            }
        }
    }

    /**
     * Moves the NICs to other bridges or VLANs. The old VLAN's devices are deleted before the
     * manifest changes, so that {@link #repairNetwork} completes an interrupted move.
     */
    public void reconnectNics(List<NicSpec> nics) throws IOException {
        synchronized (networkLock) {
            var oldNics = spec().nics();
            var moved =
                    IntStream.range(0, nics.size())
                            .filter(i -> !nics.get(i).hasConnectionOf(oldNics.get(i)))
                            .boxed()
                            .toList();
            moved.forEach(i -> VlanPort.deleteDevices(taps().get(i)));
            saveManifest(manifest.withSpec(spec().withNics(nics)));
            for (int i : moved) {
                VlanPort.recreateDevices(taps().get(i), nics.get(i));
                if (!(pairRole instanceof PairRole.Secondary)) {
                    GuestNics.attach(taps().get(i), nics.get(i));
                }
            }
        }
    }

    /** Records that the guest has other devices. There is one tap for each NIC. */
    public void saveDevices(VmSpec spec, List<String> taps) throws IOException {
        synchronized (networkLock) {
            saveManifest(manifest.withSpec(spec).withTaps(taps));
        }
    }

    /** Replaces the manifest, first on disk and then in memory. */
    public void saveManifest(Manifest newManifest) throws IOException {
        newManifest.write(files.manifest());
        manifest = newManifest;
    }

    /**
     * Kills the storage daemon after the guest has stopped using this server's disks. Does not wait
     * for the exit, because the daemon may hang in the kernel. Late writes are harmless, because
     * the local copy is already marked outdated.
     */
    public void abandonLocalDisks() throws IOException {
        var daemon = manifest.storage();
        saveManifest(manifest.withoutStorage());
        connections.closeStorage();
        releaseDisks();
        daemon.ifPresent(process -> process.program().kill());
    }

    /**
     * Sets whether QEMU is waiting for its guest, or has given it up. The replica then counts as a
     * mirror, which outlives that QEMU.
     */
    public void setAwaitingMigration(boolean awaiting) {
        awaitingMigration = awaiting;
        if (awaiting) {
            tpmSaver.onGuestLeft();
        }
        if (isRunning()) {
            exitMonitor.watch();
        }
    }

    /** Returns the process whose exit terminates the replica. */
    Optional<Manifest.WatchedProcess> mainProcess() {
        return awaitingMigration ? manifest.storage() : manifest.mainProcess();
    }

    boolean isMirror() {
        return awaitingMigration || manifest.isMirror();
    }

    /**
     * Removes the QEMU that was waiting for an incoming migration, along with its TPM emulator and
     * taps.
     */
    public void removeMigrationTarget() throws IOException {
        var previous = manifest;
        saveManifest(previous.withoutQemu().withTaps(List.of()));
        awaitingMigration = false;
        cleaner.removeGuest(previous);
    }

    /** Enables the reporting of guest failures, because the guest may run from now on. */
    public void onGuestStarting() {
        guestEvents.onGuestStarting();
    }

    /**
     * Records that the guest's CPUs are running. Returns false if the replica has already
     * terminated.
     */
    public boolean markRunning() {
        return phase.compareAndSet(Phase.STARTING, Phase.RUNNING);
    }

    /**
     * Records that the replica has terminated, and returns whether it was marked as running until
     * then.
     */
    boolean markTerminated() {
        boolean wasRunning = phase.getAndSet(Phase.ENDED) == Phase.RUNNING;
        var client = qmp();
        if (client != null) {
            client.close();
        }
        return wasRunning;
    }

    public ReplicaQmp connections() {
        return connections;
    }

    public @Nullable QmpClient qmp() {
        return connections.qemuQmp();
    }

    /** Returns the connection to the storage daemon, or throws if the daemon is not responding. */
    public QmpClient storageQmp() {
        return connections.storageQmp();
    }

    public void watchMainProcess() {
        exitMonitor.watch();
    }

    /** Handles guest state changes that Belay missed while it was not connected to QEMU. */
    void reconcileGuestState(QmpClient client) {
        var status = Await.result(client.execute("query-status", COMMAND_TIMEOUT));
        switch (status.path("status").asString("")) {
            case "guest-panicked" -> guestEvents.onPanic();
            case GuestStopMonitor.STATUS_IO_ERROR -> guestEvents.onAlreadyPausedByIoError();
            case GuestStopMonitor.STATUS_SHUTDOWN -> afterSavingTpm(guestEvents::onPoweredOff);
            case GuestStopMonitor.STATUS_INTERNAL_ERROR -> killAfterInternalError();
            case GuestSuspendHandler.STATUS_SUSPENDED -> suspendHandler.wake();
            case "prelaunch" -> {
                // Belay exited after launching this QEMU but before sending "cont", so the guest
                // would never run.
                log.warn("{} never finished starting; killing it", replicaId());
                killMainProcess();
            }
            default -> log.debug("{} is {}", replicaId(), status);
        }
    }

    /**
     * Returns a user-facing description of any detected problem with the running guest. As a side
     * effect, this method may repair the guest's bridge connections.
     */
    public Optional<GuestProblem> problem() {
        var other = problemBesidesHealthCheck();
        // A failed check comes first, because it can restart the VM.
        return health.problem()
                .filter(_ -> isRunning())
                .map(failure -> other.map(failure::and).orElse(failure))
                .or(() -> other.map(GuestProblem::of));
    }

    private Optional<String> problemBesidesHealthCheck() {
        return isRunning() && (!isMirror() || manifest.spec().runsOnXen())
                ? guestEvents
                        .problem()
                        .or(libvirt::externalChangeWarning)
                        .or(suspendHandler::problem)
                        .or(this::repairNetwork)
                        .or(cdDrives::lastChangeError)
                        .or(tpmSaver::problem)
                        .or(() -> resizeFailure)
                : Optional.empty();
    }

    /**
     * Repairs the guest's bridge connections and returns any remaining problem. A secondary is
     * skipped, because it is not on a bridge.
     */
    private Optional<String> repairNetwork() {
        synchronized (networkLock) {
            return pairRole instanceof PairRole.Secondary
                    ? Optional.empty()
                    : GuestNics.repair(manifest.taps(), manifest.spec().nics());
        }
    }

    /**
     * Returns true if the guest is paused on a disk error or QEMU does not respond. This method
     * blocks.
     */
    private boolean mayBePausedOnDiskError() {
        return guestRunState()
                .filter(status -> !status.equals(GuestStopMonitor.STATUS_IO_ERROR))
                .isEmpty();
    }

    /** Returns empty if QEMU does not respond. This method blocks. */
    Optional<String> guestRunState() {
        if (manifest.spec().runsOnXen()) {
            return Optional.of("running");
        }
        var client = qmp();
        try {
            return Optional.ofNullable(client)
                    .map(connection ->
                            Await.result(connection.execute("query-status", COMMAND_TIMEOUT)))
                    .map(reply -> reply.path("status").asString(""));
        } catch (QmpException e) {
            return Optional.empty();
        }
    }

    /** Names the pair whose disks this node process has put on the shared-memory ring. */
    public Optional<Epoch> ringPeerEpoch() {
        return ringPeerEpoch;
    }

    public void setRingPeerEpoch(Optional<Epoch> epoch) {
        ringPeerEpoch = epoch;
    }

    private FreeSpace freeSpaceBehindRing() {
        var listener = pairListener;
        return listener != null
                        && !listener.isBorrowingMirrorDisks()
                        && Files.exists(files.ringMarker())
                        && spec().hasOnlyMirroredDisks()
                ? cleaner.diskCopies().freeSpace()
                : FreeSpace.NOT_THE_CAUSE;
    }

    private Optional<Path> diskFile(int diskIndex) {
        return connections.diskFile(diskIndex);
    }

    public Duration shutdownTimeout() {
        return Duration.ofSeconds(manifest.spec().shutdown().seconds());
    }

    public PowerButton powerButton() {
        return powerButton;
    }

    public GuestChannelFactory channels() {
        return channels;
    }

    /** Returns true during a {@link GuestFreezeSession}, which freezes the guest's file systems. */
    boolean isFreezeInProgress() {
        return freezeInProgress.get();
    }

    boolean tryBeginFreeze() {
        boolean hasBegun = freezeInProgress.compareAndSet(false, true);
        if (hasBegun) {
            freezeBegan = TimeMark.now();
        }
        return hasBegun;
    }

    /** A freeze never ends if the guest hangs during it. */
    boolean isFreezeRecent() {
        return isFreezeInProgress()
                && !freezeBegan.isOlderThan(spec().guestOs().freezeTimeout().plusMinutes(1));
    }

    void endFreeze() {
        freezeInProgress.set(false);
    }

    /** Records why disks could not be resized or devices added yet, or clears the failure. */
    public void setResizeFailure(Optional<String> failure) {
        resizeFailure = failure;
    }

    public GuestCdDrives cdDrives() {
        return cdDrives;
    }

    void requestPowerOff() {
        if (manifest.spec().runsOnXen()) {
            new XenGuest(this).shutDown();
        }
        var client = qmp();
        if (client != null) {
            client.execute("system_powerdown", COMMAND_TIMEOUT)
                    .exceptionally(e -> {
                        log.warn("{}: could not send the shutdown request", replicaId(), e);
                        return null;
                    });
        }
    }

    /**
     * Terminates QEMU after the guest has powered off, because QEMU is configured to pause rather
     * than exit.
     */
    private void quitQemu() {
        var client = qmp();
        // Do not send "quit" to a QEMU that libvirt launched (an adopted VM), because libvirt
        // terminates or resets that QEMU. If libvirt is down, the thread below kills QEMU.
        if (client != null && manifest.spec().adopted().isEmpty()) {
            client.execute("quit", COMMAND_TIMEOUT);
        }
        Thread.ofVirtual()
                .name("quit-" + replicaId().vm())
                .start(() -> {
                    if (!awaitExit(COMMAND_TIMEOUT) && guestEvents.isPoweredOff()) {
                        killMainProcess();
                    }
                });
    }

    /** Kills the replica, because only a reset could get the guest running again. */
    private void killAfterInternalError() {
        log.error(
                "{} is being killed because QEMU can no longer run the guest: {}",
                replicaId(),
                files.logTail(Role.QEMU));
        killWithReason("could no longer run the guest (internal error)");
    }

    void killWithReason(String reason) {
        exitMonitor.setKillReason(reason);
        killMainProcess();
    }

    /**
     * Kills a QEMU that is stuck on its local disks, and reports the exit without waiting for it.
     * The caller must ensure that those disks are marked outdated, because QEMU's pending writes
     * can still reach them later.
     */
    public void abandonStuckQemu() throws IOException {
        var stuckProcess = manifest.qemu().orElseThrow().program();
        StuckQemu.markStuck(files, stuckProcess);
        exitMonitor.setKillReason("killed because its fast-path disk is not responding");
        stuckProcess.kill();
        abandonLocalDisks();
        saveManifest(
                manifest.withQemu(new Manifest.WatchedProcess(ProcessId.NONE, ProcessId.NONE)));
        exitMonitor.checkExitAsync();
    }

    public void killMainProcess() {
        mainProcess().ifPresent(process -> process.program().kill());
    }

    /** Blocks until the replica has terminated. Returns false on timeout. */
    public boolean awaitExit(Duration timeout) {
        return exitMonitor.awaitExitHandled(timeout);
    }

    boolean isMainProcessAlive() {
        return mainProcess().map(process -> process.program().isAlive()).orElse(false);
    }

    /** Returns true once this node process has stopped monitoring the replica. */
    public boolean isDetached() {
        return connections.isDetached();
    }

    void onQemuEvent(String name, JsonNode data) {
        if (name.equals("SHUTDOWN")
                && (manifest.spec().adopted().isPresent()
                        || !data.path("guest").asBoolean(false))) {
            // Handle the event before saving the TPM state. Delaying the event would not keep QEMU
            // alive for the save, because libvirt or a signal terminates it anyway.
            guestEvents.onEvent(name, data);
            afterSavingTpm(() -> {});
        } else if (name.equals("SHUTDOWN")) {
            afterSavingTpm(() -> guestEvents.onEvent(name, data));
        } else {
            guestEvents.onEvent(name, data);
        }
        stopMonitor.onEvent(name);
        if (name.equals("SUSPEND")) {
            suspendHandler.wake();
        }
        guestClock.onQmpEvent(name, System.nanoTime());
        pauseTracker.onQmpEvent(name);
        health.onQmpEvent(name);
    }

    /**
     * A guest shuts its TPM down just before it powers off, and that state must be saved before
     * QEMU exits.
     */
    private void afterSavingTpm(Runnable next) {
        if (tpmSaver.hasTpm() && tpmSaver.isSavingAllowed()) {
            Thread.ofVirtual().start(() -> saveTpmThen(next));
        } else {
            next.run();
        }
    }

    private void saveTpmThen(Runnable next) {
        try {
            tpmSaver.save();
        } catch (IOException e) {
            log.warn("{}: could not save the TPM state at shutdown", replicaId(), e);
        } finally {
            next.run();
        }
    }
}
