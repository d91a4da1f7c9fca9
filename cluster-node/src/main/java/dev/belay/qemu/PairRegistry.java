package dev.belay.qemu;

import dev.belay.decision.status.Concern;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskStallDetector;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.migration.MigrationTarget;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairState;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the replicas (VM processes) on this server that are paired with a replica on another
 * server for lockstep, mirroring or migration. Calls for the same VM must not overlap, unless a
 * method is marked as thread-safe.
 */
final class PairRegistry {
    private static final Logger log = LoggerFactory.getLogger(PairRegistry.class);

    /**
     * Must be much shorter than a lease. While {@link #keepAliveForRestart} blocks, lease renewals
     * cannot extend the watchdog deadlines.
     */
    private static final Duration KEEP_ALIVE_TIMEOUT = Duration.ofSeconds(1);

    private final QemuSettings settings;
    private final PacketFilter packetFilter;
    private final DiskCopyFiles diskCopies;
    private final Consumer<ReplicaEvent> listener;
    private final VmWorkQueue workQueue;
    private final Map<ReplicaId, PairMember> members = new ConcurrentHashMap<>();

    /**
     * Detects a stalled local disk. A replica may need that disk to store the guest's data or to
     * have its lease extended.
     */
    private final DiskStallDetector stallDetector;

    /**
     * Uses a shorter timeout than {@link #stallDetector}. A guest with mirrored disks need not wait
     * for the local disk, because it can switch to the other server's copy.
     */
    private final DiskStallDetector mirroredStallDetector;

    PairRegistry(
            QemuSettings settings,
            PacketFilter packetFilter,
            DiskCopyFiles diskCopies,
            Consumer<ReplicaEvent> listener,
            VmWorkQueue workQueue) {
        this.workQueue = workQueue;
        this.settings = settings;
        this.packetFilter = packetFilter;
        this.diskCopies = diskCopies;
        this.listener = listener;
        this.stallDetector =
                new DiskStallDetector(
                        diskCopies.paths().root(),
                        DiskStallDetector.DEFAULT_THRESHOLD,
                        () -> members.values().stream().anyMatch(PairMember::isDiskInWritePath),
                        stalled ->
                                members.values().forEach(member -> member.setDiskStalled(stalled)));
        var mirroredThreshold =
                DiskStallDetector.Threshold.within(settings.pairs().mirrorTimeout());
        this.mirroredStallDetector =
                new DiskStallDetector(
                        diskCopies.paths().root(),
                        mirroredThreshold,
                        () -> members.values().stream().anyMatch(PairMember::canLeaveStalledDisk),
                        stalled ->
                                onMirroredDiskStallChanged(stalled, mirroredThreshold.duration()));
    }

    /**
     * Restores the replica's pair membership, if any, from the replica's directory after a node
     * restart. A secondary's network output is blocked from then on.
     */
    Optional<PairMember> reattach(Replica replica) throws IOException {
        var state = PairState.read(replica.files());
        return state.map(savedState -> register(replica, savedState));
    }

    PairMember register(Replica replica, PairState state) {
        var member =
                new PairMember(
                        settings,
                        replica,
                        diskCopies,
                        state.secondaryAddress().purpose() == PairPurpose.LOCKSTEP
                                ? stallDetector::isFailing
                                : mirroredStallDetector::isFailing,
                        packetFilter,
                        listener,
                        (vm, step) -> workQueue.runVoidExclusively(vm, step::run),
                        state);
        members.put(replica.replicaId(), member);
        member.start();
        stallDetector.start();
        mirroredStallDetector.start();
        return member;
    }

    /** Stores a paired replica's next role, and returns the member that now monitors it. */
    PairMember replace(PairMember member, PairState state) throws IOException {
        var replica = member.replica();
        member.handOver(() -> {
            state.write(replica.files());
            register(replica, state);
        });
        var successor = find(replica.replicaId()).orElseThrow();
        if (!state.isSecondary()
                && !member.state().isSecondary()
                && member.state().peer().equals(state.peer())) {
            successor.peerLossHandler().inheritLoss(member.peerLossHandler());
        }
        return successor;
    }

    void beginLeavingLockstep(PairMember member) throws IOException {
        member.beginLeavingLockstep();
        mirroredStallDetector.start();
    }

    PairMember require(ReplicaId replicaId) {
        return find(replicaId)
                .orElseThrow(
                        () -> new HypervisorException(replicaId + " has left its pair.", false));
    }

    private void onMirroredDiskStallChanged(boolean stalled, Duration threshold) {
        if (stalled) {
            members.values().forEach(member -> member.onLocalDiskUnresponsive(threshold));
        }
    }

    /**
     * Throws if the VM needs a disk that is known to hang. The cluster learns of that from a
     * sensor, which takes a few seconds longer than a guest takes to leave the disk.
     */
    void requireResponsiveDisk(VmSpec spec) {
        if (!spec.mirroredDiskIndexes().isEmpty() && mirroredStallDetector.isStalled()) {
            throw new HypervisorException(
                    "Its disk %s is not responding.".formatted(diskCopies.paths().root()), true);
        }
    }

    void startMirroredStallDetector() {
        mirroredStallDetector.start();
    }

    Optional<PairMember> find(ReplicaId replicaId) {
        return Optional.ofNullable(members.get(replicaId));
    }

    /** Returns the address on which the prepared secondary waits for its primary. */
    PairAddress secondaryAddress(ReplicaId secondary) {
        var member = members.get(secondary);
        if (member == null || !member.state().isSecondary()) {
            throw new HypervisorException(
                    secondary + " is already running on this server, but not as a secondary.",
                    false);
        }
        return member.state().secondaryAddress();
    }

    /**
     * Handles the primary's report that the sync has finished. The returned stage completes once
     * the secondary confirms that it is in sync. Thread-safe.
     */
    CompletionStage<Void> confirmSync(ReplicaId secondary, ReplicaId primary) {
        var member = members.get(secondary);
        if (member == null || !member.state().peer().equals(primary)) {
            return CompletableFuture.failedFuture(
                    new HypervisorException(
                            secondary + " is not the secondary of " + primary + " on this server.",
                            false));
        }
        switch (member.state().secondaryAddress().purpose()) {
            case LOCKSTEP -> {
                // A lockstep secondary detects by itself that it is in sync.
            }
            case MIRROR -> member.onSyncCompleted();
            case MIGRATION ->
                    Thread.ofVirtual()
                            .name("arrive-" + secondary.vm())
                            .start(() -> {
                                var target =
                                        new MigrationTarget(
                                                settings, member.replica(), member.qmp());
                                if (target.hasReceivedGuest()) {
                                    member.onSyncCompleted();
                                }
                            });
        }
        return member.whenInSync();
    }

    /** Switches the primary's guest to the disks of its mirror. This method blocks. */
    void borrowDisks(ReplicaId primary, ReplicaId mirror) throws IOException {
        var member = members.get(primary);
        if (member == null || !member.state().peer().equals(mirror)) {
            throw new HypervisorException(
                    primary + " is not mirrored to " + mirror + " and cannot switch to its disks.",
                    false);
        }
        member.borrowDisks();
    }

    /** Returns whether a fully synced guest is waiting for writes or checkpoints. Thread-safe. */
    boolean isAnyPairOverBudget() {
        return members.values().stream()
                .anyMatch(member -> member.state().hasCompletedSync() && member.isOverBudget());
    }

    /** Returns the lockstep statistics of each primary on this server. Thread-safe. */
    List<LockstepStatistics> statistics() {
        return members.values().stream().flatMap(member -> member.statistics().stream()).toList();
    }

    /**
     * Handles the loss of heartbeats from the peer's node process, and returns whether the peer
     * counts as lost. Always returns false for a mirror, whose storage daemon keeps working without
     * the node process. Thread-safe.
     */
    boolean onPeerSilent(ReplicaId replicaId) {
        var member = members.get(replicaId);
        if (member != null && member.state().isLockstep()) {
            member.peerLossHandler().onPeerUnresponsive();
        }
        return member == null
                || !(member.state().secondaryAddress().isMirror()
                        || member.state().stage() == PairState.Stage.MIRRORING);
    }

    /** Returns whether the replica runs in lockstep or is syncing for lockstep. Thread-safe. */
    boolean isLockstepMember(ReplicaId replicaId) {
        var member = members.get(replicaId);
        return member != null
                && member.state().secondaryAddress().purpose() == PairPurpose.LOCKSTEP;
    }

    /**
     * Extends the watchdog deadlines of all paired replicas in parallel, so that the watchdogs do
     * not pause the VMs during a node restart. A replica that hangs or fails is logged and skipped.
     * This method blocks for at most one second.
     */
    void keepAliveForRestart(Incarnation incarnation, Duration extension) {
        var threads =
                members.values().stream()
                        .filter(member ->
                                member.replica().replicaId().incarnation().equals(incarnation))
                        .map(member ->
                                Threads.daemon("keep-" + member.replica().replicaId().vm())
                                        .start(() -> keepAliveForRestart(member, extension)))
                        .toList();
        var deadline = TimeMark.after(KEEP_ALIVE_TIMEOUT);
        for (var thread : threads) {
            try {
                if (!thread.join(deadline.remaining())) {
                    log.warn(
                            "{} timed out; continuing without waiting for its VM",
                            thread.getName());
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }

    private static void keepAliveForRestart(PairMember member, Duration extension) {
        try {
            member.vouching().keepAliveForRestart(extension);
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot be kept running during the node restart",
                    member.replica().replicaId(),
                    e);
        }
    }

    /** This method is thread-safe. */
    void onReplicaExited(ReplicaId replicaId) {
        var member = members.remove(replicaId);
        if (member != null) {
            member.beginLeavingPair();
            Thread.startVirtualThread(member.relay()::kill);
        }
    }

    void close() {
        members.values().forEach(PairMember::beginLeavingPair);
        members.clear();
    }

    void dissolve(PairMember member) throws IOException {
        member.becomeStandalone();
        members.remove(member.replica().replicaId(), member);
    }

    /** Thread-safe. */
    List<Concern> stallConcerns() {
        return members.values().stream().flatMap(member -> member.stallConcern().stream()).toList();
    }
}
