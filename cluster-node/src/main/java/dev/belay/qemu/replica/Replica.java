package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.RunRight;
import dev.belay.os.Waiting;
import dev.belay.qemu.network.GuestCards;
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
    static final Duration COMMAND_LIMIT = Duration.ofSeconds(5);

    private final ReplicaFiles files;
    private final Remains remains;
    private final AtomicReference<Phase> phase;
    private final ReplicaLeashes leashes;
    private final ReplicaEnd end;
    private final ReplicaQmp connections;
    private final GuestNews news;
    private final StandStill standStill;
    private final GuestSleep sleep;
    private final PowerButton button = new PowerButton(this);
    private final GuestClock clock = new GuestClock(this);
    private final GuestPauses pauses = new GuestPauses();
    private final GuestDoors doors = new GuestDoors(this, pauses);
    private final GuestMedia media = new GuestMedia(this);
    private final TpmSaver tpm = new TpmSaver(this);
    private final LibvirtGuest libvirt = new LibvirtGuest(this);
    private final AtomicBoolean quiet = new AtomicBoolean();
    private volatile Manifest manifest;

    private volatile boolean expectsGuest;
    private volatile Optional<String> resizeFailure = Optional.empty();
    private volatile PairRole pairRole = new PairRole.Alone();
    private volatile @Nullable PairListener pair;

    public Replica(
            Manifest manifest,
            ReplicaFiles files,
            Remains remains,
            Consumer<ReplicaEvent> observer) {
        this.manifest = manifest;
        this.phase = new AtomicReference<>(manifest.phase());
        this.news =
                new GuestNews(
                        manifest,
                        new GuestTrouble(files.serial(), System::nanoTime),
                        () -> pair,
                        this::tryAgain,
                        this::quit,
                        this::fileOf,
                        () -> isRunning() && !isReleased(),
                        this::standsForDisk,
                        observer);
        this.standStill = new StandStill(this::qmp, this::giveUp, news::standsForDisk);
        this.sleep = new GuestSleep(manifest.right(), this::qmp);
        this.files = files;
        this.remains = remains;
        this.leashes = new ReplicaLeashes(this);
        this.end = new ReplicaEnd(this, remains, news, observer);
        this.connections = new ReplicaQmp(this, end, news, clock);
    }

    /** The replica ended, and nothing of it is left but its taps and its folder. */
    public boolean isCleared() {
        return end.isCleared();
    }

    public ReplicaLeashes leashes() {
        return leashes;
    }

    public RunRight right() {
        return manifest.right();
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
    public boolean isThere() {
        return isRunning() || end.isUntold();
    }

    boolean isEnded() {
        return phase.get() == Phase.ENDED;
    }

    /** Whether the guest lives here, and is no copy that follows another one. */
    public boolean leadsGuest() {
        return isRunning() && !isHolder() && !(pairRole instanceof PairRole.Secondary);
    }

    /** Like {@link #leadsGuest}, but false while a pair's file exists and has not been applied. */
    boolean isCertainlyLeading() {
        return (pair != null || Files.notExists(files.pair())) && leadsGuest();
    }

    public LibvirtGuest libvirt() {
        return libvirt;
    }

    public TpmSaver tpm() {
        return tpm;
    }

    /** Tells what the guest's clock has lost because its agent does not set it. */
    public Optional<Duration> clockLag() {
        return clock.lag();
    }

    public boolean isRunning() {
        return phase.get() == Phase.RUNNING;
    }

    public ReplicaStatus status() {
        var pid = manifest.main().map(leashed -> leashed.program().pid()).orElse(0L);
        return new ReplicaStatus(
                right(),
                isRunning(),
                isRunning()
                        ? (manifest.spec().runsOnXen() ? "its storage daemon" : manifest.program())
                                + " has PID "
                                + pid
                        : manifest.ended().orElse("not running"),
                pairRole);
    }

    /**
     * Waits until nothing for a pair uses the replica's files any more: call it before they are
     * cleared away or replaced.
     */
    public void awaitPairOver() {
        var listener = pair;
        if (listener != null) {
            listener.awaitOver();
        }
    }

    /**
     * Lets the guest try again what its disk refused. A pair that begins or ends meanwhile
     * continues the guest itself.
     */
    private synchronized void tryAgain() {
        var client = qmp();
        var listener = pair;
        if (client != null && (listener == null || listener.letsGoOn())) {
            log.warn("{} is retrying failed disk I/O", right());
            client.execute("cont", COMMAND_LIMIT)
                    .exceptionally(e -> {
                        log.warn("{} could not be resumed", right(), e);
                        return null;
                    });
        }
    }

    /** Stops a guest that is alone: it would go on, and hear that nothing can be read. */
    synchronized void holdGuest() {
        var client = qmp();
        if (client != null && pair == null && !isReleased()) {
            client.execute("stop", COMMAND_LIMIT);
        }
    }

    public synchronized void becomes(PairRole newRole, @Nullable PairListener listener) {
        pairRole = newRole;
        pair = listener;
    }

    /** Puts its taps into their bridges; while it follows another one they are in none. */
    public void joinBridges() {
        var nics = manifest.spec().nics();
        for (var k = 0; k < nics.size(); k++) {
            GuestCards.join(manifest.taps().get(k), nics.get(k));
        }
    }

    /** Changes the manifest, on the disk first. */
    public void record(Manifest changed) throws IOException {
        changed.write(files.manifest());
        manifest = changed;
    }

    /**
     * Its guest has left this server's disks for another's. Their daemon may hang in the kernel: it
     * is killed and not waited for, and what it still writes goes into a copy that is outdated.
     */
    public void leaveDisks() throws IOException {
        var daemon = manifest.storage();
        record(manifest.withoutStorage());
        connections.closeStorage();
        daemon.ifPresent(leashed -> leashed.program().kill());
    }

    /**
     * Whether its QEMU waits for a guest that still runs elsewhere: until then the replica lives by
     * its disks alone.
     */
    public void expectsGuest(boolean expected) {
        expectsGuest = expected;
    }

    /** The program whose end is the end of the replica. */
    Optional<Manifest.Leashed> main() {
        return expectsGuest ? manifest.storage() : manifest.main();
    }

    boolean isHolder() {
        return expectsGuest || manifest.isHolder();
    }

    /** Takes away the QEMU that waited for a guest, and all that was made for it. */
    public void dropGuest() throws IOException {
        var dropped = manifest;
        record(dropped.withoutQemu().withTaps(List.of()));
        expectsGuest = false;
        remains.removeGuest(dropped);
    }

    /** From here on the guest may run, and so have failures worth telling. */
    public void continuing() {
        news.continuing();
    }

    /** Notes that the guest's CPUs run. Returns false if the replica is gone already. */
    public boolean toRunning() {
        return phase.compareAndSet(Phase.STARTING, Phase.RUNNING);
    }

    /** Notes that the replica has ended. Returns false if its guest's CPUs have never run. */
    boolean toEnded() {
        boolean ran = phase.getAndSet(Phase.ENDED) == Phase.RUNNING;
        var client = qmp();
        if (client != null) {
            client.close();
        }
        return ran;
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
    public void watchMain() {
        end.watch();
    }

    /** Finds out what happened while no process of the node watched. */
    void catchUp(QmpClient client) {
        var status = Waiting.reply(client.execute("query-status", COMMAND_LIMIT));
        switch (status.path("status").asText()) {
            case "guest-panicked" -> news.panicked();
            case StandStill.FOR_DISK -> news.foundPaused();
            case StandStill.SWITCHED_OFF -> afterSavingTpm(news::switchedOff);
            case StandStill.GIVEN_UP -> giveUp();
            case GuestSleep.SUSPENDED -> sleep.wake();
            case "prelaunch" -> {
                // The process that started it died before it said cont: nobody will now.
                log.warn("{} never finished starting; killing it", right());
                killMain();
            }
            default -> log.debug("{} is {}", right(), status);
        }
    }

    /** What is wrong with a guest that runs, as far as that can be seen; for people. */
    public Optional<String> trouble() {
        return isRunning() && (!isHolder() || manifest.spec().runsOnXen())
                ? news.trouble()
                        .or(libvirt::liveChange)
                        .or(sleep::trouble)
                        .or(this::cutOff)
                        .or(media::trouble)
                        .or(tpm::trouble)
                        .or(() -> resizeFailure)
                : Optional.empty();
    }

    /** What keeps clients from the guest. A replica that follows another is in no bridge. */
    private Optional<String> cutOff() {
        return pairRole instanceof PairRole.Secondary
                ? Optional.empty()
                : GuestCards.mend(manifest.taps(), manifest.spec().nics());
    }

    /** Whether the guest stands still for a disk; also true when QEMU does not answer. Blocks. */
    private boolean standsForDisk() {
        return guestStatus().filter(status -> !status.equals(StandStill.FOR_DISK)).isEmpty();
    }

    /** The state of the guest in QEMU's words; empty: QEMU does not answer. Blocks. */
    Optional<String> guestStatus() {
        if (manifest.spec().runsOnXen()) {
            return Optional.of("running");
        }
        var client = qmp();
        try {
            return Optional.ofNullable(client)
                    .map(open -> Waiting.reply(open.execute("query-status", COMMAND_LIMIT)))
                    .map(reply -> reply.path("status").asText());
        } catch (QmpException e) {
            return Optional.empty();
        }
    }

    private Optional<Path> fileOf(int disk) {
        return connections.fileOf(disk);
    }

    /** How long its guest may take to switch itself off. */
    public Duration shutdownLimit() {
        return Duration.ofSeconds(manifest.spec().shutdown().seconds());
    }

    public PowerButton button() {
        return button;
    }

    /** By what people reach the guest itself. */
    public GuestDoors doors() {
        return doors;
    }

    /** Whether somebody holds back what its guest writes. */
    boolean isQuiet() {
        return quiet.get();
    }

    /** False if that is so already. */
    boolean becomesQuiet() {
        return quiet.compareAndSet(false, true);
    }

    void isLoudAgain() {
        quiet.set(false);
    }

    /** Notes why its disks could not be resized; empty: they were. */
    public void resized(Optional<String> failure) {
        resizeFailure = failure;
    }

    public GuestMedia media() {
        return media;
    }

    /** Asks the guest once to power off. */
    void powerDown() {
        if (manifest.spec().runsOnXen()) {
            new XenGuest(this).shutDown();
        }
        var client = qmp();
        if (client != null) {
            client.execute("system_powerdown", COMMAND_LIMIT)
                    .exceptionally(e -> {
                        log.warn("{}: could not send the shutdown request", right(), e);
                        return null;
                    });
        }
    }

    /** Ends a QEMU whose guest is off: it stands until it is told to. */
    private void quit() {
        var client = qmp();
        // libvirt ends or resets its own QEMU, unless it is down.
        if (client != null && manifest.spec().adopted().isEmpty()) {
            client.execute("quit", COMMAND_LIMIT);
        }
        Thread.ofVirtual()
                .name("quit-" + right().vm())
                .start(() -> {
                    if (!awaitEnd(COMMAND_LIMIT) && news.isOff()) {
                        killMain();
                    }
                });
    }

    /** Kills a replica whose guest QEMU has given up: only a reset would get it to run again. */
    private void giveUp() {
        log.error(
                "{} is being killed because QEMU can no longer run the guest: {}",
                right(),
                files.lastWords(Role.QEMU));
        killBecause("could no longer run the guest (internal error)");
    }

    void killBecause(String why) {
        end.killedFor(why);
        killMain();
    }

    /**
     * Kills a QEMU that is stuck on its local disks, and reports the end without waiting for it.
     * Only once those are outdated: the guest never runs again, but pending writes may still reach
     * them.
     */
    public void abandon() throws IOException {
        var stuck = manifest.qemu().orElseThrow().program();
        StuckQemu.record(files, stuck);
        end.killedFor("killed because its fast-path disk is not responding");
        stuck.kill();
        leaveDisks();
        record(manifest.withQemu(new Manifest.Leashed(ProcessId.NONE, ProcessId.NONE)));
        end.soon();
    }

    public void killMain() {
        main().ifPresent(leashed -> leashed.program().kill());
    }

    /** Returns false if the replica has not ended in time. Blocks. */
    public boolean awaitEnd(Duration limit) {
        return end.await(limit);
    }

    boolean isMainAlive() {
        return main().map(leashed -> leashed.program().isAlive()).orElse(false);
    }

    public boolean isReleased() {
        return connections.isReleased();
    }

    void onQemuEvent(String name, JsonNode data) {
        if (name.equals("SHUTDOWN") && manifest.spec().adopted().isPresent()) {
            // libvirt does not wait for the TPM's state to be saved.
            news.onEvent(name, data);
            afterSavingTpm(() -> {});
        } else if (name.equals("SHUTDOWN")) {
            afterSavingTpm(() -> news.onEvent(name, data));
        } else {
            news.onEvent(name, data);
        }
        standStill.onEvent(name);
        if (name.equals("SUSPEND")) {
            sleep.wake();
        }
        clock.onEvent(name, System.nanoTime());
        pauses.onEvent(name);
    }

    /** A guest shuts its TPM down just before it powers off, which ends QEMU. */
    private void afterSavingTpm(Runnable next) {
        if (tpm.hasTpm() && tpm.ownsDisk()) {
            Thread.ofVirtual().start(() -> saveTpmThen(next));
        } else {
            next.run();
        }
    }

    private void saveTpmThen(Runnable next) {
        try {
            tpm.save();
        } catch (IOException e) {
            log.warn("{}: could not save the TPM state at shutdown", right(), e);
        } finally {
            next.run();
        }
    }
}
