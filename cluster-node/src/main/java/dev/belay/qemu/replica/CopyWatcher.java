package dev.belay.qemu.replica;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmInput;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.CopyListener;
import dev.belay.qemu.disk.OpenCopy;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches one replica's {@link OpenCopy}, and reports to the VM's coordinator what happens to it
 * (safety rule 46). Reports can be lost, so each is repeated at growing intervals.
 */
public final class CopyWatcher implements CopyListener {
    private static final Logger log = LoggerFactory.getLogger(CopyWatcher.class);

    /** Short, because a guest reads zeros from a shortened file until it leaves that copy. */
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

    private static final int CHECKS_PER_STAMP = 15;

    /** A bad verdict is then repeated at this many checks' distance, and an incident no more. */
    private static final int MAX_CHECKS_BETWEEN_REPEATS = 32;

    /** A hung disk must not delay the cleanup. */
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private static final class Repeat {
        private final VmInput.CopyReport report;
        private int checks;

        private Repeat(VmInput.CopyReport report) {
            this.report = report;
        }
    }

    private final Replica replica;
    private final Consumer<ReplicaEvent> listener;
    private final Semaphore wakeUps = new Semaphore(0);
    private final Queue<Repeat> repeats = new ConcurrentLinkedQueue<>();
    private volatile Optional<OpenCopy> copy = Optional.empty();
    private volatile Optional<Thread> worker = Optional.empty();
    private volatile Optional<String> pendingSuspicion = Optional.empty();
    private volatile Optional<String> suspicionBeforeSync = Optional.empty();
    private volatile boolean hasSyncCompleted;
    private volatile boolean isStopped;
    private volatile boolean haveWritersExited;

    private volatile Optional<VmInput.CopyChecked> lastReport = Optional.empty();

    /** Used only by the worker. */
    private boolean isDetached;

    CopyWatcher(Replica replica, Consumer<ReplicaEvent> listener) {
        this.replica = replica;
        this.listener = listener;
    }

    @Override
    public void onOpened(OpenCopy opened) {
        copy = Optional.of(opened);
        start(() -> {});
    }

    @Override
    public void onRefused(CopyCheck check) {
        send(new VmInput.CopyChecked(replica.replicaId(), BootClock.nanos(), check));
    }

    @Override
    public void onIncident(String description) {
        reportIncident(replica.replicaId().server(), description);
    }

    /** Takes over the copy that an earlier node process opened. Returns immediately. */
    public void reattach(QemuSettings settings) {
        if (replica.spec().isMirrored()) {
            start(() -> {
                if (copy.isEmpty()) {
                    copy = Optional.of(OpenCopy.reattach(settings, replica.spec()));
                }
            });
        }
    }

    /** Uses a platform thread, because a hung disk would block the carrier of a virtual one. */
    private void start(Await.Step ensureOpen) {
        worker =
                Optional.of(
                        Threads.daemon("copy-" + replica.replicaId().vm())
                                .start(() -> run(ensureOpen)));
    }

    private void run(Await.Step ensureOpen) {
        for (int round = 1; !isStopped && !replica.isDetached(); round++) {
            boolean isStampDue = round % CHECKS_PER_STAMP == 0;
            attempt(() -> {
                ensureOpen.run();
                var open = withPendingChanges();
                var result = isStampDue ? open.advanceIfWritten() : open.check();
                isDetached = isDetached || findDetachment(open);
                result.ifPresent(check -> report(check, false));
            });
            try {
                if (!wakeUps.tryAcquire(CHECK_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)) {
                    repeatReports();
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                return;
            }
        }
        if (haveWritersExited && copy.isPresent()) {
            attempt(() -> withPendingChanges().close().ifPresent(check -> report(check, true)));
        }
    }

    /**
     * A file stays unusable if its file system was detached and mounted again. An idle guest makes
     * no request that would reveal this.
     */
    private boolean findDetachment(OpenCopy open) throws IOException {
        return replica.manifest()
                        .storage()
                        .filter(daemon -> open.isDetachedFrom(daemon.program().pid()))
                        .isPresent()
                // A replaced file looks the same to the daemon, but still works.
                && !open.peek().verdict().isLost();
    }

    /** A disk that cannot be read says nothing about its contents, and is reported elsewhere. */
    private void attempt(Await.Step step) {
        try {
            step.run();
        } catch (IOException e) {
            log.debug("{} could not check its disk copy: {}", replica.replicaId(), e.toString());
            pendingSuspicion
                    .filter(_ ->
                            lastReport.filter(last -> last.check().verdict().isLost()).isEmpty())
                    .ifPresent(
                            reason -> report(new CopyCheck(0, CopyVerdict.SUSPECT, reason), false));
        }
    }

    private OpenCopy withPendingChanges() {
        var open = copy.orElseThrow();
        if (hasSyncCompleted) {
            hasSyncCompleted = false;
            suspicionBeforeSync.ifPresent(open::clearSuspicion);
        }
        pendingSuspicion.ifPresent(open::markSuspect);
        return open;
    }

    /** The stamps in between are not reported, to keep the cluster log small. */
    private void report(CopyCheck found, boolean isClosing) {
        var check = isDetached ? found.detached() : found;
        boolean isRepeat =
                lastReport
                        .map(VmInput.CopyChecked::check)
                        .filter(last ->
                                last.hasSameFinding(check)
                                        && last.isDetached() == check.isDetached())
                        .isPresent();
        if (copy.filter(OpenCopy::isTracked).isEmpty() || (isRepeat && !isClosing)) {
            return;
        }
        if (check.verdict() != CopyVerdict.SOUND) {
            log.warn(
                    "The disk copy of {} is {}: {}",
                    replica.replicaId(),
                    check.verdict(),
                    check.reason());
        }
        if (check.isDetached()) {
            log.warn("The disk of {} was mounted again while it was in use", replica.replicaId());
        }
        var report = new VmInput.CopyChecked(replica.replicaId(), BootClock.nanos(), check);
        repeats.removeIf(repeat -> repeat.report instanceof VmInput.CopyChecked);
        lastReport = Optional.of(report);
        sendAndRepeat(report);
    }

    private void repeatReports() {
        for (var repeat : repeats) {
            repeat.checks++;
            boolean isBadVerdict =
                    repeat.report instanceof VmInput.CopyChecked checked
                            && (checked.check().verdict() != CopyVerdict.SOUND
                                    || checked.check().isDetached());
            if (Integer.bitCount(repeat.checks) == 1
                    || (isBadVerdict && repeat.checks % MAX_CHECKS_BETWEEN_REPEATS == 0)) {
                send(repeat.report);
            }
        }
        repeats.removeIf(repeat ->
                repeat.checks >= MAX_CHECKS_BETWEEN_REPEATS
                        && !(repeat.report instanceof VmInput.CopyChecked));
    }

    private void sendAndRepeat(VmInput.CopyReport report) {
        repeats.add(new Repeat(report));
        send(report);
    }

    private void send(VmInput.CopyReport report) {
        listener.accept(new ReplicaEvent.CopyReported(replica.replicaId(), report));
    }

    /** Returns whether the cluster log accepts reports about the copy. */
    public boolean isTracked() {
        return copy.filter(OpenCopy::isTracked).isPresent();
    }

    /** Returns whether the open files were last found to be detached, unlinked or damaged. */
    public boolean isGone() {
        return lastReport
                .map(VmInput.CopyChecked::check)
                .filter(check -> check.isDetached() || check.verdict().isLost())
                .isPresent();
    }

    /** Tells the operator about this or the other server's copy, in full sentences. */
    public void reportIncident(ServerName server, String description) {
        log.warn("The disk copy of {} on {}: {}", replica.replicaId().vm(), server, description);
        var incident = new VmInput.CopyIncident(BootClock.nanos(), server, description);
        if (isTracked()) {
            sendAndRepeat(incident);
        }
    }

    /** A lost report is made again at the next sync. */
    public void reportMustBeKept(ReplicaId peer, String reason) {
        send(new VmInput.CopyMustBeKept(replica.replicaId(), peer, reason));
    }

    /** Judges the files now, before something reads or changes them by their paths. This blocks. */
    public CopyCheck checkNow() throws IOException {
        if (!replica.spec().isMirrored()) {
            return CopyCheck.sound(0);
        }
        if (!Await.until(CLOSE_TIMEOUT, () -> copy.isPresent())) {
            throw new IOException("the disk copy has not been checked since the node started");
        }
        var check = withSuspicion(copy.orElseThrow()).peek();
        if (check.verdict().isLost()) {
            wakeUps.release();
        }
        return check;
    }

    /** Watches the disks that the replica's specification has now. This blocks. */
    public void followSpec() throws IOException {
        copy.orElseThrow(() ->
                        new IOException(
                                "the disk copy has not been checked since the node started"))
                .setDisks(replica.spec());
    }

    /** Returns why the copy is suspect, even if it is also unlinked. This blocks. */
    public Optional<String> suspicion() {
        return copy.flatMap(open -> withSuspicion(open).suspicion());
    }

    private OpenCopy withSuspicion(OpenCopy open) {
        pendingSuspicion.ifPresent(open::markSuspect);
        return open;
    }

    /** Throws if the files at the disks' paths no longer hold the VM's data. This blocks. */
    public void requireFilesInPlace() throws IOException {
        var check = checkNow();
        if (check.verdict().isLost()) {
            throw new HypervisorException(
                    "the disk copy on %s is damaged: %s"
                            .formatted(replica.replicaId().server(), check.reason()),
                    true);
        }
    }

    /**
     * Records that the disks' contents are uncertain, for example after a failed flush. The caller
     * need not wait for the disk.
     */
    public void markSuspect(String reason) {
        if (pendingSuspicion.isEmpty() && isTracked()) {
            pendingSuspicion = Optional.of(reason);
            wakeUps.release();
        }
    }

    /** Call this before a sync compares the copies. Only the present suspicion ends with it. */
    public CopyCheck onSyncBeginning() throws IOException {
        var check = checkNow();
        suspicionBeforeSync =
                Optional.of(check.reason()).filter(_ -> check.verdict() == CopyVerdict.SUSPECT);
        return check;
    }

    /** Returns immediately. */
    public void onSyncCompleted() {
        if (suspicionBeforeSync.isPresent()) {
            pendingSuspicion =
                    pendingSuspicion.filter(
                            reason -> !suspicionBeforeSync.equals(Optional.of(reason)));
            hasSyncCompleted = true;
            wakeUps.release();
        }
    }

    /** Ends the watch without a last stamp, because a writer may still be running. */
    public void stop() {
        isStopped = true;
        wakeUps.release();
    }

    /** Begins the last stamp. Call this once all of the replica's processes have exited. */
    void beginClosing() {
        haveWritersExited |= !isStopped;
        stop();
    }

    void awaitClosed(TimeMark since) {
        worker.ifPresent(thread ->
                Await.until(CLOSE_TIMEOUT.minus(since.elapsed()), 1, () -> !thread.isAlive()));
    }
}
