package dev.belay.qemu;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.hotplug.DevicePlugger;
import dev.belay.qemu.mirror.DiskResize;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.Takeover;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.Replicas;
import dev.belay.replica.StopMode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link Replicas} for QEMU. Every replica (VM process) that started successfully
 * produces exactly one {@link ReplicaEvent.Exited}, even if it was stopped on request.
 */
final class QemuReplicas implements Replicas {
    private final HypervisorContext context;
    private final ReplicaLauncher launcher;
    private final ReplicaTerminator terminator;
    private final PairRegistry pairs;
    private final PairSyncManager syncManager;
    private final ReplicaReattacher reattacher;

    /**
     * Events that were published before a listener was registered. This list is also the lock that
     * guards {@code listener}.
     */
    private final List<ReplicaEvent> pendingEvents = new ArrayList<>();

    private @Nullable Consumer<ReplicaEvent> listener;

    QemuReplicas(
            HypervisorContext context,
            ReplicaLauncher launcher,
            ReplicaTerminator terminator,
            PairRegistry pairs,
            PairSyncManager syncManager,
            Consumer<ReplicaEvent> onReplicaEvent) {
        this.context = context;
        this.launcher = launcher;
        this.terminator = terminator;
        this.pairs = pairs;
        this.syncManager = syncManager;
        this.reattacher =
                new ReplicaReattacher(
                        context, pairs, syncManager, this::reapplyLease, onReplicaEvent);
    }

    @Override
    public CompletionStage<ReplicaStatus> start(
            ReplicaId replicaId, VmSpec spec, DiskHistory history) {
        return launcher.submit(
                "start " + replicaId,
                replicaId,
                attempt ->
                        launcher.start(
                                        attempt,
                                        context.images().paths().resolve(spec),
                                        context.tapNames().taps(spec),
                                        context.installations()::forNewVm,
                                        startSequence -> startSequence.runStandalone(history))
                                .status());
    }

    @Override
    public CompletionStage<Optional<String>> stop(VmName vm, Epoch maxEpoch, StopMode mode) {
        launcher.abort(vm, maxEpoch);
        syncManager.abort(vm, maxEpoch);
        return VmWorkQueue.runInBackground(
                "stop " + vm + " " + maxEpoch, () -> terminator.stop(vm, maxEpoch, mode));
    }

    @Override
    public CompletionStage<List<ReplicaStatus>> reattach() {
        return VmWorkQueue.runInBackground("adopt", reattacher::reattachAll);
    }

    @Override
    public CompletionStage<Void> killAll() {
        context.leases().endAllIncarnations();
        launcher.abortAll();
        syncManager.abortAll();
        return VmWorkQueue.runInBackground(
                "clean",
                () -> {
                    terminator.killAllAndCleanUp();
                    return VmWorkQueue.voidResult();
                });
    }

    @Override
    public CompletionStage<Void> archivePreviousClusterDisks() {
        return VmWorkQueue.runInBackground(
                "set aside the disks of a previous cluster",
                () -> {
                    context.diskCopies().moveAllAside();
                    context.images().archivePreviousClusterImages();
                    return VmWorkQueue.voidResult();
                });
    }

    @Override
    public CompletionStage<Void> invalidateDisks() {
        return VmWorkQueue.runInBackground(
                "mark the local disks as outdated",
                () -> {
                    context.diskCopies().markAllRolledBack();
                    return VmWorkQueue.voidResult();
                });
    }

    @Override
    public CompletionStage<Void> flushDiskCopies() {
        return VmWorkQueue.runInBackground(
                "flush the disk copies",
                () -> {
                    if (runningReplicas().isEmpty()) {
                        context.diskCopies().flushAll();
                    }
                    return VmWorkQueue.voidResult();
                });
    }

    @Override
    public List<ReplicaStatus> runningReplicas() {
        return Stream.concat(
                        context.replicas().all().stream()
                                .filter(Replica::isConsideredRunning)
                                .map(Replica::status),
                        reattacher.pendingCleanups().stream())
                .toList();
    }

    @Override
    public Optional<GuestProblem> guestProblem(ReplicaId replicaId) {
        return context.replicas().find(replicaId).flatMap(Replica::problem);
    }

    @Override
    public void insertIsos(ReplicaId replicaId, List<CdromSpec> cdroms) {
        context.replicas()
                .find(replicaId)
                .filter(Replica::hasActiveGuest)
                .filter(_ -> !pairs.isLockstepMember(replicaId))
                .ifPresent(replica ->
                        replica.cdDrives().reconcile(context.images().paths().resolve(cdroms)));
    }

    @Override
    public void reconnectNics(ReplicaId replicaId, List<NicSpec> nics) {
        if (findWithOtherNics(replicaId, nics).isPresent()) {
            var _ =
                    context.workQueue()
                            .submitVoid(
                                    "reconnect the NICs of " + replicaId,
                                    replicaId.vm(),
                                    () -> reconnectNicsNow(replicaId, nics));
        }
    }

    private Optional<Replica> findWithOtherNics(ReplicaId replicaId, List<NicSpec> nics) {
        return context.replicas()
                .find(replicaId)
                .filter(replica -> replica.isRunning() && !replica.spec().nics().equals(nics))
                // Otherwise a NIC is being added, or the command is from before that.
                .filter(replica -> replica.spec().nics().size() == nics.size());
    }

    private void reconnectNicsNow(ReplicaId replicaId, List<NicSpec> nics) throws IOException {
        var replica = findWithOtherNics(replicaId, nics).orElse(null);
        if (replica == null) {
            return;
        }
        replica.reconnectNics(nics);
        // In lockstep, an announcement would come from only one of the two instances.
        if (!pairs.isLockstepMember(replicaId) && replica.spec().adopted().isEmpty()) {
            Takeover.announceGuest(new PairQmp(replicaId, replica::qmp), nics.size());
        }
    }

    @Override
    public CompletionStage<Void> growDisks(ReplicaId replicaId, List<DiskSpec> disks) {
        return changeHardware(
                "resize the disks of",
                replicaId,
                "A disk could not be resized, and has no mirror until the resize succeeds. Belay retries, and restarting the VM also resizes the disk.",
                replica -> {
                    new DiskResize(context.settings(), replica).growTo(disks);
                    return VmWorkQueue.voidResult();
                });
    }

    @Override
    public CompletionStage<VmInput.DevicesPlugged> plugDevices(VmAction.PlugDevices request) {
        return changeHardware(
                "add devices to",
                request.replicaId(),
                "It is not known yet whether the guest has its new devices, and the VM has no second copy until then. Belay retries, and restarting the VM also adds them.",
                replica ->
                        new DevicePlugger(
                                        context.settings(),
                                        replica,
                                        context.packetFilter(),
                                        context.tapNames())
                                .plug(request));
    }

    private interface HardwareChange<T> {
        T apply(Replica replica) throws IOException;
    }

    private <T> CompletionStage<T> changeHardware(
            String verb, ReplicaId replicaId, String problemIfFailed, HardwareChange<T> change) {
        // A backup's snapshot is attached to QEMU block nodes that a resize replaces.
        if (!context.vmsInBackupOrResize().add(replicaId.vm())) {
            return CompletableFuture.failedFuture(
                    new HypervisorException("A backup or resize is in progress.", false));
        }
        return context.workQueue()
                .submit(
                        verb + " " + replicaId,
                        replicaId.vm(),
                        () -> {
                            if (!context.siteSessions().endAndAwait(replicaId.vm())) {
                                throw new HypervisorException(
                                        "A transfer to another site is still ending.", false);
                            }
                            var replica =
                                    context.replicas()
                                            .find(replicaId)
                                            .filter(Replica::hasActiveGuest)
                                            .filter(_ -> !pairs.isLockstepMember(replicaId))
                                            .orElseThrow(() ->
                                                    new HypervisorException(
                                                            "The VM is not active on this server, or is running in lockstep.",
                                                            false));
                            try {
                                var result = change.apply(replica);
                                replica.setResizeFailure(Optional.empty());
                                return result;
                            } catch (IOException | RuntimeException e) {
                                replica.setResizeFailure(
                                        Optional.of(problemIfFailed + " Cause: " + e.getMessage()));
                                throw e;
                            }
                        })
                .whenComplete((_, _) -> context.vmsInBackupOrResize().remove(replicaId.vm()));
    }

    @Override
    public boolean isDiskJobRunning(DiskJob job) {
        return switch (job.kind()) {
            case BACKUP, SNAPSHOT -> context.vmsInBackupOrResize().contains(job.replica().vm());
            case VERIFICATION -> context.vmsBeingVerified().contains(job.replica().vm());
        };
    }

    @Override
    public void cancelDiskCopy(ReplicaId replicaId) {
        launcher.cancelDiskCopy(replicaId);
    }

    /**
     * Applies a lease grant: until the deadline, each replica's watchdog lets it run and the
     * server's packet filter passes its network output. The grant covers only replicas that were
     * started in the given incarnation (generation) of this server.
     */
    @Override
    public void extendDeadline(Incarnation incarnation, long deadline) {
        if (!context.leases().recordGrant(incarnation, deadline)) {
            return;
        }
        reattacher.extendDeadlines(incarnation, deadline);
        var taps = new ArrayList<String>();
        for (var replica : context.replicas().all()) {
            if (replica.replicaId().incarnation().equals(incarnation)) {
                replica.watchdogs()
                        .onLeaseGranted(
                                deadline,
                                context.settings().killBudget(),
                                () -> onResumeAfterLeaseExpiry(replica));
                replica.watchdogs().refreshPauseLimit(context.settings().sharedDiskPause());
                if (replica.isRunning()) {
                    taps.addAll(replica.taps());
                }
            }
        }
        context.packetFilter().allowOutputAsync(taps, deadline);
    }

    @Override
    public void exemptFromLease(ReplicaId replicaId, Epoch lastEndedPeer) {
        context.replicas()
                .find(replicaId)
                .ifPresent(replica ->
                        replica.leaseExemption().begin(lastEndedPeer, context.packetFilter()));
    }

    @Override
    public void pauseAll() {
        context.leases().invalidateAll();
        var runningReplicas = context.replicas().all().stream().filter(Replica::isRunning).toList();
        context.packetFilter()
                .closeUntilLeaseGranted(
                        runningReplicas.stream()
                                .flatMap(replica -> replica.taps().stream())
                                .toList());
        runningReplicas.forEach(replica -> replica.watchdogs().pause());
    }

    private void onResumeAfterLeaseExpiry(Replica replica) {
        pairs.find(replica.replicaId())
                .ifPresent(member -> member.peerLossHandler().onResumeAfterLeaseExpiry());
    }

    /** Applies the current lease again, so that it also covers newly discovered replicas. */
    private void reapplyLease(Incarnation incarnation) {
        context.leases()
                .deadline(incarnation)
                .ifPresent(deadline -> extendDeadline(incarnation, deadline));
    }

    @Override
    public void setListener(Consumer<ReplicaEvent> newListener) {
        synchronized (pendingEvents) {
            listener = newListener;
            pendingEvents.forEach(newListener);
            pendingEvents.clear();
        }
    }

    /**
     * Delivers the event to the listener, or buffers it until a listener is registered.
     * Thread-safe.
     */
    void publish(ReplicaEvent event) {
        synchronized (pendingEvents) {
            if (listener == null) {
                pendingEvents.add(event);
            } else {
                listener.accept(event);
            }
        }
    }
}
