package dev.belay.qemu.replica;

import dev.belay.decision.VmInput.Cause;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices the end of what a replica lives by: of its QEMU, or of a mirror's storage daemon. Then it
 * ends the rest, tells how it came to that, and clears away what is left.
 */
final class ReplicaEnd {
    private static final Logger log = LoggerFactory.getLogger(ReplicaEnd.class);
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);
    private static final long LAST_WORD_LOOKS = 500;

    private final Replica replica;
    private final Remains remains;
    private final GuestNews news;
    private final Consumer<ReplicaEvent> observer;
    private final AtomicBoolean watched = new AtomicBoolean();
    private final AtomicBoolean begun = new AtomicBoolean();
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private volatile boolean untold;
    private volatile boolean cleared;

    /** Why this process killed it, if it was for a reason of its own. */
    private volatile Optional<String> killedFor = Optional.empty();

    ReplicaEnd(Replica replica, Remains remains, GuestNews news, Consumer<ReplicaEvent> observer) {
        this.replica = replica;
        this.remains = remains;
        this.news = news;
        this.observer = observer;
    }

    /** The replica does not run any more, but that was not told yet. */
    boolean isUntold() {
        return untold;
    }

    boolean isBegun() {
        return begun.get();
    }

    /** Nothing of the replica is left but its taps and its folder. */
    boolean isCleared() {
        return cleared;
    }

    void killedFor(String why) {
        killedFor = Optional.of(why);
    }

    /** False when it has not ended in time. */
    boolean await(Duration limit) {
        try {
            ended.copy().orTimeout(limit.toMillis(), TimeUnit.MILLISECONDS).join();
            return true;
        } catch (CompletionException e) {
            return !(e.getCause() instanceof TimeoutException);
        }
    }

    /** Notices the end from here on. */
    void watch() {
        if (!watched.compareAndSet(false, true)) {
            return;
        }
        ProcessHandle.of(replica.main().orElseThrow().program().pid())
                .ifPresentOrElse(handle -> handle.onExit().thenRun(this::soon), this::soon);
        Thread.ofVirtual().name("watch-" + replica.right().vm()).start(this::withLeash);
        if (replica.manifest().spec().runsOnXen()) {
            Thread.ofVirtual()
                    .name("xen-" + replica.right().vm())
                    .start(() -> new XenGuest(replica).watch(news::markOff));
        }
    }

    /** Java looks after a process that is not its child every few seconds only. */
    private void withLeash() {
        replica.leashes().awaitEnd();
        if (!Waiting.until(EXIT_TIMEOUT, 1, () -> !replica.isMainAlive())) {
            return;
        }
        end();
    }

    void soon() {
        Thread.ofVirtual().name("end-" + replica.right().vm()).start(this::whenGone);
    }

    /** A closed socket is the first sign of death, a little before the process is gone. */
    private void whenGone() {
        var end = TimeMark.after(EXIT_TIMEOUT);
        while (replica.isMainAlive()) {
            if (end.hasPassed()) {
                replica.connections().reconnect();
                return;
            }
            if (replica.isReleased() || !Waiting.millis(1)) {
                return;
            }
        }
        end();
    }

    private void end() {
        if (replica.isReleased() || !begun.compareAndSet(false, true)) {
            return;
        }
        var last = lastWord();
        var how =
                killedFor
                        .or(() -> last.map(LeashStatus::words))
                        .orElse("its watchdog recorded no exit status");
        untold = replica.isRunning();
        boolean ran = replica.toEnded();
        if (!ran) {
            // start() cleans up and fails.
            ended.complete(null);
            return;
        }
        remains.silence(replica.manifest());
        killTheRest();
        untold = false;
        boolean leaseExpired = last.map(LeashStatus::leaseExpired).orElse(false);
        observer.accept(
                news.isOff() && !leaseExpired
                        ? new ReplicaEvent.Ended(
                                replica.right(), Cause.POWERED_OFF, "the guest powered off")
                        : new ReplicaEvent.Ended(
                                replica.right(),
                                leaseExpired ? Cause.LEASE : Cause.DIED,
                                replica.manifest().program() + ": " + how));
        try {
            replica.awaitPairOver();
            remains.removeButTaps(replica.manifest());
            replica.record(replica.manifest().toEnded(replica.manifest().program() + ": " + how));
            cleared = true;
        } catch (IOException | RuntimeException e) {
            log.error("{}: cleanup failed", replica.right(), e);
        }
        ended.complete(null);
    }

    /** Its end is told when all of it has ended: what hangs in the kernel may still write. */
    private void killTheRest() {
        while (true) {
            try {
                Remains.killKnown(replica.manifest());
                return;
            } catch (HypervisorException e) {
                log.error(
                        "{} has exited, but counts as running until all of its processes are gone",
                        replica.right(),
                        e);
                if (!Waiting.millis(1000)) {
                    return;
                }
            }
        }
    }

    private Optional<LeashStatus> lastWord() {
        // Looks are counted, and not time, as the machine may stand still between two of them.
        for (int look = 0; look < LAST_WORD_LOOKS; look++) {
            var status =
                    LeashStatus.read(replica.files().leashStatus(replica.manifest().mainRole()));
            if (status.map(LeashStatus::isOver).orElse(false)) {
                return status;
            }
            if (!Waiting.millis(1)) {
                return Optional.empty();
            }
        }
        return Optional.empty();
    }
}
