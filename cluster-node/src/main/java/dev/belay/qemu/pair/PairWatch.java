package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks after one half of a pair: whether its QEMU answers, how far it is on its way into lockstep,
 * and whether its connections to the other one are there.
 */
final class PairWatch {
    private static final Logger log = LoggerFactory.getLogger(PairWatch.class);
    private static final Duration PULSE = Duration.ofMillis(250);

    /** Then it is asked again; whether it hangs is known long before. */
    private static final Duration PULSE_LIMIT = Duration.ofSeconds(30);

    private final PairHalf half;
    private final PairSettings settings;
    private final Governor governor;
    private final Consumer<ReplicaEvent> tell;
    private final AtomicBoolean looking = new AtomicBoolean();
    private final AtomicBoolean lookingAtWrites = new AtomicBoolean();
    private final AtomicBoolean pulsing = new AtomicBoolean();
    private final AtomicBoolean governing = new AtomicBoolean();
    private volatile boolean hangs;

    /** QEMU itself said, to this process, that it is in lockstep. */
    private volatile boolean seenInLockstep;

    /** Or about to be. */
    private volatile boolean inHugePages;

    PairWatch(
            PairHalf half, PairSettings settings, Governor governor, Consumer<ReplicaEvent> tell) {
        this.half = half;
        this.settings = settings;
        this.governor = governor;
        this.tell = tell;
    }

    boolean seenInLockstep() {
        return seenInLockstep;
    }

    boolean hangs() {
        return hangs;
    }

    void begin() {
        var thread = Thread.ofVirtual().name("pair-" + half.replica().right().vm());
        if (!half.state().isSecondary()) {
            thread.start(() -> RollingBitmaps.keepRolling(half, settings.peerFlush()));
        }
        switch (half.state().at().purpose()) {
            case LOCKSTEP -> thread.start(this::watch);
            case MIRROR -> {
                if (!half.state().isSecondary()) {
                    thread.start(this::watchMirror);
                }
            }
            // Whoever migrates it looks after it.
            case MIGRATION -> {}
        }
    }

    private void watch() {
        var pulseAt = TimeMark.now();
        var governAt = pulseAt;
        var unanswered = 0;
        while (half.replica().isThere()
                && Waiting.millis(settings.look().toMillis())
                && !half.loss().isLeaving()) {
            var client = half.replica().qmp();
            if (client == null || !client.isOpen()) {
                continue;
            }
            // Counted in looks, not in time: when this whole server stalls, we stall too, and a
            // QEMU that had no chance to answer does not hang. Nor does one that is paused.
            unanswered = pulsing.get() && !half.replica().leashes().isPaused() ? unanswered + 1 : 0;
            if (unanswered >= settings.hung().dividedBy(settings.look())) {
                hung();
            }
            if (pulseAt.hasPassed() && pulsing.compareAndSet(false, true)) {
                pulseAt = TimeMark.after(PULSE);
                pulse(client);
            }
            if (!half.loss().isLost() && looking.compareAndSet(false, true)) {
                look(client);
            }
            if (half.state().stage() == PairState.Stage.LEADING) {
                if (!half.loss().isLost() && lookingAtWrites.compareAndSet(false, true)) {
                    lookAtWrites(client);
                }
                if (governAt.hasPassed() && governing.compareAndSet(false, true)) {
                    governAt = TimeMark.after(Governor.EVERY);
                    govern(governor::look);
                } else if (!half.loss().isLost()
                        && governor.isOverdue()
                        && governing.compareAndSet(false, true)) {
                    govern(governor::passCheckpoint);
                }
            }
        }
    }

    private void govern(Runnable work) {
        Thread.ofVirtual()
                .name("governor-" + half.replica().right().vm())
                .start(() -> {
                    try {
                        work.run();
                    } catch (RuntimeException e) {
                        // What the pair goes through is noticed elsewhere; here the next look
                        // comes.
                        log.debug("{}: could not measure checkpoints", half.replica().right(), e);
                    } finally {
                        governing.set(false);
                    }
                });
    }

    /** Answered even while QEMU's main loop is blocked; unanswered only when all of it hangs. */
    private void pulse(QmpClient client) {
        client.executeOutOfBand("query-yank", QmpClient.arguments(), PULSE_LIMIT)
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        hangs = false;
                    }
                    pulsing.set(false);
                });
    }

    private void hung() {
        if (hangs
                || half.loss().isLeaving()
                || !half.state().isLockstep()
                || !half.replica().isRunning()) {
            return;
        }
        hangs = true;
        var reason = "QEMU has not responded for at least " + settings.hung().toMillis() + " ms";
        log.warn("{} is hung: {}", half.replica().right(), reason);
        tell.accept(new ReplicaEvent.Hung(half.replica().right(), reason));
    }

    /**
     * A write that failed on the second server is acknowledged, and QEMU says so only when asked
     * (block/replication.c, up to 11.1). That copy of the disk is worth nothing any more.
     */
    private void lookAtWrites(QmpClient client) {
        client.execute("query-xen-replication-status", QmpClient.arguments(), PairQmp.LIMIT)
                .whenComplete((reply, _) -> {
                    if (reply != null && reply.path("error").asBoolean() && seenInLockstep) {
                        half.loss().lost("a write to its disk failed");
                    }
                    lookingAtWrites.set(false);
                });
    }

    private void look(QmpClient client) {
        var waits = half.state().stage() == PairState.Stage.PREPARED;
        if (half.state().isLockstep() && !seenInLockstep) {
            client.execute("query-migrate", PairQmp.LIMIT)
                    .whenComplete((reply, _) -> {
                        if (reply != null && isColo(reply) && !seenInLockstep) {
                            seenInLockstep = true;
                            half.replica().leashes().hurry();
                        }
                    });
        }
        client.execute(waits ? "query-migrate" : "query-chardev", PairQmp.LIMIT)
                .whenComplete((reply, _) -> {
                    try {
                        seen(waits, reply);
                    } catch (IOException | RuntimeException e) {
                        log.warn("{}: replication status check failed", half.replica().right(), e);
                    } finally {
                        looking.set(false);
                    }
                });
    }

    private static boolean isColo(JsonNode migration) {
        return migration.path("status").asText().equals("colo");
    }

    private void memoryArrives() {
        if (inHugePages) {
            return;
        }
        inHugePages = true;
        half.replica()
                .manifest()
                .qemu()
                .map(Manifest.Leashed::program)
                .ifPresent(qemu ->
                        HugePages.collapse(
                                qemu,
                                half.replica().manifest().spec().memoryMiB(),
                                () -> half.loss().isLost() || half.loss().isLeaving()));
    }

    void seen(boolean waits, @Nullable JsonNode reply) throws IOException {
        if (reply == null) {
            return;
        }
        if (waits) {
            if (isColo(reply)) {
                half.follow();
            } else if (reply.path("status").asText().equals("active")) {
                memoryArrives();
            }
            return;
        }
        if (half.state().isLockstep()) {
            PairQmp.chardevs(reply)
                    .forEach((id, where) -> {
                        if (id.matches("(mirror0|compare1|red[01])-\\d+")
                                && where.startsWith("disconnected")) {
                            half.loss().lost("a network connection to it was closed");
                        }
                    });
        }
    }

    private void watchMirror() {
        boolean borrowing = half.isBorrowing();
        new MirrorWatch(
                        half.state().at(),
                        settings.mirrorSilence(),
                        half.replica().leashes()::isGrantedSince,
                        borrowing)
                .run(
                        () ->
                                half.loss().isLeaving()
                                        || !half.replica().isThere()
                                        || half.isBorrowing() != borrowing,
                        this::mirrorLost);
    }

    /** What the guest wrote and the mirror does not answer fails, and pauses the guest. */
    private void mirrorLost(String reason) {
        half.loss().lost(reason);
        try {
            half.qmp()
                    .yank(instance ->
                            PairCommand.leadsToDisks(
                                    instance.path("node-name").asText(),
                                    half.state().partner().epoch()));
        } catch (RuntimeException e) {
            log.warn("{} could not be disconnected from its mirror", half.replica().right(), e);
        }
    }
}
