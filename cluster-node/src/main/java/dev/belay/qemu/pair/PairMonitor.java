package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.lockstep.HugePages;
import dev.belay.qemu.lockstep.LockstepHandshake;
import dev.belay.qemu.mirror.MirrorMonitor;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;

/**
 * Monitors this server's side of a replicated VM: whether its QEMU responds, whether that QEMU has
 * entered lockstep, and whether the connections to the peer on the other server are open. In
 * lockstep, the primary is "leading" and the secondary is "following". A primary "borrows" its
 * mirror's disks when it runs on them instead of its local disks.
 */
final class PairMonitor {
    private static final Logger log = LoggerFactory.getLogger(PairMonitor.class);
    private static final Duration PING_INTERVAL = Duration.ofMillis(250);

    /**
     * How long to wait before an unanswered ping is sent again. Hang detection uses its own, much
     * shorter timeout.
     */
    private static final Duration PING_TIMEOUT = Duration.ofSeconds(30);

    private final PairMember member;
    private final PairSettings settings;
    private final RelayMonitor relayMonitor;
    private final Consumer<ReplicaEvent> listener;
    private final AtomicBoolean statusPollPending = new AtomicBoolean();
    private final AtomicBoolean pingPending = new AtomicBoolean();
    private volatile boolean hung;

    /** Whether QEMU has reported to this process that it is in lockstep. */
    private volatile boolean lockstepObserved;

    private volatile boolean hugePagesRequested;

    PairMonitor(PairMember member, PairSettings settings, Consumer<ReplicaEvent> listener) {
        this.member = member;
        this.settings = settings;
        this.relayMonitor = new RelayMonitor(member, settings.hangTimeout());
        this.listener = listener;
    }

    boolean isLockstepObserved() {
        return lockstepObserved;
    }

    boolean isHung() {
        return hung;
    }

    void start() {
        var threadBuilder = Thread.ofVirtual().name("pair-" + member.replica().replicaId().vm());
        if (!member.state().isSecondary()) {
            threadBuilder.start(
                    () -> RollingBitmaps.rollPeriodically(member, settings.peerFlushInterval()));
        }
        switch (member.state().secondaryAddress().purpose()) {
            case LOCKSTEP -> {
                threadBuilder.start(this::monitorLockstep);
                if (!member.state().isSecondary()) {
                    threadBuilder.start(relayMonitor::run);
                }
            }
            case MIRROR -> {
                if (!member.state().isSecondary()) {
                    threadBuilder.start(this::monitorMirror);
                }
            }
            // The migration does its own monitoring.
            case MIGRATION -> {}
        }
    }

    private void monitorLockstep() {
        var nextPingAt = TimeMark.now();
        var pollsWithoutReply = 0;
        while (member.replica().isConsideredRunning()
                && Await.sleepMillis(settings.pollInterval().toMillis())
                && !member.peerLossHandler().isLeavingPair()) {
            var client = member.replica().qmp();
            if (client == null || !client.isOpen()) {
                continue;
            }
            // Count polls instead of elapsed time. A stall of the whole server also stops the
            // polls, and so is not mistaken for a hung QEMU. Polls do not count while the watchdog
            // has paused QEMU.
            pollsWithoutReply =
                    pingPending.get() && !member.replica().watchdogs().isPaused()
                            ? pollsWithoutReply + 1
                            : 0;
            if (pollsWithoutReply >= settings.hangTimeout().dividedBy(settings.pollInterval())) {
                reportHung();
            }
            if (nextPingAt.hasPassed() && pingPending.compareAndSet(false, true)) {
                nextPingAt = TimeMark.after(PING_INTERVAL);
                ping(client);
            }
            if (!member.peerLossHandler().isPeerLost()
                    && (member.state().isSecondary() || !lockstepObserved)
                    && statusPollPending.compareAndSet(false, true)) {
                pollStatus(client);
            }
        }
    }

    /**
     * Sends an out-of-band command, to which QEMU replies even while its main loop is blocked. A
     * missing reply means that the entire process is hung.
     */
    private void ping(QmpClient client) {
        client.executeOutOfBand("query-yank", QmpClient.arguments(), PING_TIMEOUT)
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        hung = false;
                    }
                    pingPending.set(false);
                });
    }

    void reportHung() {
        if (hung
                || member.isClaimingOnFaultyDisk()
                || member.peerLossHandler().isLeavingPair()
                || !member.state().isLockstep()
                || !member.replica().isRunning()) {
            return;
        }
        hung = true;
        var reason =
                "QEMU has not responded for at least " + settings.hangTimeout().toMillis() + " ms";
        log.warn("{} is hung: {}", member.replica().replicaId(), reason);
        listener.accept(new ReplicaEvent.Hung(member.replica().replicaId(), reason));
    }

    private void pollStatus(QmpClient client) {
        var awaitingLockstep = member.state().isSecondary() && !member.state().isLockstep();
        if (member.state().isLockstep() && !lockstepObserved) {
            client.execute("query-migrate", PairQmp.DEFAULT_TIMEOUT)
                    .whenComplete((reply, _) -> {
                        if (reply != null && isInLockstep(reply) && !lockstepObserved) {
                            lockstepObserved = true;
                            member.replica().watchdogs().enableTcpNoDelay();
                        }
                    });
        }
        client.execute(
                        awaitingLockstep ? "query-migrate" : "query-chardev",
                        PairQmp.DEFAULT_TIMEOUT)
                .whenCompleteAsync(
                        (reply, _) -> {
                            try {
                                onStatusReply(awaitingLockstep, reply);
                            } catch (IOException | RuntimeException e) {
                                log.warn(
                                        "{}: replication status check failed",
                                        member.replica().replicaId(),
                                        e);
                            } finally {
                                statusPollPending.set(false);
                            }
                        },
                        // Only the steps before lockstep wait for QEMU or the disk.
                        awaitingLockstep ? Thread::startVirtualThread : Runnable::run);
    }

    /** Reports a closed connection to the peer now, without waiting for the next poll. */
    void recheckConnections(QmpClient client, Duration timeout) throws IOException {
        onStatusReply(false, Await.result(client.execute("query-chardev", timeout)));
        if (member.state().stage() == PairState.Stage.LOCKSTEP_PRIMARY) {
            relayMonitor.poll();
        }
    }

    private static boolean isInLockstep(JsonNode migration) {
        return migration.path("status").asString("").equals("colo");
    }

    private void requestHugePages() {
        if (hugePagesRequested) {
            return;
        }
        hugePagesRequested = true;
        member.replica()
                .manifest()
                .qemu()
                .map(Manifest.WatchedProcess::program)
                .ifPresent(qemu ->
                        HugePages.collapseAsync(
                                qemu,
                                member.replica().spec().memoryMiB(),
                                () ->
                                        member.peerLossHandler().isPeerLost()
                                                || member.peerLossHandler().isLeavingPair()));
    }

    /**
     * Handles QEMU's reply to a status query. Until lockstep begins, the reply is the migration
     * status. After that, the reply lists QEMU's character devices, including the sockets that
     * carry guest packets to and from the peer.
     */
    private void onStatusReply(boolean awaitingLockstep, @Nullable JsonNode reply)
            throws IOException {
        if (reply == null) {
            return;
        }
        if (awaitingLockstep) {
            if (isInLockstep(reply)) {
                LockstepHandshake.finish(member.qmp());
                member.startFollowing();
            } else if (reply.path("status").asString("").equals("active")) {
                requestHugePages();
            } else {
                LockstepHandshake.acceptIfRequested(member.qmp());
            }
            return;
        }
        if (member.state().isLockstep()) {
            PairQmp.parseChardevs(reply)
                    .forEach((id, endpoint) -> {
                        if (id.matches("red[01]-\\d+") && endpoint.startsWith("disconnected")) {
                            member.peerLossHandler()
                                    .onPeerLost("a network connection to it was closed");
                        }
                    });
        }
    }

    private void monitorMirror() {
        boolean isBorrowingDisks = member.isBorrowingMirrorDisks();
        new MirrorMonitor(
                        member.state().secondaryAddress(),
                        settings.mirrorTimeout(),
                        // An incomplete copy can be dropped without quorum, and would block the
                        // writes of a guest that needs no lease (safety rule 34).
                        since ->
                                !member.state().hasCompletedSync()
                                        || member.replica().watchdogs().wasLeaseGrantedSince(since),
                        member::dependsOnMirror)
                .run(
                        () ->
                                member.peerLossHandler().isLeavingPair()
                                        || !member.replica().isConsideredRunning()
                                        || member.isBorrowingMirrorDisks() != isBorrowingDisks,
                        this::onMirrorLost);
    }

    /**
     * Reports the loss and disconnects the mirror. Pending writes then fail, which pauses the
     * guest.
     */
    void onMirrorLost(String reason) {
        member.peerLossHandler().onPeerLost(reason);
        try {
            member.qmp()
                    .yank(instance ->
                            PairQemuArguments.isPeerDiskNode(
                                    instance.path("node-name").asString(""),
                                    member.state().peer().epoch()));
        } catch (RuntimeException e) {
            log.warn(
                    "{} could not be disconnected from its mirror",
                    member.replica().replicaId(),
                    e);
        }
    }
}
