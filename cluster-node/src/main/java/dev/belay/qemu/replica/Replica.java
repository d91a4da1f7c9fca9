package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.RunRight;
import dev.belay.os.Await;
import dev.belay.qemu.network.GuestNics;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Manifest.Phase;
import dev.belay.qemu.replica.ReplicaFiles.Role;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One replica while it lives: hears its QEMU and its storage daemon, and notices the end. A mirror
 * has no QEMU.
 *
 * <pre>
 *  STARTING --cont--> RUNNING --QEMU gone--> ENDED
 *     |                                        ^
 *     +-----------------QEMU gone--------------+   (no event: start() fails instead)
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
    private final GuestClock clock = new GuestClock(this);
    private final GuestPauseTracker pauses = new GuestPauseTracker();
    private final GuestChannelFactory channels = new GuestChannelFactory(this, pauses);
    private final GuestMedia media = new GuestMedia(this);
    private final TpmSaver tpmSaver = new TpmSaver(this);
    private final LibvirtGuest libvirt = new LibvirtGuest(this);
    private final AtomicBoolean freezeInProgress = new AtomicBoolean();
    private volatile Manifest manifest;

    private volatile boolean awaitingMigration;
    private volatile Optional<String> resizeFailure = Optional.empty();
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
                        manifest,
                        new GuestCrashDetector(files.serialLog(), System::nanoTime),
                        () -> pairListener,
                        this::retryDiskIo,
                        this::quit,
                        this::diskFile,
                        () -> isRunning() && !isDetached(),
                        this::mayBePausedOnDiskError,
                        observer);
        this.stopMonitor = new GuestStopMonitor(this::qmp, this::killAfterInternalError, guestEvents::tryHandleIoErrorPause);
        this.suspendHandler = new GuestSuspendHandler(manifest.runRight(), this::qmp);
        this.files = files;
        this.cleaner = cleaner;
        this.watchdogs = new ReplicaWatchdogs(this);
        this.exitMonitor = new ReplicaExitMonitor(this, cleaner, guestEvents, observer);
        this.connections = new ReplicaQmp(this, exitMonitor, guestEvents, clock);
    }

    /** The replica ended, and nothing of it is left but its taps and its folder. */
    public boolean isCleanedUp() {
        return exitMonitor.isCleanedUp();
    }

    public ReplicaWatchdogs watchdogs() {
        return watchdogs;
    }

    public RunRight runRight() {
        return manifest.runRight();
    }

    public Manifest manifest() {
        return manifest;
    }

    public ReplicaFiles files() {
        return files;
    }

    public List<String> taps() {
        return manifest.taps();
    }

    /** Whether the replica runs, or has ended and that was not told yet. */
    public boolean isRunningOrExitUnreported() {
        return isRunning() || exitMonitor.isExitUnreported();
    }

    boolean hasTerminated() {
        return phase.get() == Phase.ENDED;
    }

    /** Whether the guest lives here, and is no copy that follows another one. */
    public boolean hasActiveGuest() {
        return isRunning() && !isMirror() && !(pairRole instanceof PairRole.Secondary);
    }

    /** Like {@link #hasActiveGuest}, but false while a pair's file exists and has not been applied. */
    boolean hasConfirmedActiveGuest() {
        return (pairListener != null || Files.notExists(files.pairState())) && hasActiveGuest();
    }

    public LibvirtGuest libvirt() {
        return libvirt;
    }

    public TpmSaver tpmSaver() {
        return tpmSaver;
    }

    /** Tells what the guest's clock has lost because its agent does not set it. */
    public Optional<Duration> clockLag() {
        return clock.lag();
    }

    public boolean isRunning() {
        return phase.get() == Phase.RUNNING;
    }

    public ReplicaStatus status() {
        var pid = manifest.mainProcess().map(process -> process.program().pid()).orElse(0L);
        return new ReplicaStatus(
                runRight(),
                isRunning(),
                isRunning()
                        ? (manifest.spec().runsOnXen() ? "its storage daemon" : manifest.mainProcessName())
                                + " has PID "
                                + pid
                        : manifest.exitReason().orElse("not running"),
                pairRole);
    }

    /**
     * Waits until nothing for a pair uses the replica's files any more: call it before they are
     * cleared away or replaced.
     */
    public void awaitPairClosed() {
        var listener = pairListener;
        if (listener != null) {
            listener.awaitClosed();
        }
    }

    /**
     * Lets the guest try again what its disk refused. A pair that begins or ends meanwhile
     * continues the guest itself.
     */
    private synchronized void retryDiskIo() {
        var client = qmp();
        var listener = pairListener;
        if (client != null && (listener == null || listener.canResumeGuest())) {
            log.warn("{} is retrying failed disk I/O", runRight());
            client.execute("cont", COMMAND_TIMEOUT)
                    .exceptionally(e -> {
                        log.warn("{} could not be resumed", runRight(), e);
                        return null;
                    });
        }
    }

    /** Stops a guest that is alone: it would go on, and hear that nothing can be read. */
    synchronized void pauseUnpairedGuest() {
        var client = qmp();
        if (client != null && pairListener == null && !isDetached()) {
            client.execute("stop", COMMAND_TIMEOUT);
        }
    }

    public synchronized void setPairRole(PairRole newRole, @Nullable PairListener listener) {
        pairRole = newRole;
        pairListener = listener;
    }

    /** Puts its taps into their bridges; while it follows another one they are in none. */
    public void attachTapsToBridges() {
        var nics = manifest.spec().nics();
        for (var k = 0; k < nics.size(); k++) {
            GuestNics.attach(manifest.taps().get(k), nics.get(k));
        }
    }

    /** Changes the manifest, on the disk first. */
    public void saveManifest(Manifest newManifest) throws IOException {
        newManifest.write(files.manifest());
        manifest = newManifest;
    }

    /**
     * Its guest has left this server's disks for another's. Their daemon may hang in the kernel: it
     * is killed and not waited for, and what it still writes goes into a copy that is outdated.
     */
    public void abandonLocalDisks() throws IOException {
        var daemon = manifest.storage();
        saveManifest(manifest.withoutStorage());
        connections.closeStorage();
        daemon.ifPresent(process -> process.program().kill());
    }

    /**
     * Whether its QEMU waits for a guest that still runs elsewhere: until then the replica lives by
     * its disks alone.
     */
    public void setAwaitingMigration(boolean awaiting) {
        awaitingMigration = awaiting;
    }

    /** The program whose end is the end of the replica. */
    Optional<Manifest.WatchedProcess> mainProcess() {
        return awaitingMigration ? manifest.storage() : manifest.mainProcess();
    }

    boolean isMirror() {
        return awaitingMigration || manifest.isMirror();
    }

    /** Takes away the QEMU that waited for a guest, and all that was made for it. */
    public void removeMigrationTarget() throws IOException {
        var previous = manifest;
        saveManifest(previous.withoutQemu().withTaps(List.of()));
        awaitingMigration = false;
        cleaner.removeGuest(previous);
    }

    /** From here on the guest may run, and so have failures worth telling. */
    public void onGuestStarting() {
        guestEvents.onGuestStarting();
    }

    /** Notes that the guest's CPUs run. Returns false if the replica is gone already. */
    public boolean markRunning() {
        return phase.compareAndSet(Phase.STARTING, Phase.RUNNING);
    }

    /** Notes that the replica has ended. Returns false if its guest's CPUs have never run. */
    boolean markTerminated() {
        boolean wasRunning = phase.getAndSet(Phase.ENDED) == Phase.RUNNING;
        var client = qmp();
        if (client != null) {
            client.close();
        }
        return wasRunning;
    }

    /** Returns its connections to QEMU and the storage daemon. */
    public ReplicaQmp connections() {
        return connections;
    }

    public @Nullable QmpClient qmp() {
        return connections.qmp();
    }

    /** Fails when its storage daemon does not answer. */
    public QmpClient storageQmp() {
        return connections.storageQmp();
    }

    /** From here on the end of the replica is noticed. */
    public void watchMainProcess() {
        exitMonitor.watch();
    }

    /** Finds out what happened while no process of the node watched. */
    void reconcileGuestState(QmpClient client) {
        var status = Await.result(client.execute("query-status", COMMAND_TIMEOUT));
        switch (status.path("status").asText()) {
            case "guest-panicked" -> guestEvents.onPanic();
            case GuestStopMonitor.STATUS_IO_ERROR -> guestEvents.onAlreadyPausedByIoError();
            case GuestStopMonitor.STATUS_SHUTDOWN -> afterSavingTpm(guestEvents::onPoweredOff);
            case GuestStopMonitor.STATUS_INTERNAL_ERROR -> killAfterInternalError();
            case GuestSuspendHandler.STATUS_SUSPENDED -> suspendHandler.wake();
            case "prelaunch" -> {
                // The process that started it died before it said cont: nobody will now.
                log.warn("{} never finished starting; killing it", runRight());
                killMainProcess();
            }
            default -> log.debug("{} is {}", runRight(), status);
        }
    }

    /** What is wrong with a guest that runs, as far as that can be seen; for people. */
    public Optional<String> problem() {
        return isRunning() && (!isMirror() || manifest.spec().runsOnXen())
                ? guestEvents.problem()
                        .or(libvirt::externalChangeWarning)
                        .or(suspendHandler::problem)
                        .or(this::repairNetwork)
                        .or(media::problem)
                        .or(tpmSaver::problem)
                        .or(() -> resizeFailure)
                : Optional.empty();
    }

    /** What keeps clients from the guest. A replica that follows another is in no bridge. */
    private Optional<String> repairNetwork() {
        return pairRole instanceof PairRole.Secondary
                ? Optional.empty()
                : GuestNics.repair(manifest.taps(), manifest.spec().nics());
    }

    /** Whether the guest stands still for a disk; also true when QEMU does not answer. Blocks. */
    private boolean mayBePausedOnDiskError() {
        return guestStatus().filter(status -> !status.equals(GuestStopMonitor.STATUS_IO_ERROR)).isEmpty();
    }

    /** The state of the guest in QEMU's words; empty: QEMU does not answer. Blocks. */
    Optional<String> guestStatus() {
        if (manifest.spec().runsOnXen()) {
            return Optional.of("running");
        }
        var client = qmp();
        try {
            return Optional.ofNullable(client)
                    .map(connection -> Await.result(connection.execute("query-status", COMMAND_TIMEOUT)))
                    .map(reply -> reply.path("status").asText());
        } catch (QmpException e) {
            return Optional.empty();
        }
    }

    private Optional<Path> diskFile(int diskIndex) {
        return connections.diskFile(diskIndex);
    }

    /** How long its guest may take to switch itself off. */
    public Duration shutdownTimeout() {
        return Duration.ofSeconds(manifest.spec().shutdown().seconds());
    }

    public PowerButton powerButton() {
        return powerButton;
    }

    /** By what people reach the guest itself. */
    public GuestChannelFactory channels() {
        return channels;
    }

    /** Whether somebody holds back what its guest writes. */
    boolean isFreezeInProgress() {
        return freezeInProgress.get();
    }

    /** False if that is so already. */
    boolean tryBeginFreeze() {
        return freezeInProgress.compareAndSet(false, true);
    }

    void endFreeze() {
        freezeInProgress.set(false);
    }

    /** Notes why its disks could not be resized; empty: they were. */
    public void setResizeFailure(Optional<String> failure) {
        resizeFailure = failure;
    }

    public GuestMedia media() {
        return media;
    }

    /** Asks the guest once to power off. */
    void requestPowerOff() {
        if (manifest.spec().runsOnXen()) {
            new XenGuest(this).shutDown();
        }
        var client = qmp();
        if (client != null) {
            client.execute("system_powerdown", COMMAND_TIMEOUT)
                    .exceptionally(e -> {
                        log.warn("{}: could not send the shutdown request", runRight(), e);
                        return null;
                    });
        }
    }

    /** Ends a QEMU whose guest is off: it stands until it is told to. */
    private void quit() {
        var client = qmp();
        // libvirt ends or resets its own QEMU, unless it is down.
        if (client != null && manifest.spec().adopted().isEmpty()) {
            client.execute("quit", COMMAND_TIMEOUT);
        }
        Thread.ofVirtual()
                .name("quit-" + runRight().vm())
                .start(() -> {
                    if (!awaitExit(COMMAND_TIMEOUT) && guestEvents.isPoweredOff()) {
                        killMainProcess();
                    }
                });
    }

    /** Kills a replica whose guest QEMU has given up: only a reset would get it to run again. */
    private void killAfterInternalError() {
        log.error(
                "{} is being killed because QEMU can no longer run the guest: {}",
                runRight(),
                files.logTail(Role.QEMU));
        killWithReason("could no longer run the guest (internal error)");
    }

    void killWithReason(String reason) {
        exitMonitor.setKillReason(reason);
        killMainProcess();
    }

    /**
     * Kills a QEMU that is stuck on its local disks, and reports the end without waiting for it.
     * Only once those are outdated: the guest never runs again, but pending writes may still reach
     * them.
     */
    public void abandonStuckQemu() throws IOException {
        var stuckProcess = manifest.qemu().orElseThrow().program();
        StuckQemu.record(files, stuckProcess);
        exitMonitor.setKillReason("killed because its fast-path disk is not responding");
        stuckProcess.kill();
        abandonLocalDisks();
        saveManifest(manifest.withQemu(new Manifest.WatchedProcess(ProcessId.NONE, ProcessId.NONE)));
        exitMonitor.checkExitAsync();
    }

    public void killMainProcess() {
        mainProcess().ifPresent(process -> process.program().kill());
    }

    /** Returns false if the replica has not ended in time. Blocks. */
    public boolean awaitExit(Duration timeout) {
        return exitMonitor.await(timeout);
    }

    boolean isMainProcessAlive() {
        return mainProcess().map(process -> process.program().isAlive()).orElse(false);
    }

    public boolean isDetached() {
        return connections.isDetached();
    }

    void onQemuEvent(String name, JsonNode data) {
        if (name.equals("SHUTDOWN") && manifest.spec().adopted().isPresent()) {
            // libvirt does not wait for the TPM's state to be saved.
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
        clock.onEvent(name, System.nanoTime());
        pauses.onEvent(name);
    }

    /** A guest shuts its TPM down just before it powers off, which ends QEMU. */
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
            log.warn("{}: could not save the TPM state at shutdown", runRight(), e);
        } finally {
            next.run();
        }
    }
}
