package dev.belay.qemu.pair;

import dev.belay.model.PairPurpose;
import dev.belay.os.Await;
import dev.belay.qemu.mirror.CopyPair;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.PairListener;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;

/**
 * Handles QEMU's events for a {@link PairMember}, and decides whether an I/O error was caused by
 * the peer or by a local disk.
 *
 * <p>If a primary's local disk fails, its guest can continue by borrowing the mirror's disks.
 */
public final class PairEventHandler implements PairListener {
    private static final Logger log = LoggerFactory.getLogger(PairEventHandler.class);

    private final PairMember member;
    private final PeerLossHandler peerLossHandler;

    /**
     * QEMU throttles error events: for each block node, it reports only the last error within this
     * interval. A later read error can therefore hide a write error.
     */
    private static final Duration ERROR_THROTTLE_INTERVAL = Duration.ofSeconds(1);

    private static final Duration MIN_RETRY_INTERVAL = Duration.ofSeconds(10);

    /** Until this time, QEMU may suppress error events for the peer's disk. */
    private volatile long throttledUntilNanos = System.nanoTime();

    private volatile long earliestRetryNanos = System.nanoTime();
    private volatile boolean replicationStarting;
    private volatile boolean localDiskFailed;

    PairEventHandler(PairMember member, PeerLossHandler peerLossHandler) {
        this.member = member;
        this.peerLossHandler = peerLossHandler;
        this.replicationStarting = Files.notExists(member.replica().files().copyingMarker());
    }

    /**
     * Records that the primary's guest is about to write to both disk copies. A rollback then makes
     * writes fail, which the next node process must not blame on the local disk either.
     */
    public void onReplicationStarting() {
        try {
            Files.deleteIfExists(member.replica().files().copyingMarker());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        replicationStarting = true;
    }

    /**
     * Called when the member leaves its pair. Clears any recorded local disk error, unless the pair
     * is in lockstep.
     */
    void onLeave() {
        localDiskFailed &= member.state().isLockstep();
    }

    @Override
    public void onEvent(String name, JsonNode data) {
        switch (name) {
            case "COLO_EXIT" -> {
                if (data.path("reason").asString("").equals("error")
                        && !member.state().secondaryAddress().isMirror()) {
                    peerLossHandler.onPeerLost(
                            "the checkpoint stream was interrupted by a failure of QEMU, the relay or the network");
                }
            }
            case "SHUTDOWN" -> {
                if (!data.path("guest").asBoolean(false)) {
                    peerLossHandler.onQemuExiting();
                }
            }
            case "QUORUM_REPORT_BAD" -> onQuorumChildError(data);
            case "STOP", "RESUME" -> {
                if (member.state().stage() == PairState.Stage.LOCKSTEP_PRIMARY) {
                    member.checkpoints().onQmpEvent(name, System.nanoTime());
                }
            }
            default -> {
                // The replica handles all other events.
            }
        }
    }

    /**
     * Handles an error of one disk copy, as reported by QEMU's quorum driver. The local copy's
     * block node has the prefix {@code own}.
     */
    private void onQuorumChildError(JsonNode data) {
        var state = member.state();
        var blockNode = data.path("node-name").asString("");
        var isRead = data.path("type").asString("").equals("read");
        if (blockNode.startsWith("own")) {
            if (isRead) {
                log.warn(
                        "{}: disk read error ({} sectors starting at {})",
                        member.replica().replicaId(),
                        data.path("sectors-count"),
                        data.path("sector-num"));
                member.repair()
                        .onLocalReadError(
                                PairQemuArguments.diskIndexOfLocalNode(blockNode),
                                data.path("sector-num").asLong(0) * CopyPair.SECTOR_BYTES,
                                data.path("sectors-count").asLong(0) * CopyPair.SECTOR_BYTES);
            }
            // In lockstep, a failed read cannot fall back to the peer's copy.
            localDiskFailed |=
                    !isRead || state.secondaryAddress().purpose() == PairPurpose.LOCKSTEP;
        } else if (blockNode.endsWith("." + state.peer().epoch())) {
            throttledUntilNanos = System.nanoTime() + ERROR_THROTTLE_INTERVAL.toNanos();
            if (isRead) {
                return;
            }
            var reason = data.path("error").asString("no reason given");
            peerLossHandler.onPeerDiskFailed("a write to its disk failed (" + reason + ")");
        }
    }

    /**
     * Handles an I/O error that paused the guest before this node process connected to QEMU. If the
     * VM has a mirror, this method resumes the guest to make the failing disk report the error
     * again. If a sync or conversion was in progress, its cleanup resumes the guest instead.
     */
    @Override
    public boolean tryHandleMissedIoError() {
        var stage = member.state().stage();
        if (member.state().isConverting()) {
            return true;
        }
        if (stage == PairState.Stage.MIRRORED || isBorrowingMirrorDisks()) {
            Thread.ofVirtual()
                    .name("try-" + member.replica().replicaId().vm())
                    .start(() ->
                            member.qmp()
                                    .tryRun(
                                            "cont",
                                            QmpClient.arguments(),
                                            PairQmp.DEFAULT_TIMEOUT));
            return true;
        }
        return stage == PairState.Stage.SYNCING || tryHandleIoError();
    }

    /**
     * Handles an I/O error on either disk copy. A preceding QUORUM_REPORT_BAD event has usually
     * identified the copy, but QEMU may have throttled that event.
     */
    @Override
    public boolean tryHandleIoError() {
        var state = member.state();
        if (state.isSecondary()) {
            return false;
        }
        if (isBorrowingMirrorDisks()) {
            peerLossHandler.onPeerLost("a write to its disks failed");
            return true;
        }
        if (member.isConverting() && !peerLossHandler.isLeavingPair()) {
            // The error recurs when the guest resumes with a plain mirror.
            member.onGuestWriteFailedInConversion();
            return true;
        }
        boolean writesToBothCopies = replicationStarting || state.hasCompletedSync();
        if (!peerLossHandler.isLeavingPair()
                && !(writesToBothCopies
                        && state.secondaryAddress().purpose() == PairPurpose.LOCKSTEP)) {
            return peerLossHandler.tryHandleIoErrorByUnpairing() || tryRetryAfterThrottle();
        }
        if (localDiskFailed || !writesToBothCopies) {
            return false;
        }
        peerLossHandler.onPeerLost("a write did not reach both disk copies");
        return true;
    }

    /**
     * If QEMU may have suppressed a write error of the peer's disk, schedules the guest to resume
     * when the throttle interval ends, and returns true. {@link #MIN_RETRY_INTERVAL} keeps a local
     * disk error from causing endless retries.
     */
    private boolean tryRetryAfterThrottle() {
        long now = System.nanoTime();
        long remainingNanos = throttledUntilNanos - now;
        if (member.state().stage() != PairState.Stage.MIRRORED
                || remainingNanos <= 0
                || now - earliestRetryNanos < 0) {
            return false;
        }
        earliestRetryNanos = now + MIN_RETRY_INTERVAL.toNanos();
        Thread.ofVirtual()
                .name("try-" + member.replica().replicaId().vm())
                .start(() -> {
                    if (Await.sleepMillis(Duration.ofNanos(remainingNanos).toMillis() + 1)
                            && canResumeGuest()) {
                        member.qmp().tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                    }
                });
        return true;
    }

    /** This copy is about to leave the pair. Its resync then finds and rewrites the sector. */
    @Override
    public void onLockstepReadError(String disk) {
        member.replica().changes().markSuspect("a read of disk '%s' failed".formatted(disk));
    }

    @Override
    public boolean hasLocalWriteCertainlyFailed() {
        return localDiskFailed
                && member.replica()
                        .ringPeerEpoch()
                        .equals(Optional.of(member.state().peer().epoch()));
    }

    @Override
    public boolean isInLockstep() {
        return member.state().isLockstep();
    }

    @Override
    public boolean isPrimary() {
        return !member.state().isSecondary();
    }

    @Override
    public boolean isBorrowingMirrorDisks() {
        return member.isBorrowingMirrorDisks();
    }

    @Override
    public boolean canResumeGuest() {
        return member.state().stage() == PairState.Stage.MIRRORED
                && !member.state().isConverting()
                && peerLossHandler.isPaired();
    }

    @Override
    public void awaitClosed() {
        member.takeover().close();
    }
}
