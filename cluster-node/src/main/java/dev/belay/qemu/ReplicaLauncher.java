package dev.belay.qemu;

import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Starts replicas (VM processes), one at a time per VM. A stop request can abort both queued and
 * running start attempts.
 */
final class ReplicaLauncher {
    static final class StartAttempt {
        private final ReplicaId replicaId;
        private volatile boolean aborted;
        private volatile boolean isDiskCopyCanceled;
        private volatile Optional<QueuedCopyTracker> copyTracker = Optional.empty();

        private StartAttempt(ReplicaId replicaId) {
            this.replicaId = replicaId;
        }

        private void throwIfAbortedOrCopyCanceled() {
            if (isDiskCopyCanceled) {
                aborted = true;
            }
            throwIfAborted();
        }

        private void throwIfAborted() {
            if (aborted) {
                throw new HypervisorException(
                        "The start of " + replicaId + " was canceled by a stop request.", false);
            }
        }
    }

    interface StartTask<T> {
        T run(StartAttempt attempt) throws IOException;
    }

    /** The steps of a {@code ReplicaStartSequence} that one kind of replica needs. */
    interface StartSteps {
        void run(ReplicaStartSequence sequence) throws IOException;
    }

    private final HypervisorContext context;
    private final ReplicaTerminator terminator;
    private final Consumer<ReplicaEvent> listener;
    private final Set<StartAttempt> attempts = ConcurrentHashMap.newKeySet();

    ReplicaLauncher(
            HypervisorContext context,
            ReplicaTerminator terminator,
            Consumer<ReplicaEvent> listener) {
        this.context = context;
        this.terminator = terminator;
        this.listener = listener;
    }

    <T> CompletionStage<T> submit(String description, ReplicaId replicaId, StartTask<T> task) {
        var attempt = new StartAttempt(replicaId);
        attempts.add(attempt);
        var result =
                context.workQueue().submit(description, replicaId.vm(), () -> task.run(attempt));
        result.whenComplete((_, _) -> attempts.remove(attempt));
        return result;
    }

    /**
     * Aborts the VM's start attempts up to and including the given epoch (instance number). Does
     * not wait for them. Thread-safe.
     */
    void abort(VmName vm, Epoch maxEpoch) {
        attempts.stream()
                .filter(attempt ->
                        attempt.replicaId.vm().equals(vm)
                                && !attempt.replicaId.epoch().isAfter(maxEpoch))
                .forEach(attempt -> attempt.aborted = true);
    }

    /** Aborts the start attempt only if it has to copy a disk. Thread-safe. */
    void cancelDiskCopy(ReplicaId replicaId) {
        attempts.stream()
                .filter(attempt -> attempt.replicaId.equals(replicaId))
                .forEach(attempt -> attempt.isDiskCopyCanceled = true);
    }

    /** Returns the progress of each start attempt that is copying a disk. */
    Map<VmName, TransferProgress> transfers() {
        var transfers = new HashMap<VmName, TransferProgress>();
        for (var attempt : attempts) {
            attempt.copyTracker
                    .flatMap(QueuedCopyTracker::progress)
                    .ifPresent(transfer -> transfers.put(attempt.replicaId.vm(), transfer));
        }
        return transfers;
    }

    void abortAll() {
        attempts.forEach(attempt -> attempt.aborted = true);
    }

    /**
     * Returns the attempt's replica, and starts it if it is not running yet. Older replicas of the
     * VM are killed first.
     *
     * @param installationSupplier called only if the replica has to be started
     */
    Replica start(
            StartAttempt attempt,
            VmSpec spec,
            List<String> tapDevices,
            Supplier<QemuInstallation> installationSupplier,
            StartSteps steps)
            throws IOException {
        var replicaId = attempt.replicaId;
        attempt.throwIfAborted();
        var existing = context.replicas().find(replicaId).filter(Replica::isRunning);
        if (existing.isPresent()) {
            return existing.get();
        }
        var specProblems = SpecCheck.validate(spec);
        if (spec.runsOnXen() != XenHost.isDom0()) {
            throw new HypervisorException(DomainCheck.problems(spec).getFirst(), true)
                    .withGuestNeverRan();
        }
        if (!specProblems.isEmpty()) {
            throw new HypervisorException(String.join(" ", specProblems), false)
                    .withGuestNeverRan();
        }
        try {
            context.leases().requireValidDeadline(replicaId);
        } catch (HypervisorException e) {
            throw e.withGuestNeverRan();
        }
        var settings = context.settings();
        for (var files : ReplicaFiles.listForVm(settings.runDir(), replicaId.vm())) {
            if (files.epoch().isAfter(replicaId.epoch())) {
                throw new HypervisorException(
                        "The start of "
                                + replicaId
                                + " was superseded: this server already has the newer epoch "
                                + files.epoch()
                                + ".",
                        false);
            }
            terminator.terminate(files, tapDevices);
        }

        var installation = installationSupplier.get();
        var files = ReplicaFiles.of(settings.runDir(), replicaId.vm(), replicaId.epoch());
        var replica =
                new Replica(
                        Manifest.starting(
                                replicaId,
                                spec,
                                tapDevices,
                                new DiskFiles(settings).ephemeralOverlays(spec, replicaId.epoch())),
                        files,
                        context.cleaner(),
                        listener);
        // Register the replica now, so that its watchdogs receive the lease renewals that arrive
        // during startup.
        context.replicas().add(replica);
        try {
            steps.run(newStartSequence(replica, attempt, installation));
        } catch (IOException | RuntimeException | Error e) {
            context.replicas().remove(replica);
            throw e;
        }
        return replica;
    }

    ReplicaStartSequence newStartSequence(
            Replica replica, StartAttempt attempt, QemuInstallation installation) {
        context.isolatedGuests().yieldTo(replica.replicaId().vm());
        var copyTracker =
                new QueuedCopyTracker(
                        context.bulkQueue(), replica.spec(), attempt::throwIfAbortedOrCopyCanceled);
        attempt.copyTracker = Optional.of(copyTracker);
        return new ReplicaStartSequence(
                installation,
                context.confinement(),
                context.packetFilter(),
                context.cleaner(),
                replica,
                () -> context.leases().requireValidDeadline(replica.replicaId()),
                attempt::throwIfAborted,
                copyTracker);
    }
}
