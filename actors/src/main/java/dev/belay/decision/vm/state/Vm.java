package dev.belay.decision.vm.state;

import dev.belay.model.WireName;
import dev.belay.decision.SyncStage;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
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
 * What holds of a VM in every state.
 *
 * <p>It is stored with each snapshot. New components of this record and of its parts stand last,
 * and {@link #create} says what they are for a VM from before they existed.
 *
 * @param epoch the newest that was given; the next right is one more
 * @param problem what went wrong with it last, until it is well again
 * @param jobs the long jobs that are reading its disks
 */
@RecordBuilder
public record Vm(
        @WireName("wish") Intent intent,
        Epoch epoch,
        @WireName("tries") FailureHistory failureHistory,
        @WireName("copies") DiskState diskState,
        @WireName("second") PeerState peerState,
        @WireName("trouble") Optional<Problem> problem,
        List<DiskJob> jobs)
        implements VmBuilder.With {
    private static final int MAX_FAILOVER_REPORTS = 20;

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
        this(intent, epoch, failureHistory, diskState, peerState, problem, List.of());
    }

    /**
     * What its user wants.
     *
     * @param migrationTarget the server on which it is to go on, until it is there or ends
     * @param growing whether its running instance may have smaller disks than {@code spec} says
     */
    @RecordBuilder
    public record Intent(
            VmSpec spec,
            DesiredState desired,
            boolean deleting,
            @WireName("place") Optional<ServerName> migrationTarget,
            boolean growing,
            Optional<Revert> revert)
            implements VmIntentBuilder.With {
        public Intent(VmSpec spec, DesiredState desired, boolean deleting, Optional<ServerName> migrationTarget) {
            this(spec, desired, deleting, migrationTarget, false, Optional.empty());
        }
    }

    /**
     * A revert that takes effect once the VM has stopped.
     *
     * @param spec its mirrored disks name the images to start from
     * @param start whether the VM starts afterward
     */
    public record Revert(VmSpec spec, boolean start) {}

    /**
     * How it went so far.
     *
     * @param failures in a row, without a settled run between them
     * @param failover the one that goes on now
     * @param reports finished failovers, newest last, the last twenty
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
     * Where its disks are.
     *
     * @param upToDateServers servers whose copies of the mirrored disks have the newest bytes, or the one with
     *     its local disk; empty: it has neither, or its guest never ran. A start changes them only
     *     once the guest may have run
     * @param diskHistory once its guest has run, each of {@code upToDateServers} must be there
     */
    @RecordBuilder
    public record DiskState(@WireName("legs") Set<ServerName> upToDateServers, @WireName("past") DiskHistory diskHistory) implements VmDiskStateBuilder.With {
        public DiskState {
            upToDateServers = sortedByName(upToDateServers);
        }

        /** The same history always gives the same words. */
        private static Set<ServerName> sortedByName(Set<ServerName> servers) {
            var sorted = new TreeSet<>(Comparator.comparing(ServerName::value));
            sorted.addAll(servers);
            return Collections.unmodifiableSet(new LinkedHashSet<>(sorted));
        }
    }

    /**
     * What it has, or had, beside the server that runs it.
     *
     * @param secondarySearch of a second server
     * @param mirror below level SYSTEM: keeps a copy of the mirrored disks that gets every write
     *     before the guest hears that it was written; never runs the guest by itself
     * @param terminatingReplicas rights that lost or were given up, and of which something may still run: never
     *     heard, never to be promoted
     */
    @RecordBuilder
    public record PeerState(@WireName("pursuit") SecondarySearch secondarySearch, Optional<RunRight> mirror, @WireName("ending") List<RunRight> terminatingReplicas)
            implements VmPeerStateBuilder.With {
        public PeerState {
            terminatingReplicas = List.copyOf(terminatingReplicas);
        }
    }

    /** What is wrong with a VM, or was when it last failed, until it is well again. */
    public record Problem(Instant since, @WireName("what") String description) {}

    /**
     * How a VM that should be on two servers and is not looks for the second one.
     *
     * @param failures pairs in a row that came to nothing; one in lockstep counts until it has
     *     lasted a while
     * @param refusals why no other server takes its copy, or did not the last time
     */
    public record SecondarySearch(int failures, List<PlacementRefusal> refusals) {
        public static final SecondarySearch NONE = new SecondarySearch(0, List.of());

        public SecondarySearch {
            refusals = List.copyOf(refusals);
        }
    }

    /**
     * A VM that has just been created.
     *
     * @param lastEpoch the newest epoch of an earlier VM of that name
     */
    public static Vm create(VmSpec spec, DesiredState desired, Epoch lastEpoch) {
        return create(spec, desired, lastEpoch, List.of());
    }

    /**
     * A VM that has just been created where there were others of its name.
     *
     * @param orphanedDisks of the earlier ones
     */
    static Vm create(VmSpec spec, DesiredState desired, Epoch lastEpoch, List<OrphanedDisks> orphanedDisks) {
        return new Vm(
                new Intent(spec, desired, false, Optional.empty()),
                lastEpoch,
                new FailureHistory(0, 0, Optional.empty(), List.of()),
                new DiskState(Set.of(), new DiskHistory(lastEpoch, false).withDisks(List.of(), orphanedDisks)),
                new PeerState(SecondarySearch.NONE, Optional.empty(), List.of()),
                Optional.empty());
    }

    // --- Its parts' components, for those who do not care where they stand ---------------------

    public VmSpec spec() {
        return intent.spec();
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

    public int failures() {
        return failureHistory.failures();
    }

    public int failoverCount() {
        return failureHistory.failoverCount();
    }

    public Optional<Failover> failover() {
        return failureHistory.failover();
    }

    public List<Failover> reports() {
        return failureHistory.reports();
    }

    public Set<ServerName> upToDateServers() {
        return diskState.upToDateServers();
    }

    public DiskHistory diskHistory() {
        return diskState.diskHistory();
    }

    public SecondarySearch secondarySearch() {
        return peerState.secondarySearch();
    }

    public Optional<RunRight> mirror() {
        return peerState.mirror();
    }

    public List<RunRight> terminatingReplicas() {
        return peerState.terminatingReplicas();
    }

    // --- What it wants -------------------------------------------------------------------------

    public boolean shouldRun() {
        return desired() == DesiredState.RUNNING && !deleting();
    }

    /** Whether it is to go on elsewhere, as somebody asked. */
    public boolean shouldMigrateFrom(ServerName server) {
        return migrationTarget().filter(target -> !target.equals(server)).isPresent();
    }

    /** While this holds, the VM gives up its second copy and gets no new one (safety.md 30). */
    public boolean isGrowing() {
        return intent.growing();
    }

    Vm withGrowing(boolean growing) {
        return withIntent(intent.withGrowing(growing));
    }

    Vm withMigrationTarget(Optional<ServerName> migrationTarget) {
        return withIntent(intent.withMigrationTarget(migrationTarget));
    }

    /** Whether it should run on two servers. */
    public boolean needsLockstep() {
        return shouldRun() && spec().level() == ProtectionLevel.SYSTEM;
    }

    /** Whether another server should have a copy of its disks, which gets every write. */
    public boolean needsMirror() {
        return shouldRun()
                && spec().level() != ProtectionLevel.SYSTEM
                && spec().isMirrored()
                && !spec().isPinned();
    }

    /** What its level asks of a second server. */
    public PairPurpose pairPurpose() {
        return needsMirror() ? PairPurpose.MIRROR : PairPurpose.LOCKSTEP;
    }

    /** What a raise to that begins with. */
    public SyncStage firstSyncStage() {
        return SyncStage.firstFor(pairPurpose());
    }

    /** Whether a second server is to be looked for when it runs on one. */
    public boolean needsSecondServer() {
        return mirror().isEmpty() && (needsLockstep() || needsMirror());
    }

    /** The VM with another specification, and with what that does to its disks. */
    Vm withSpecAndDisks(VmSpec newSpec, Set<ServerName> upToDateServers, DiskHistory diskHistory) {
        return withSpec(newSpec).withDiskState(new DiskState(upToDateServers, diskHistory));
    }

    private Vm withSpec(VmSpec newSpec) {
        return withIntent(intent.withSpec(newSpec));
    }

    Vm withoutBootOnce() {
        return spec().bootOnce().isEmpty() ? this : withSpec(spec().withBootOnce(Optional.empty()));
    }

    public Vm with(ProtectionLevel level) {
        return assumingLevel(level).withPeerState(peerState.withSecondarySearch(SecondarySearch.NONE));
    }

    /** What it would want at that level; never stored. */
    public Vm assumingLevel(ProtectionLevel level) {
        return withSpec(spec().atLevel(level));
    }

    public Vm withDesiredState(DesiredState desired, boolean deleting) {
        return withIntent(
                new Intent(spec(), desired, deleting, Optional.empty(), isGrowing(), Optional.empty()));
    }

    // --- How it goes ---------------------------------------------------------------------------

    public Vm with(Epoch grantedEpoch) {
        return withEpoch(grantedEpoch);
    }

    public Vm withFailures(int consecutiveFailures) {
        return withFailureHistory(failureHistory.withFailures(consecutiveFailures));
    }

    public Vm withFailover(Failover failover) {
        return withFailureHistory(
                new FailureHistory(
                        failures(),
                        Math.max(failoverCount(), failover.number()),
                        Optional.of(failover),
                        reports()));
    }

    Vm withCompletedFailover(Failover report) {
        var allReports = new ArrayList<>(reports());
        allReports.add(report);
        var recentReports = allReports.subList(Math.max(0, allReports.size() - MAX_FAILOVER_REPORTS), allReports.size());
        return withFailureHistory(new FailureHistory(failures(), failoverCount(), Optional.empty(), recentReports));
    }

    // --- Its disks -----------------------------------------------------------------------------

    public Vm withRunRecorded() {
        return withDiskState(diskState.withDiskHistory(diskHistory().withRunRecorded()));
    }

    /** The newest bytes of its own disks are only there, and in its mirror, from here on. */
    public Vm withUpToDateDisksOn(ServerName... servers) {
        var upToDateServers = new TreeSet<>(Comparator.comparing(ServerName::value));
        upToDateServers.addAll(List.of(servers));
        mirror().map(RunRight::server).ifPresent(upToDateServers::add);
        return spec().hasPersistentLocalDisks() ? withUpToDateServers(upToDateServers) : this;
    }

    private Vm withUpToDateServers(Set<ServerName> upToDateServers) {
        return withDiskState(diskState.withUpToDateServers(upToDateServers));
    }

    /** Whether no other server has the newest bytes of its disks. */
    public boolean isUpToDateOnlyOn(ServerName server) {
        return upToDateServers().equals(Set.of(server));
    }

    public Vm withMirror(RunRight mirror) {
        return withPeerState(peerState.withMirror(Optional.of(mirror)));
    }

    /**
     * Who lends it disks: its own missed a write, and the guest goes on over its mirror's, which
     * alone are the newest.
     */
    public Optional<RunRight> diskLender() {
        return mirror().filter(mirror -> isUpToDateOnlyOn(mirror.server()));
    }

    Vm withDisksBorrowedFrom(RunRight mirror) {
        return withUpToDateServers(Set.of(mirror.server())).withMirror(mirror);
    }

    /** Until now its guest may have written there, or to what it borrows. */
    Vm withPossibleWritesOn(ServerName server) {
        return diskLender().isPresent() ? this : withUpToDateDisksOn(server);
    }

    /** Its copy is as good as ever, but gets no further write. */
    public Vm withoutMirror() {
        return withPeerState(peerState.withMirror(Optional.empty()));
    }

    // --- Its second server ---------------------------------------------------------------------

    public Vm withTerminatingReplica(RunRight runRight) {
        return terminatingReplicas().contains(runRight)
                ? this
                : withTerminatingReplicas(Stream.concat(terminatingReplicas().stream(), Stream.of(runRight)).toList());
    }

    Vm withoutTerminatingReplica(RunRight runRight) {
        return withTerminatingReplicas(terminatingReplicas().stream().filter(replica -> !replica.equals(runRight)).toList());
    }

    private Vm withTerminatingReplicas(List<RunRight> replicas) {
        return withPeerState(peerState.withTerminatingReplicas(replicas));
    }

    public Vm withSecondarySearch(int consecutiveFailures, List<PlacementRefusal> refusals) {
        return withPeerState(peerState.withSecondarySearch(new SecondarySearch(consecutiveFailures, refusals)));
    }
}
