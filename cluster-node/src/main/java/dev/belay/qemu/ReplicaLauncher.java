package dev.belay.qemu;

import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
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
import dev.belay.replica.StopMode;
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
 * Starts replicas (VM processes), one at a time per VM. A stop request cancels all queued or
 * running start attempts.
 */
final class ReplicaLauncher {
    /** A cancelable attempt to start a replica. */
    static final class Attempt {
        private final RunRight runRight;
        private volatile boolean aborted;
        private volatile boolean isDiskCopyCanceled;
        private volatile Optional<StartupCopyTracker> copyTracker = Optional.empty();

        private Attempt(RunRight runRight) {
            this.runRight = runRight;
        }

        private void throwIfDiskCopyCanceled() {
            if (isDiskCopyCanceled) {
                aborted = true;
            }
            throwIfAborted();
        }

        private void throwIfAborted() {
            if (aborted) {
                throw new HypervisorException(
                        "The start of " + runRight + " was canceled by a stop request.", false);
            }
        }
    }

    interface StartTask<T> {
        T run(Attempt attempt) throws IOException;
    }

    /** The startup sequence for one kind of replica. */
    interface StartSteps {
        void run(ReplicaStartSequence sequence) throws IOException;
    }

    private final HypervisorContext context;
    private final ReplicaTerminator terminator;
    private final Consumer<ReplicaEvent> listener;
    private final Set<Attempt> attempts = ConcurrentHashMap.newKeySet();

    ReplicaLauncher(
            HypervisorContext context,
            ReplicaTerminator terminator,
            Consumer<ReplicaEvent> listener) {
        this.context = context;
        this.terminator = terminator;
        this.listener = listener;
    }

    <T> CompletionStage<T> submit(String description, RunRight runRight, StartTask<T> task) {
        var attempt = new Attempt(runRight);
        attempts.add(attempt);
        var result =
                context.workQueue().submit(description, runRight.vm(), () -> task.run(attempt));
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
                        attempt.runRight.vm().equals(vm)
                                && !attempt.runRight.epoch().isAfter(maxEpoch))
                .forEach(attempt -> attempt.aborted = true);
    }

    /** Aborts the start attempt only if it has to copy a disk. Thread-safe. */
    void cancelDiskCopy(RunRight runRight) {
        attempts.stream()
                .filter(attempt -> attempt.runRight.equals(runRight))
                .forEach(attempt -> attempt.isDiskCopyCanceled = true);
    }

    /** Returns the progress of each start attempt that is copying a disk. */
    Map<VmName, TransferProgress> transfers() {
        var transfers = new HashMap<VmName, TransferProgress>();
        for (var attempt : attempts) {
            attempt.copyTracker
                    .flatMap(StartupCopyTracker::progress)
                    .ifPresent(transfer -> transfers.put(attempt.runRight.vm(), transfer));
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
            Attempt attempt,
            VmSpec spec,
            List<String> taps,
            Supplier<QemuInstallation> installationSupplier,
            StartSteps steps)
            throws IOException {
        var runRight = attempt.runRight;
        attempt.throwIfAborted();
        var existing = context.replicas().find(runRight).filter(Replica::isRunning);
        if (existing.isPresent()) {
            return existing.get();
        }
        var specErrors = SpecCheck.validate(spec);
        if (spec.runsOnXen() != XenHost.isDom0()) {
            throw new HypervisorException(DomainCheck.problems(spec).getFirst(), true)
                    .withGuestNeverRan();
        }
        if (!specErrors.isEmpty()) {
            throw new HypervisorException(String.join(" ", specErrors), false).withGuestNeverRan();
        }
        try {
            context.leases().requireValid(runRight);
        } catch (HypervisorException e) {
            throw e.withGuestNeverRan();
        }
        var settings = context.settings();
        for (var files : ReplicaFiles.listForVm(settings.runDir(), runRight.vm())) {
            if (files.epoch().isAfter(runRight.epoch())) {
                throw new HypervisorException(
                        "The start of "
                                + runRight
                                + " was superseded: this server already has the newer epoch "
                                + files.epoch()
                                + ".",
                        false);
            }
            terminator.terminate(files, StopMode.KILL, taps);
        }
        var installation = installationSupplier.get();
        var files = ReplicaFiles.of(settings.runDir(), runRight.vm(), runRight.epoch());
        var replica =
                new Replica(
                        Manifest.starting(
                                runRight,
                                spec,
                                taps,
                                new DiskFiles(settings).ephemeralOverlays(spec, runRight.epoch())),
                        files,
                        context.cleaner(),
                        listener);
        // Register the replica now, so that leases granted during startup reach its watchdogs.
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
            Replica replica, Attempt attempt, QemuInstallation installation) {
        var copyTracker =
                new StartupCopyTracker(
                        context.bulkQueue(), replica.spec(), attempt::throwIfDiskCopyCanceled);
        attempt.copyTracker = Optional.of(copyTracker);
        return new ReplicaStartSequence(
                installation,
                context.confinement(),
                context.clusterVersion().getAsInt(),
                context.packetFilter(),
                context.cleaner(),
                replica,
                () -> context.leases().requireValid(replica.runRight()),
                attempt::throwIfAborted,
                copyTracker);
    }
}
