package dev.belay.decision.vm.state;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Replication;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.SyncStage;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.WireName;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The data that a VM has in every {@link VmState}. A {@link ReplicaId} identifies a replica, which
 * is the VM's process on one server. A second server may hold a lockstep secondary or a mirror (a
 * copy of only the disks).
 *
 * <p>This record and its nested records are stored in Pekko Persistence snapshots, so a new
 * component needs {@link Since}. If a stored VM lacks it, it gets the value from {@link #create}.
 *
 * @param epoch the sequence number of the latest replica
 * @param jobs the long-running jobs that are reading the VM's disks
 * @param sharedDisks what the servers last found out about the shared storage
 * @param nicsReconnectedAt replicas up to this epoch may have started with other bridges or VLANs
 * @param bootingSince when a guest began to boot that has yet to pass its health check
 * @param passedCheck the health check that the guest has passed since it booted
 */
@RecordBuilder
public record Vm(
        @WireName("wish") Intent intent,
        Epoch epoch,
        @WireName("tries") FailureHistory failureHistory,
        @WireName("copies") DiskState diskState,
        @WireName("second") PeerState peerState,
        @WireName("trouble") Optional<Problem> problem,
        @Since(4) List<DiskJob> jobs,
        @Since(4) SharedDiskStatus sharedDisks,
        @Since(4) Optional<PendingChange> pendingChange,
        @Since(4) Epoch nicsReconnectedAt,
        @Since(5) CopyHealth copyHealth,
        @Since(5) Optional<Instant> bootingSince,
        @Since(5) Optional<HealthCheck> passedCheck,
        @Since(5) Optional<Replication> replication,
        @Since(5) Hotplug hotplug)
        implements VmBuilder.With {
    static final int MAX_FAILOVER_REPORTS = 20;

    public Vm {
        jobs = List.copyOf(jobs);
    }

    public Vm(
            Intent intent,
            Epoch epoch,
            FailureHistory failureHistory,
            DiskState diskState,
            PeerState peerState,
            Optional<Problem> problem) {
        this(
                intent,
                epoch,
                failureHistory,
                diskState,
                peerState,
                problem,
                List.of(),
                SharedDiskStatus.SAFE,
                Optional.empty(),
                Epoch.NONE,
                CopyHealth.UNKNOWN,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Hotplug.NONE);
    }

    /**
     * What the user has requested for the VM.
     *
     * @param migrationTarget the server to migrate to; cleared when the VM arrives there or stops
     * @param resizingDisks whether the running replica may still have to enlarge its disks to the
     *     sizes in {@code spec}
     * @param rebooting whether a start follows as soon as the requested stop has begun
     */
    @RecordBuilder
    public record Intent(
            VmSpec spec,
            DesiredState desired,
            boolean deleting,
            @Since(2) @WireName("place") Optional<ServerName> migrationTarget,
            @Since(3) @WireName("growing") boolean resizingDisks,
            @Since(3) Optional<Revert> revert,
            @Since(5) boolean rebooting)
            implements VmIntentBuilder.With {
        public Intent(
                VmSpec spec,
                DesiredState desired,
                boolean deleting,
                Optional<ServerName> migrationTarget) {
            this(spec, desired, deleting, migrationTarget, false, Optional.empty(), false);
        }
    }

    /**
     * A request to roll the VM's disks back to an earlier state. It takes effect once the VM has
     * stopped.
     *
     * @param spec the spec whose images are used to recreate the mirrored disks
     */
    public record Revert(VmSpec spec, @WireName("start") boolean startAfterRevert) {}

    /**
     * The VM's failures and failovers.
     *
     * @param failures the number of failures since the last stable run
     * @param failover the failover in progress
     * @param reports the most recent completed failovers, newest last
     */
    @RecordBuilder
    public record FailureHistory(
            int failures, int failoverCount, Optional<Failover> failover, List<Failover> reports)
            implements VmFailureHistoryBuilder.With {
        public FailureHistory {
            reports = List.copyOf(reports);
        }
    }

    /**
     * The location and history of the VM's disks.
     *
     * @param upToDateServers the servers with up-to-date copies of the mirrored disks, or the
     *     server with the local disk. Empty if the VM has no such disks or has never run. While the
     *     VM starts, this set stays unchanged until the guest may have written to the disks
     * @param diskHistory records whether the guest has ever run. If it has, the disks must exist on
     *     each up-to-date server
     */
    @RecordBuilder
    public record DiskState(
            @WireName("legs") Set<ServerName> upToDateServers,
            @WireName("past") DiskHistory diskHistory)
            implements VmDiskStateBuilder.With {
        public DiskState {
            upToDateServers = sortedByName(upToDateServers);
        }

        /** Sorts the servers, so that the same events always produce the same output. */
        private static Set<ServerName> sortedByName(Set<ServerName> servers) {
            var sorted = new TreeSet<>(Comparator.comparing(ServerName::value));
            sorted.addAll(servers);
            return Collections.unmodifiableSet(new LinkedHashSet<>(sorted));
        }
    }

    /**
     * The VM's additional replicas on other servers.
     *
     * @param mirror the replica that keeps a copy of the mirrored disks if the VM does not use
     *     lockstep. It receives every write before the write is acknowledged to the guest
     * @param terminatingReplicas replicas that were dropped from a pair but may still be running.
     *     Their requests to continue alone are ignored, and they are never promoted
     */
    @RecordBuilder
    public record PeerState(
            @WireName("pursuit") PairingAttempts pairingAttempts,
            Optional<ReplicaId> mirror,
            @WireName("ending") List<ReplicaId> terminatingReplicas)
            implements VmPeerStateBuilder.With {
        public PeerState {
            terminatingReplicas = List.copyOf(terminatingReplicas);
        }
    }

    /**
     * The VM's current problem or the cause of its last failure, kept until the VM recovers.
     *
     * @param verdict present if the problem is a failed health check
     */
    public record Problem(
            Instant since,
            @WireName("what") String description,
            @Since(5) Optional<HealthVerdict> verdict) {
        public Problem(Instant since, String description) {
            this(since, description, Optional.empty());
        }
    }

    /**
     * The results of the recent attempts to pair the VM with a secondary or mirror on another
     * server.
     *
     * @param failures the number of consecutive failed pairings. A lockstep pair must be stable for
     *     a while before the count is reset
     * @param refusals why each server refused at the last attempt
     */
    public record PairingAttempts(int failures, List<PlacementRefusal> refusals) {
        public static final PairingAttempts NONE = new PairingAttempts(0, List.of());

        /** The number of failures after which a VM with a mirror stops trying to migrate. */
        public static final int MAX_MIGRATIONS = 5;

        public PairingAttempts {
            refusals = List.copyOf(refusals);
        }

        /** Returns the refusal of a memory copy that could not keep up with the guest. */
        public Optional<PlacementRefusal> declinedCopy() {
            return refusals.stream()
                    .filter(refusal -> refusal.kind() == RefusalReason.Kind.BUSY_GUEST)
                    .findFirst();
        }
    }

    /**
     * Returns a new VM.
     *
     * @param lastEpoch the latest epoch of an earlier VM with the same name
     */
    public static Vm create(VmSpec spec, DesiredState desired, Epoch lastEpoch) {
        return create(spec, desired, lastEpoch, List.of());
    }

    /**
     * Returns a new VM whose name was used before.
     *
     * @param orphanedDisks the disks that earlier VMs with this name left behind
     */
    static Vm create(
            VmSpec spec, DesiredState desired, Epoch lastEpoch, List<OrphanedDisks> orphanedDisks) {
        return new Vm(
                new Intent(spec, desired, false, Optional.empty()),
                lastEpoch,
                new FailureHistory(0, 0, Optional.empty(), List.of()),
                new DiskState(
                        Set.of(),
                        new DiskHistory(lastEpoch, false)
                                .withNewAndOrphanedDisks(List.of(), orphanedDisks)),
                new PeerState(PairingAttempts.NONE, Optional.empty(), List.of()),
                Optional.empty());
    }

    // --- Shortcuts to nested components ---

    public VmSpec spec() {
        return intent.spec();
    }

    /** Returns the specification with any pending change. Further changes start from it. */
    public VmSpec requestedSpec() {
        return pendingChange.map(PendingChange::spec).orElseGet(this::spec);
    }

    /** Returns the current specification and any pending one. */
    public Stream<VmSpec> specs() {
        return Stream.concat(Stream.of(spec()), pendingChange.stream().map(PendingChange::spec));
    }

    Vm withPendingSpec(Optional<VmSpec> pendingSpec) {
        boolean isDue = pendingChange.filter(PendingChange::isDue).isPresent();
        boolean isHeld = pendingChange.filter(PendingChange::isHeld).isPresent();
        return withPendingChange(pendingSpec.map(next -> new PendingChange(next, isDue, isHeld)))
                .withHotplug(pendingSpec.isPresent() ? hotplug : hotplug.withoutPendingChange());
    }

    Vm withPendingChangeDue(boolean isDue) {
        return withPendingChange(
                pendingChange.map(pending -> new PendingChange(pending.spec(), isDue, false)));
    }

    Vm withPendingChangeHeld() {
        return withPendingChange(
                pendingChange.map(pending -> new PendingChange(pending.spec(), false, true)));
    }

    Vm withReconnectedNics(List<NicSpec> nics) {
        return withSpec(spec().withNics(nics)).withNicsReconnectedAt(epoch);
    }

    public DesiredState desired() {
        return intent.desired();
    }

    public boolean deleting() {
        return intent.deleting();
    }

    public Optional<ServerName> migrationTarget() {
        return intent.migrationTarget();
    }

    public int consecutiveFailures() {
        return failureHistory.failures();
    }

    public int failoverCount() {
        return failureHistory.failoverCount();
    }

    public Optional<Failover> failover() {
        return failureHistory.failover();
    }

    public List<Failover> failoverReports() {
        return failureHistory.reports();
    }

    public Set<ServerName> upToDateServers() {
        return diskState.upToDateServers();
    }

    public DiskHistory diskHistory() {
        return diskState.diskHistory();
    }

    /** Returns what a server needs to know in order to find and judge its copy of the disks. */
    public DiskHistory diskHistoryFor(ServerName server) {
        return diskHistory().forServer(copyHealth.expectedOn(server));
    }

    public PairingAttempts pairingAttempts() {
        return peerState.pairingAttempts();
    }

    public Optional<ReplicaId> mirror() {
        return peerState.mirror();
    }

    public List<ReplicaId> terminatingReplicas() {
        return peerState.terminatingReplicas();
    }

    // --- Desired state ---

    public boolean shouldRun() {
        return desired() == DesiredState.RUNNING && !deleting();
    }

    /** Returns whether a reboot was requested, and the guest's shutdown has yet to begin. */
    public boolean isRebootPending() {
        return intent.rebooting();
    }

    /** Like {@link #shouldRun}, but also true during a stop that a start follows. */
    public boolean isMeantToRun() {
        return shouldRun()
                || isRebootPending()
                || intent.revert().filter(Revert::startAfterRevert).isPresent();
    }

    /** Returns whether another site owns the VM. */
    public boolean isStandby() {
        return replication.filter(known -> !known.role().isOwner()).isPresent();
    }

    public boolean shouldMigrateFrom(ServerName server) {
        return migrationTarget().filter(target -> !target.equals(server)).isPresent();
    }

    /**
     * Returns whether the disks are being enlarged. The VM drops its second disk copy for the
     * resize, and gets a new copy only afterward (safety rule 30).
     */
    public boolean isResizingDisks() {
        return intent.resizingDisks();
    }

    /** Returns whether the guest's disks or devices may differ from the specification's. */
    public boolean isChangingHardware() {
        return isResizingDisks() || hotplug.isInProgress();
    }

    Vm withHardwareAsSpecified() {
        return withResizingDisks(false).withHotplug(hotplug.afterRestart());
    }

    Vm withResizingDisks(boolean resizingDisks) {
        return withIntent(intent.withResizingDisks(resizingDisks));
    }

    public Vm withoutMigrationTarget() {
        return withMigrationTarget(Optional.empty());
    }

    Vm withMigrationTarget(Optional<ServerName> migrationTarget) {
        return withIntent(intent.withMigrationTarget(migrationTarget));
    }

    public boolean needsLockstep() {
        return shouldRun() && spec().level() == ProtectionLevel.SYSTEM;
    }

    /** Returns whether another server should keep a synchronous copy of the VM's disks. */
    public boolean needsMirror() {
        return shouldRun()
                && spec().level() != ProtectionLevel.SYSTEM
                && spec().isMirrored()
                && !spec().isPinnedByLocalDisk();
    }

    /** Returns the kind of peer that the VM needs: a mirror or a lockstep secondary. */
    public PairPurpose pairPurpose() {
        return needsMirror() ? PairPurpose.MIRROR : PairPurpose.LOCKSTEP;
    }

    public SyncStage firstSyncStage() {
        return SyncStage.firstFor(pairPurpose());
    }

    public boolean needsSecondServer() {
        return mirror().isEmpty() && (needsLockstep() || needsMirror());
    }

    Vm withSpecAndDisks(VmSpec newSpec, Set<ServerName> upToDateServers, DiskHistory diskHistory) {
        return withSpec(newSpec).withDiskState(new DiskState(upToDateServers, diskHistory));
    }

    private Vm withSpec(VmSpec newSpec) {
        return withIntent(intent.withSpec(newSpec));
    }

    /** Clears the boot device that was chosen for a single start. */
    Vm withoutBootOnce() {
        return spec().bootOnce().isEmpty() ? this : withSpec(spec().withBootOnce(Optional.empty()));
    }

    public Vm withLevel(ProtectionLevel level) {
        return assumingLevel(level)
                .withPendingSpec(pendingChange.map(pending -> pending.spec().withLevel(level)))
                .withPeerState(peerState.withPairingAttempts(PairingAttempts.NONE));
    }

    /**
     * Returns this VM as if it had the given level. Unlike {@link #withLevel}, this keeps the
     * pairing attempts.
     */
    public Vm assumingLevel(ProtectionLevel level) {
        return withSpec(spec().withLevel(level));
    }

    public Vm withDesiredState(DesiredState desired, boolean deleting) {
        return withIntent(
                new Intent(
                        spec(),
                        desired,
                        deleting,
                        Optional.empty(),
                        isResizingDisks(),
                        Optional.empty(),
                        false));
    }

    // --- Epoch, failures and failovers ---

    public Vm withGrantedEpoch(Epoch grantedEpoch) {
        return withEpoch(grantedEpoch);
    }

    public Vm withConsecutiveFailures(int consecutiveFailures) {
        return withFailureHistory(failureHistory.withFailures(consecutiveFailures));
    }

    public Vm withFailover(Failover failover) {
        return withFailureHistory(
                new FailureHistory(
                        consecutiveFailures(),
                        Math.max(failoverCount(), failover.number()),
                        Optional.of(failover),
                        failoverReports()));
    }

    Vm withCompletedFailover(Failover report) {
        var allReports = new ArrayList<>(failoverReports());
        allReports.add(report);
        var recentReports =
                allReports.subList(
                        Math.max(0, allReports.size() - MAX_FAILOVER_REPORTS), allReports.size());
        return withFailureHistory(
                new FailureHistory(
                        consecutiveFailures(), failoverCount(), Optional.empty(), recentReports));
    }

    // --- Disks ---

    public Vm withGuestRunRecorded() {
        return withDiskState(diskState.withDiskHistory(diskHistory().markedAsHavingRun()));
    }

    /** Records that only the given servers and the VM's mirror have up-to-date disks. */
    public Vm withUpToDateDisksOn(ServerName... servers) {
        var upToDateServers = new TreeSet<>(Comparator.comparing(ServerName::value));
        upToDateServers.addAll(List.of(servers));
        mirror().map(ReplicaId::server).ifPresent(upToDateServers::add);
        return spec().hasLocalOrMirroredDisks() ? withUpToDateServers(upToDateServers) : this;
    }

    private Vm withUpToDateServers(Set<ServerName> upToDateServers) {
        return withDiskState(diskState.withUpToDateServers(upToDateServers));
    }

    public boolean hasUpToDateDisksOnlyOn(ServerName server) {
        return upToDateServers().equals(Set.of(server));
    }

    public Vm withMirror(ReplicaId mirror) {
        return withPeerState(peerState.withMirror(Optional.of(mirror)));
    }

    /**
     * Returns the mirror if the guest is running on the mirror's disks. The guest switches to those
     * disks after its local disks miss a write, because only the mirror is then up to date.
     */
    public Optional<ReplicaId> diskLender() {
        return mirror().filter(mirror -> hasUpToDateDisksOnlyOn(mirror.server()));
    }

    Vm withDisksBorrowedFrom(ReplicaId mirror) {
        return withUpToDateServers(Set.of(mirror.server())).withMirror(mirror);
    }

    /**
     * Records that the guest may have written to the disks on {@code server}. Changes nothing if
     * the guest was running on its mirror's disks.
     */
    Vm withPossibleWritesOn(ServerName server) {
        return diskLender().isPresent() ? this : withUpToDateDisksOn(server);
    }

    /**
     * Removes the mirror. Its disk copy remains marked up to date, but receives no further writes.
     */
    public Vm withoutMirror() {
        return withPeerState(peerState.withMirror(Optional.empty()));
    }

    // --- Second server ---

    public Vm withTerminatingReplica(ReplicaId replicaId) {
        return terminatingReplicas().contains(replicaId)
                ? this
                : withTerminatingReplicas(
                        Stream.concat(terminatingReplicas().stream(), Stream.of(replicaId))
                                .toList());
    }

    Vm withoutTerminatingReplica(ReplicaId replicaId) {
        return withTerminatingReplicas(
                terminatingReplicas().stream()
                        .filter(replica -> !replica.equals(replicaId))
                        .toList());
    }

    private Vm withTerminatingReplicas(List<ReplicaId> replicas) {
        return withPeerState(peerState.withTerminatingReplicas(replicas));
    }

    public Vm withPairingAttempts(int consecutiveFailures, List<PlacementRefusal> refusals) {
        return withPeerState(
                peerState.withPairingAttempts(new PairingAttempts(consecutiveFailures, refusals)));
    }
}
