package dev.belay.qemu;

import dev.belay.decision.cluster.Transfer;
import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.XenHost;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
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

/** Starts replicas, one at a time per VM. A stop cancels queued and running starts. */
final class ReplicaStarts {
    /** A queued or running start that a stop can cancel. */
    static final class Attempt {
        private final RunRight right;
        private volatile boolean aborted;
        private volatile boolean isCopyCanceled;
        private volatile Optional<StartCopy> copy = Optional.empty();

        private Attempt(RunRight right) {
            this.right = right;
        }

        private void checkCopy() {
            if (isCopyCanceled) {
                aborted = true;
            }
            check();
        }

        private void check() {
            if (aborted) {
                throw new HypervisorException(
                        "The start of " + right + " was canceled by a stop request.", false);
            }
        }
    }

    interface AttemptedStart<T> {
        T run(Attempt attempt) throws IOException;
    }

    /** The startup sequence for one kind of replica. */
    interface StartSteps {
        void run(ReplicaStart start) throws IOException;
    }

    private final SharedParts shared;
    private final ReplicaEnds ends;
    private final Consumer<ReplicaEvent> tell;
    private final Set<Attempt> attempts = ConcurrentHashMap.newKeySet();

    ReplicaStarts(SharedParts shared, ReplicaEnds ends, Consumer<ReplicaEvent> tell) {
        this.shared = shared;
        this.ends = ends;
        this.tell = tell;
    }

    <T> CompletionStage<T> attempted(String what, RunRight right, AttemptedStart<T> start) {
        var attempt = new Attempt(right);
        attempts.add(attempt);
        var started = shared.work().inTurn(what, right.vm(), () -> start.run(attempt));
        started.whenComplete((_, _) -> attempts.remove(attempt));
        return started;
    }

    /** Asks the VM's starts up to and including this epoch to abort. Thread-safe. */
    void abort(VmName vm, Epoch upTo) {
        attempts.stream()
                .filter(a -> a.right.vm().equals(vm) && !a.right.epoch().isAfter(upTo))
                .forEach(a -> a.aborted = true);
    }

    /** Aborts this start if it copies a disk. Otherwise it completes. Thread-safe. */
    void cancelCopy(RunRight right) {
        attempts.stream().filter(a -> a.right.equals(right)).forEach(a -> a.isCopyCanceled = true);
    }

    /** Returns the progress of the starts that are copying a disk. */
    Map<VmName, Transfer> transfers() {
        var all = new HashMap<VmName, Transfer>();
        for (var attempt : attempts) {
            attempt.copy
                    .flatMap(StartCopy::transfer)
                    .ifPresent(transfer -> all.put(attempt.right.vm(), transfer));
        }
        return all;
    }

    void abortAll() {
        attempts.forEach(attempt -> attempt.aborted = true);
    }

    /**
     * Returns the replica for the attempt's run right, starting it if necessary. Older replicas of
     * the VM are killed first.
     *
     * @param qemu called only if the replica has to be started
     */
    Replica start(
            Attempt attempt,
            VmSpec spec,
            List<String> taps,
            Supplier<Installation> qemu,
            StartSteps steps)
            throws IOException {
        var right = attempt.right;
        attempt.check();
        var known = shared.replicas().find(right).filter(Replica::isRunning);
        if (known.isPresent()) {
            return known.get();
        }
        var illegal = SpecCheck.illegal(spec);
        if (spec.runsOnXen() != XenHost.isDom0()) {
            throw new HypervisorException(DomainCheck.problems(spec).getFirst(), true).neverRan();
        }
        if (!illegal.isEmpty()) {
            throw new HypervisorException(String.join(" ", illegal), false).neverRan();
        }
        try {
            shared.leases().requireLive(right);
        } catch (HypervisorException e) {
            throw e.neverRan();
        }
        var settings = shared.settings();
        for (var files : ReplicaFiles.of(settings.runDir(), right.vm())) {
            if (files.epoch().isAfter(right.epoch())) {
                throw new HypervisorException(
                        "The start of "
                                + right
                                + " was superseded: this server already has the newer epoch "
                                + files.epoch()
                                + ".",
                        false);
            }
            ends.end(files, StopMode.KILL, taps);
        }
        var installation = qemu.get();
        var files = ReplicaFiles.of(settings.runDir(), right.vm(), right.epoch());
        var replica =
                new Replica(
                        Manifest.starting(
                                right,
                                spec,
                                taps,
                                new DiskFiles(settings).overlaysOf(spec, right.epoch())),
                        files,
                        shared.remains(),
                        tell);
        // Register it now, so that leases granted during startup reach its leashes.
        shared.replicas().add(replica);
        try {
            steps.run(startOf(replica, attempt, installation));
        } catch (IOException | RuntimeException | Error e) {
            shared.replicas().forget(replica);
            throw e;
        }
        return replica;
    }

    ReplicaStart startOf(Replica replica, Attempt attempt, Installation installation) {
        var copy = new StartCopy(shared.bulk(), replica.manifest().spec(), attempt::checkCopy);
        attempt.copy = Optional.of(copy);
        return new ReplicaStart(
                installation,
                shared.confinement(),
                shared.clusterVersion().getAsInt(),
                shared.gate(),
                shared.remains(),
                replica,
                () -> shared.leases().requireLive(replica.right()),
                attempt::check,
                copy);
    }
}
