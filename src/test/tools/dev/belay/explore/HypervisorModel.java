package dev.belay.explore;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Models the VM processes (replicas) on a server, and the hypervisor adapter that starts and
 * terminates them. Each replica has a watchdog, which pauses or kills it when the server's lease
 * expires. A disabled {@link Rule} makes the model misbehave on purpose.
 */
final class HypervisorModel {
    final List<QemuModel> qemus;

    /** The replicas that exited while the node process was down. */
    final Set<ReplicaId> unreportedExits;

    final SharedDiskPauseModel sharedDiskPause;

    private final ServerModel server;

    HypervisorModel(ServerModel server) {
        this.server = server;
        qemus = new ArrayList<>();
        sharedDiskPause = new SharedDiskPauseModel(server);
        unreportedExits = new HashSet<>();
    }

    HypervisorModel(ServerModel server, HypervisorModel other) {
        this.server = server;
        qemus = new ArrayList<>(other.qemus);
        sharedDiskPause = new SharedDiskPauseModel(server, other.sharedDiskPause);
        unreportedExits = new HashSet<>(other.unreportedExits);
    }

    boolean isRunning(ReplicaId replicaId) {
        for (var qemu : qemus) {
            if (qemu.replicaId().equals(replicaId) && !qemu.starting()) {
                return true;
            }
        }
        return false;
    }

    @Nullable QemuModel find(ReplicaId replicaId) {
        for (var qemu : qemus) {
            if (qemu.replicaId().equals(replicaId)) {
                return qemu;
            }
        }
        return null;
    }

    void update(QemuModel updated) {
        qemus.replaceAll(qemu -> qemu.replicaId().equals(updated.replicaId()) ? updated : qemu);
    }

    /** Returns whether the guest is running and its output reaches the network. */
    boolean isVisibleToClients(World world, QemuModel qemu) {
        return !qemu.isSuspendedOrPaused()
                && isOutputOpen(world, qemu)
                && (qemu.role() instanceof QemuRole.Alone
                        || new PairModel(world, server).emitsOutput(qemu));
    }

    /** Returns whether the packet filter passes the guest's output. */
    boolean isOutputOpen(World world, QemuModel qemu) {
        return !qemu.outputBlocked()
                && (qemu.outputOpenUntil() > server.clock(world)
                        || !server.config.isEnabled(Rule.PACKET_FILTER)
                        || ignoresLease(qemu));
    }

    private boolean ignoresLease(QemuModel qemu) {
        return server.exemptions.isExempt(qemu)
                || (qemu.role().isLockstepConfirmed()
                        && !server.config.isEnabled(Rule.ENFORCE_LEASE_IN_LOCKSTEP));
    }

    void extendDeadlinesOfIncarnation(World world, Incarnation incarnation, int deadline) {
        boolean extendsAllIncarnations = !server.config.isEnabled(Rule.WATCHDOG_PER_INCARNATION);
        for (var qemu : List.copyOf(this.qemus)) {
            if (extendsAllIncarnations || qemu.replicaId().incarnation().equals(incarnation)) {
                if (qemu.paused() && deadline <= server.clock(world)) {
                    continue;
                }
                if (qemu.paused()) {
                    new PairModel(world, server).onResumed(qemu);
                }
                this.qemus.replaceAll(current ->
                        current.replicaId().equals(qemu.replicaId())
                                ? current.extendedByLeaseGrant(deadline)
                                : current);
            }
        }
    }

    void extendAllDeadlines(int deadline) {
        qemus.replaceAll(qemu -> qemu.extendedByLeaseGrant(deadline));
    }

    /**
     * Pauses or kills the replicas whose deadline has passed. Watchdogs fire even while the node
     * process is down.
     */
    void fireWatchdogs(World world) {
        server.exemptions.exemptAtLeaseExpiryIfRuleDisabled(world);
        if (!server.config.isEnabled(Rule.WATCHDOG)) {
            return;
        }
        for (var qemu : List.copyOf(qemus)) {
            if (qemu.watchdog() == QemuModel.WatchdogState.RUNNING
                    && !qemu.paused()
                    && server.clock(world) >= qemu.deadline()
                    && !ignoresLease(qemu)) {
                if (qemu.pausesAtDeadline()) {
                    update(qemu.withPaused(true));
                    world.trace(() -> server.name() + ": " + qemu.replicaId() + " is paused");
                } else {
                    kill(world, qemu, VmInput.Cause.LEASE);
                }
            }
        }
        sharedDiskPause.endDuePauses(world);
    }

    void kill(World world, QemuModel qemu, VmInput.Cause cause) {
        qemus.remove(qemu);
        world.trace(() -> server.name() + ": " + qemu.replicaId() + " ended, " + cause);
        if (!qemu.starting()) {
            server.onReplicaExited(world, qemu.replicaId(), cause);
        }
    }

    void killUpToEpoch(World world, VmName vm, Epoch upTo) {
        for (var qemu : List.copyOf(qemus)) {
            if (qemu.replicaId().vm().equals(vm) && !qemu.replicaId().epoch().isAfter(upTo)) {
                kill(world, qemu, VmInput.Cause.DIED);
            }
        }
        unreportedExits.removeIf(
                replicaId -> replicaId.vm().equals(vm) && !replicaId.epoch().isAfter(upTo));
    }

    /**
     * Completes a pending operation.
     *
     * @param outcome 0 for success, 1 for failure, or 2 for a failure that leaves a process or
     *     partial state behind
     */
    void complete(World world, PendingWork work, int outcome) {
        // Sync and GoSolo (continue without the peer) stay pending until their last stage
        // completes.
        if (!(work instanceof PendingWork.Sync || work instanceof PendingWork.GoSolo)) {
            server.pendingWork.remove(work);
        }
        switch (work) {
            case PendingWork.Reattach() -> reattachAll(world, outcome);
            case PendingWork.Launch(var replicaId, var history) ->
                    launch(world, replicaId, history, outcome);
            case PendingWork.Terminate(var replicaId, _) -> {
                boolean succeeded = outcome == 0;
                if (succeeded) {
                    leakBufferedOutputIfRuleDisabled(world, replicaId);
                    killUpToEpoch(world, replicaId.vm(), replicaId.epoch());
                }
                server.onReplicaInput(
                        world,
                        succeeded || !server.config.isEnabled(Rule.VERIFY_TERMINATION)
                                ? new ReplicaInput.StopCompleted(replicaId)
                                : new ReplicaInput.StopFailed(
                                        replicaId, "the process did not exit"));
            }
            case PendingWork.CleanUp() -> {
                if (outcome != 0) {
                    server.onIncarnationInput(world, new IncarnationInput.CleanupFailed());
                    return;
                }
                qemus.removeIf(qemu -> !server.exemptions.survivesCleanup(qemu));
                unreportedExits.clear();
                server.pendingWork.clear();
                server.onIncarnationInput(world, new IncarnationInput.CleanupCompleted());
            }
            case PendingWork.NotifyReplica(var input) -> server.onReplicaInput(world, input);
            case PendingWork.PrepareSecondary prepare ->
                    new PairModel(world, server).prepareSecondary(prepare, outcome);
            case PendingWork.AwaitSync awaitSync ->
                    new PairModel(world, server).reportSyncStatus(awaitSync, outcome);
            case PendingWork.Sync sync -> new PairModel(world, server).advanceSync(sync, outcome);
            case PendingWork.GoSolo goSolo -> new PairModel(world, server).goSolo(goSolo, outcome);
            case PendingWork.BorrowDisks borrowDisks ->
                    new PairModel(world, server).borrowMirrorDisks(borrowDisks, outcome);
            case PendingWork.Convert convert ->
                    new ConversionModel(world, server).advance(convert, outcome);
            case PendingWork.UndoSync undoSync ->
                    new PairModel(world, server).undoSync(undoSync, outcome);
        }
    }

    /** Simulates a bug in which a terminating replica releases its buffered output. */
    private void leakBufferedOutputIfRuleDisabled(World world, ReplicaId upTo) {
        if (server.config.isEnabled(Rule.BLOCK_OUTPUT_BEFORE_TERMINATION)) {
            return;
        }
        for (var qemu : qemus) {
            if (qemu.replicaId().vm().equals(upTo.vm())
                    && !qemu.replicaId().epoch().isAfter(upTo.epoch())) {
                new PairModel(world, server).flushBufferedOutput(qemu);
            }
        }
    }

    private void reattachAll(World world, int outcome) {
        if (outcome != 0) {
            return;
        }
        qemus.removeIf(QemuModel::starting);
        for (var qemu : List.copyOf(qemus)) {
            server.onReplicaInput(
                    world,
                    new ReplicaInput.Discovered(
                            qemu.replicaId(), true, "it runs", reattach(qemu).persistedRole()));
        }
        for (var replicaId : List.copyOf(unreportedExits)) {
            server.onReplicaInput(world, new ReplicaInput.Discovered(replicaId, false, "it ended"));
        }
        server.onIncarnationInput(world, new IncarnationInput.Reattached());
    }

    /**
     * Reattaches to a replica after a node restart, and returns its role. A secondary's output is
     * blocked, and an unfinished sync is undone.
     */
    private QemuRole reattach(QemuModel qemu) {
        var role = qemu.role();
        boolean blocksOutput =
                role.isLockstepSecondary()
                        || role.hasNoGuest()
                        || role instanceof QemuRole.TakingOver
                        || role instanceof QemuRole.MigrationReceived
                        || role instanceof QemuRole.MigratedToDiskLender;
        update(qemu.withOutputBlocked(blocksOutput));
        if (role instanceof QemuRole.BorrowingDisks
                && !server.config.isEnabled(Rule.OUTDATED_DISK_STAYS_UNUSED)) {
            update(qemu.withRole(QemuRole.ALONE));
            return QemuRole.ALONE;
        }
        if (role instanceof QemuRole.SyncSource
                || role instanceof QemuRole.UnconfirmedPrimary
                || role instanceof QemuRole.UnconfirmedMirrored
                || role instanceof QemuRole.UnconfirmedMigrationSent) {
            server.pendingWork.add(new PendingWork.UndoSync(qemu.replicaId()));
        }
        return role;
    }

    private void launch(World world, ReplicaId replicaId, DiskHistory history, int outcome) {
        int clock = server.clock(world);
        int deadline = server.leaseExpiryFor(world, replicaId);
        if (!server.config.isEnabled(Rule.LEASE_BEFORE_START)) {
            deadline = clock + server.leaseTicks;
        }
        if (outcome == 1) {
            reportStartFailure(world, replicaId, "simulated failure", true);
        } else if (deadline <= clock
                || server.cleanedUpIncarnations.contains(replicaId.incarnation())) {
            reportStartFailure(world, replicaId, "no live lease", true);
        } else if (hasNewerEpoch(replicaId)) {
            reportStartFailure(world, replicaId, "a replica with a newer epoch exists", false);
        } else {
            killUpToEpoch(world, replicaId.vm(), replicaId.epoch());
            SharedDiskPauseModel.writeEpochFile(world, replicaId);
            if (world.isDiskLockedElsewhere(server, replicaId.vm())) {
                reportStartFailure(world, replicaId, "its disk is locked", true);
                return;
            }
            var checks = CopyCheckModel.of(world, replicaId);
            var refusal = checks.flatMap(copy -> copy.refuseStart(replicaId, history));
            if (refusal.isPresent()) {
                reportStartFailure(
                        world,
                        replicaId,
                        refusal.get(),
                        server.config.isEnabled(Rule.REFUSAL_OUTDATES_NOTHING));
                return;
            }
            if (!tryPrepareDisk(world, replicaId, history)) {
                reportStartFailure(
                        world, replicaId, "its disk copy is incomplete or missing", true);
                return;
            }
            checks.ifPresent(copy -> copy.openForGuest(replicaId, history));
            boolean leavesProcess = outcome == 2;
            qemus.add(QemuModel.launched(replicaId, leavesProcess, deadline));
            if (leavesProcess) {
                reportStartFailure(world, replicaId, "no answer in time", false);
            } else {
                server.onReplicaInput(world, new ReplicaInput.Started(replicaId, 1, "it runs"));
            }
        }
    }

    boolean hasNewerEpoch(ReplicaId replicaId) {
        for (var qemu : qemus) {
            if (qemu.replicaId().vm().equals(replicaId.vm())
                    && qemu.replicaId().epoch().isAfter(replicaId.epoch())) {
                return true;
            }
        }
        return false;
    }

    /** Returns false if the local disk copy is incomplete or missing. */
    private boolean tryPrepareDisk(World world, ReplicaId replicaId, DiskHistory history) {
        if (!server.config.hasPairs()) {
            return true;
        }
        world.diskCopies.claimDirectory(
                server.index,
                server.config.vmIndex(replicaId.vm()),
                replicaId.epoch(),
                history::ownsDisksOfEpoch);
        boolean ready =
                world.diskCopies.tryPrepareBoot(
                        server.index,
                        server.config.vmIndex(replicaId.vm()),
                        history,
                        server.config.isEnabled(Rule.KEEP_UNMERGED_OVERLAYS));
        if (ready) {
            new PairModel(world, server).checkNoAcknowledgedWriteLost(replicaId, "starts");
        }
        return ready;
    }

    private void reportStartFailure(
            World world, ReplicaId replicaId, String reason, boolean neverRan) {
        server.onReplicaInput(
                world, new ReplicaInput.StartFailed(replicaId, reason, true, neverRan));
    }

    List<Object> stateKey(int clock) {
        var relativeQemus = new HashSet<Object>();
        for (var qemu : qemus) {
            relativeQemus.add(qemu.relativeTo(clock));
        }
        return List.of(relativeQemus, Set.copyOf(unreportedExits), sharedDiskPause.stateKey(clock));
    }
}
