package dev.belay.qemu;

import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.migration.MigrationSource;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.DiskBorrowerMigration;
import dev.belay.qemu.pair.LockstepSync;
import dev.belay.qemu.pair.MirrorSync;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.PrimaryDetacher;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.CopyTimeEstimator;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncThrottle;
import dev.belay.qemu.replication.SyncTicket;
import dev.belay.qemu.watchdog.Watchdog;
import dev.belay.replica.BusyGuestException;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Syncs a running replica (a VM process) to another server, and rolls back failed syncs. The
 * sending replica is the primary. The receiving replica is the secondary, which may be a lockstep
 * peer, a disk mirror or a migration target. A {@link ReplicaId} identifies each replica. Calls for
 * the same VM must not overlap, unless a method is marked as thread-safe.
 */
final class PairSyncManager {
    private static final Logger log = LoggerFactory.getLogger(PairSyncManager.class);

    /** How long a finished sync waits for a lease, so that an election does not waste the sync. */
    private static final Duration LEASE_TIMEOUT = Duration.ofSeconds(5);

    private final QemuSettings settings;
    private final PacketFilter packetFilter;
    private final PairRegistry pairs;
    private final LinkMeter linkMeter;
    private final AtomicInteger activeSyncs = new AtomicInteger();

    /** Returns the replica's lease deadline, and throws if the lease has expired. */
    private final ToLongFunction<ReplicaId> leaseDeadlineLookup;

    /** Keyed by secondary, because a secondary normally takes part in only one sync. */
    private final Map<ReplicaId, Sync> syncs = new ConcurrentHashMap<>();

    /** The latest conversion of each primary, until it has ended. */
    private final Map<ReplicaId, Sync> conversions = new ConcurrentHashMap<>();

    /** Secondaries whose pair has been dissolved. Such a secondary must never be synced again. */
    private final Set<ReplicaId> retiredSecondaries = ConcurrentHashMap.newKeySet();

    PairSyncManager(
            QemuSettings settings,
            PacketFilter packetFilter,
            PairRegistry pairs,
            LinkMeter linkMeter,
            ToLongFunction<ReplicaId> leaseDeadlineLookup) {
        this.settings = settings;
        this.packetFilter = packetFilter;
        this.pairs = pairs;
        this.linkMeter = linkMeter;
        this.leaseDeadlineLookup = leaseDeadlineLookup;
    }

    LinkMeter linkMeter() {
        return linkMeter;
    }

    /** A running or finished sync. Stopping the VM or dissolving the pair aborts it. */
    static final class Sync {
        private final ReplicaId primary;
        private final ReplicaId secondary;
        private final CompletableFuture<List<Timing>> result = new CompletableFuture<>();
        private final CopyTimeEstimator timeEstimator = new CopyTimeEstimator();
        private volatile boolean aborted;
        private volatile boolean superseded;

        private Sync(ReplicaId primary, ReplicaId secondary) {
            this.primary = primary;
            this.secondary = secondary;
        }

        ReplicaId primary() {
            return primary;
        }

        ReplicaId secondary() {
            return secondary;
        }

        CompletableFuture<List<Timing>> result() {
            return result;
        }

        void throwIfAborted() {
            if (aborted || superseded) {
                throw new HypervisorException("canceled by a newer request", false);
            }
        }

        /** A later conversion waits for a switchover, whose outcome it could not tell otherwise. */
        void throwIfAbortedDuringSwitchover() {
            if (aborted) {
                throwIfAborted();
            }
        }
    }

    /**
     * Registers a new sync, which the caller must then run. Returns empty for a duplicate request;
     * use {@link #resultOf} to get the original outcome. Thread-safe.
     */
    Optional<Sync> tryRegister(ReplicaId primary, ReplicaId secondary) {
        if (isBorrowingMirrorDisks(primary)) {
            // This guest uses its mirror's disks instead of its own, and is now migrating to the
            // mirror's server. That is a second sync with the same secondary, so discard the result
            // of the first.
            syncs.computeIfPresent(
                    secondary, (_, previous) -> previous.result.isDone() ? null : previous);
        }
        syncs.values()
                .removeIf(previous ->
                        previous.primary.vm().equals(primary.vm())
                                && !previous.secondary.equals(secondary)
                                && previous.result.isDone());
        if (retiredSecondaries.contains(secondary)) {
            return Optional.empty();
        }
        var sync = new Sync(primary, secondary);
        return syncs.putIfAbsent(secondary, sync) == null ? Optional.of(sync) : Optional.empty();
    }

    /**
     * Registers a conversion, which the caller must run, and ends the previous one. Thread-safe.
     */
    Sync registerConversion(ReplicaId primary, ReplicaId peer) {
        var conversion = new Sync(primary, peer);
        var previous = conversions.put(primary, conversion);
        if (previous != null) {
            previous.superseded = true;
        }
        var _ = conversion.result.whenComplete((_, _) -> conversions.remove(primary, conversion));
        return conversion;
    }

    /** Thread-safe. */
    void abortConversion(ReplicaId primary) {
        Optional.ofNullable(conversions.get(primary))
                .ifPresent(conversion -> conversion.aborted = true);
    }

    private List<Sync> syncsAndConversions() {
        return Stream.concat(syncs.values().stream(), conversions.values().stream()).toList();
    }

    private boolean isBorrowingMirrorDisks(ReplicaId primary) {
        return pairs.find(primary).filter(PairMember::isBorrowingMirrorDisks).isPresent();
    }

    CompletableFuture<List<Timing>> resultOf(ReplicaId secondary) {
        var sync = syncs.get(secondary);
        return sync == null
                ? CompletableFuture.failedFuture(syncEndedError(secondary))
                : sync.result.copy();
    }

    private static HypervisorException syncEndedError(ReplicaId secondary) {
        return new HypervisorException("The sync with " + secondary + " has already ended.", false);
    }

    /**
     * Returns the estimated remaining time of each running sync that has an estimate. Thread-safe.
     */
    Map<VmName, Duration> remainingTimes() {
        var remainingTimes = new HashMap<VmName, Duration>();
        for (var sync : syncsAndConversions()) {
            if (!sync.result.isDone()) {
                sync.timeEstimator
                        .remainingTime()
                        .ifPresent(time -> remainingTimes.put(sync.primary.vm(), time));
            }
        }
        return remainingTimes;
    }

    /** Returns the progress of the running syncs and migrations. Thread-safe. */
    Map<VmName, TransferProgress> transfers() {
        var transfers = new HashMap<VmName, TransferProgress>();
        for (var sync : syncsAndConversions()) {
            if (!sync.result.isDone()) {
                transfers.put(sync.primary.vm(), sync.timeEstimator.progress());
            }
        }
        return transfers;
    }

    /** Signals the sync with this secondary to abort. Thread-safe. */
    void abort(ReplicaId secondary) {
        var sync = syncs.get(secondary);
        if (sync != null) {
            sync.aborted = true;
        }
    }

    /** Signals the VM's syncs up to the given epoch to abort. Thread-safe. */
    void abort(VmName vm, Epoch maxEpoch) {
        syncsAndConversions().stream()
                .filter(sync ->
                        sync.primary.vm().equals(vm) && !sync.primary.epoch().isAfter(maxEpoch))
                .forEach(sync -> sync.aborted = true);
    }

    void abortAll() {
        syncsAndConversions().forEach(sync -> sync.aborted = true);
    }

    /**
     * Runs a registered sync. The pair is in stage {@code SYNCING} while it syncs, and then in
     * {@code MIRRORED}, {@code MIGRATED} or {@code LOCKSTEP_PRIMARY}.
     */
    List<Timing> run(
            Sync sync,
            Replica replica,
            PairAddress address,
            SyncTicket ticket,
            BiConsumer<SyncStage, Integer> progressListener)
            throws IOException {
        return withContext(
                sync,
                address,
                ticket,
                progressListener,
                syncContext -> run(sync, replica, address, syncContext));
    }

    interface Work {
        List<Timing> run(SyncContext context) throws IOException;
    }

    List<Timing> withContext(
            Sync sync,
            PairAddress address,
            SyncTicket ticket,
            BiConsumer<SyncStage, Integer> progressListener,
            Work work)
            throws IOException {
        try (var throttle =
                new SyncThrottle(
                        linkMeter,
                        address.host(),
                        pairs::isAnyPairOverBudget,
                        address.purpose() == PairPurpose.MIGRATION,
                        activeSyncs)) {
            return work.run(
                    new SyncContext(progressListener, sync.timeEstimator, ticket, throttle));
        }
    }

    private List<Timing> run(
            Sync sync, Replica replica, PairAddress address, SyncContext syncContext)
            throws IOException {
        var existingMember = finishRollbackAndFindMember(sync);
        if (existingMember != null
                && existingMember.state().stage() == PairState.Stage.MIGRATED
                && !existingMember.qmp().runState().equals("postmigrate")) {
            // The saved stage is stale: the guest resumed on this server, and the node crashed
            // before recording that.
            rollBack(existingMember);
            throw new HypervisorException(sync.primary + " has resumed on this server.", true);
        }
        if (existingMember != null
                && existingMember.isBorrowingMirrorDisks()
                && existingMember.state().peer().equals(sync.secondary)
                && address.purpose() == PairPurpose.MIGRATION) {
            replica.watchdogs().extendDeadline(leaseDeadlineLookup.applyAsLong(sync.primary));
            return new DiskBorrowerMigration(
                            settings, existingMember, address, sync::throwIfAborted, syncContext)
                    .run();
        }
        if (existingMember != null) {
            if (existingMember.state().hasCompletedSync()
                    && existingMember.state().peer().equals(sync.secondary)) {
                endLeaseExemption(existingMember);
                return List.of();
            }
            throw new HypervisorException(
                    sync.primary
                            + " is still paired with "
                            + existingMember.state().peer()
                            + " and cannot sync with "
                            + sync.secondary
                            + " yet.",
                    false);
        }
        if (retiredSecondaries.contains(sync.secondary)) {
            throw syncEndedError(sync.secondary);
        }
        sync.throwIfAborted();
        replica.watchdogs().extendDeadline(leaseDeadlineLookup.applyAsLong(sync.primary));
        var state = new PairState(PairState.Stage.SYNCING, sync.secondary, address);
        Files.write(replica.files().copyingMarker(), new byte[0]);
        state.write(replica.files());
        var member = pairs.register(replica, state);
        Runnable abortCheck =
                () -> {
                    sync.throwIfAborted();
                    member.peerLossHandler().throwIfSyncFailed();
                };
        try {
            // Save the TPM state before the disks are copied. Saving opens the TPM's disk for
            // writing, and a copy job that is already running would not notice this new writer.
            replica.tpmSaver().forceSave();
            if (address.isMirror()) {
                var timings =
                        new MirrorSync(settings, replica, member, abortCheck, syncContext).run();
                completeSync(member, PairState.Stage.MIRRORED);
                pairs.startMirroredStallDetector();
                return timings;
            }
            if (address.purpose() == PairPurpose.MIGRATION) {
                var timings =
                        new MigrationSource(
                                        settings,
                                        replica,
                                        member.qmp(),
                                        state,
                                        abortCheck,
                                        member::requireRecentCoordinatorContact,
                                        syncContext)
                                .run();
                completeSync(member, PairState.Stage.MIGRATED);
                return timings;
            }
            packetFilter.updateRules(replica.taps());
            var timings =
                    new LockstepSync(
                                    settings,
                                    member,
                                    address,
                                    abortCheck,
                                    syncContext.withProgressListener((stage, percent) -> {
                                        if (stage == SyncStage.LOCKSTEP) {
                                            member.eventHandler().onReplicationStarting();
                                        }
                                        syncContext.reportProgress(stage, percent);
                                    }))
                            .syncDisksAndMemory();
            completeSync(member, PairState.Stage.LOCKSTEP_PRIMARY);
            return timings;
        } catch (IOException | RuntimeException e) {
            throw rollBackAfterFailure(member, sync, e);
        }
    }

    private void completeSync(PairMember member, PairState.Stage stage) throws IOException {
        endLeaseExemption(member);
        member.completeSync(stage);
    }

    /** Once the sync is reported, the peer's server can take the VM over (safety rule 34). */
    private void endLeaseExemption(PairMember member) throws IOException {
        var replica = member.replica();
        replica.leaseExemption()
                .end(
                        member.state().peer().epoch(),
                        packetFilter,
                        () -> awaitLease(replica.replicaId()));
    }

    private long awaitLease(ReplicaId primary) {
        if (!Await.until(LEASE_TIMEOUT, () -> hasFreshLease(primary))) {
            throw new HypervisorException("its server has no lease", false);
        }
        return leaseDeadlineLookup.applyAsLong(primary);
    }

    private boolean hasFreshLease(ReplicaId primary) {
        try {
            return Watchdog.leavesTimeToRun(
                    leaseDeadlineLookup.applyAsLong(primary), settings.killBudget());
        } catch (HypervisorException _) {
            return false;
        }
    }

    /**
     * Completes any pending rollback of an earlier sync, then returns the primary's pair member, or
     * null if the primary is not paired.
     */
    private @Nullable PairMember finishRollbackAndFindMember(Sync sync) throws IOException {
        var existingMember = pairs.find(sync.primary).orElse(null);
        if (existingMember == null || existingMember.state().stage() != PairState.Stage.SYNCING) {
            return existingMember;
        }
        try {
            rollBack(existingMember);
            return null;
        } catch (IOException | RuntimeException e) {
            throw new HypervisorException(
                            sync.primary
                                    + " could not return to standalone operation after its sync with "
                                    + existingMember.state().peer()
                                    + " failed: "
                                    + e.getMessage()
                                    + ". Belay will retry. If the guest is not responding, stop and start the VM.",
                            true)
                    .withRollbackFailed();
        }
    }

    private RuntimeException rollBackAfterFailure(PairMember member, Sync sync, Exception cause) {
        log.warn("{} could not sync with {}", sync.primary, sync.secondary, cause);
        var message =
                sync.primary
                        + switch (member.state().secondaryAddress().purpose()) {
                            case LOCKSTEP -> " could not establish lockstep with ";
                            case MIRROR -> " could not replicate its disks to ";
                            case MIGRATION -> " could not be migrated to ";
                        }
                        + sync.secondary
                        + ": "
                        + cause.getMessage();
        try {
            rollBack(member);
        } catch (IOException | RuntimeException e) {
            log.error("{} could not return to standalone operation", sync.primary, e);
            return new HypervisorException(
                            message
                                    + ". Returning to standalone operation also failed: "
                                    + e.getMessage()
                                    + ". Belay will retry. If the guest is not responding, stop and start the VM.",
                            true)
                    .withRollbackFailed();
        }
        if (cause instanceof BusyGuestException declined) {
            return declined;
        }
        return new HypervisorException(
                message
                        + ". The VM keeps running standalone and no data was lost. Belay will retry.",
                !(cause instanceof HypervisorException hypervisorError)
                        || hypervisorError.isRetryableElsewhere());
    }

    /** Rolls back a sync that failed, or that an earlier node process left unfinished. */
    void rollBack(PairMember member) throws IOException {
        member.beginLeavingPair();
        new PrimaryDetacher(member.replica(), member.qmp(), member.state())
                .detach(new LapTimer(), () -> packetFilter.unmute(member.replica().taps()));
        pairs.dissolve(member);
        member.replica().leaseExemption().restore(packetFilter);
        // Never reuse this secondary: writes that are still in the kernel's buffers could reach it
        // late and overwrite newer data.
        retire(member.state().peer());
    }

    void rollBackIfCurrent(PairMember member) throws IOException {
        if (pairs.find(member.replica().replicaId()).orElse(null) == member) {
            rollBack(member);
        }
    }

    /**
     * Discards the sync's result, so that a late duplicate of the sync command does not report
     * success.
     */
    void discardSync(ReplicaId secondary) {
        syncs.remove(secondary);
        retire(secondary);
    }

    private void retire(ReplicaId secondary) {
        retiredSecondaries.removeIf(retired ->
                retired.vm().equals(secondary.vm()) && secondary.epoch().isAfter(retired.epoch()));
        retiredSecondaries.add(secondary);
    }
}
