package dev.belay.qemu;

import dev.belay.decision.DiskJob;
import dev.belay.decision.Past;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.pair.DiskResize;
import dev.belay.qemu.replica.Replica;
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
 * {@link Replicas} on QEMU. Every replica whose start was answered with success ends with exactly
 * one {@code Ended}, also when its end was asked for.
 */
final class QemuReplicas implements Replicas {
    private final SharedParts shared;
    private final ReplicaStarts starts;
    private final ReplicaEnds ends;
    private final Pairs pairs;
    private final PairRaises raises;
    private final FoundReplicas found;

    /** What happened before anybody observed; the lock of {@code observer} too. */
    private final List<ReplicaEvent> unheard = new ArrayList<>();

    private @Nullable Consumer<ReplicaEvent> observer;

    QemuReplicas(
            SharedParts shared,
            ReplicaStarts starts,
            ReplicaEnds ends,
            Pairs pairs,
            PairRaises raises,
            Consumer<ReplicaEvent> tell) {
        this.shared = shared;
        this.starts = starts;
        this.ends = ends;
        this.pairs = pairs;
        this.raises = raises;
        this.found = new FoundReplicas(shared, pairs, raises, this::extendAgain, tell);
    }

    @Override
    public CompletionStage<ReplicaStatus> start(RunRight right, VmSpec spec, Past past) {
        return starts.attempted(
                "start " + right,
                right,
                attempt ->
                        starts.start(
                                        attempt,
                                        shared.images().paths().in(spec),
                                        shared.names().taps(spec),
                                        shared.qemus()::forNew,
                                        start -> start.run(past))
                                .status());
    }

    @Override
    public CompletionStage<Optional<String>> stop(VmName vm, Epoch upTo, StopMode mode) {
        starts.abort(vm, upTo);
        raises.abort(vm, upTo);
        return VmWork.inBackground("stop " + vm + " " + upTo, () -> ends.stop(vm, upTo, mode));
    }

    @Override
    public CompletionStage<List<ReplicaStatus>> adopt() {
        return VmWork.inBackground("adopt", found::adopt);
    }

    @Override
    public CompletionStage<Void> clean() {
        shared.leases().endAll();
        starts.abortAll();
        raises.abortAll();
        return VmWork.inBackground(
                "clean",
                () -> {
                    ends.clean();
                    return VmWork.none();
                });
    }

    @Override
    public CompletionStage<Void> setDisksAside() {
        return VmWork.inBackground(
                "set aside the disks of a previous cluster",
                () -> {
                    shared.legs().leaveAll();
                    shared.images().leaveAll();
                    return VmWork.none();
                });
    }

    @Override
    public CompletionStage<Void> distrustDisks() {
        return VmWork.inBackground(
                "mark the local disks as outdated",
                () -> {
                    shared.legs().distrustAll();
                    return VmWork.none();
                });
    }

    @Override
    public CompletionStage<Void> keepCopies() {
        return VmWork.inBackground(
                "flush the disk copies",
                () -> {
                    if (running().isEmpty()) {
                        shared.legs().sync();
                    }
                    return VmWork.none();
                });
    }

    @Override
    public List<ReplicaStatus> running() {
        return Stream.concat(
                        shared.replicas().all().stream()
                                .filter(Replica::isThere)
                                .map(Replica::status),
                        found.unburied().stream())
                .toList();
    }

    @Override
    public Optional<String> trouble(RunRight replica) {
        return shared.replicas().find(replica).flatMap(Replica::trouble);
    }

    @Override
    public void putIn(RunRight right, List<CdromSpec> drives) {
        shared.replicas()
                .find(right)
                .filter(Replica::leadsGuest)
                .filter(_ -> !pairs.isHalf(right))
                .ifPresent(replica -> replica.media().want(shared.images().paths().in(drives)));
    }

    @Override
    public CompletionStage<Void> grow(RunRight right, List<DiskSpec> disks) {
        // A backup's snapshot sits on the nodes that are replaced.
        if (!shared.saved().add(right.vm())) {
            return CompletableFuture.failedFuture(
                    new HypervisorException("A backup or resize is in progress.", false));
        }
        return shared.work()
                .stepInTurn(
                        "resize the disks of " + right,
                        right.vm(),
                        () -> {
                            var replica =
                                    shared.replicas()
                                            .find(right)
                                            .filter(Replica::leadsGuest)
                                            .filter(_ -> !pairs.isHalf(right))
                                            .orElseThrow(() ->
                                                    new HypervisorException(
                                                            "The VM does not run here alone.",
                                                            false));
                            try {
                                new DiskResize(shared.settings(), replica).to(disks);
                                replica.resized(Optional.empty());
                            } catch (IOException | RuntimeException e) {
                                replica.resized(
                                        Optional.of(
                                                "A disk could not be resized, and has no mirror until it is. Belay retries, and a restart also resizes it. Cause: "
                                                        + e.getMessage()));
                                throw e;
                            }
                        })
                .whenComplete((_, _) -> shared.saved().remove(right.vm()));
    }

    @Override
    public boolean isRunning(DiskJob job) {
        return switch (job.kind()) {
            case BACKUP, SNAPSHOT -> shared.saved().contains(job.copy().vm());
            case VERIFICATION -> shared.verifying().contains(job.copy().vm());
        };
    }

    @Override
    public void cancelCopy(RunRight right) {
        starts.cancelCopy(right);
    }

    @Override
    public void extend(Incarnation incarnation, long deadline) {
        if (!shared.leases().grant(incarnation, deadline)) {
            return;
        }
        found.extend(incarnation, deadline);
        var taps = new ArrayList<String>();
        for (var replica : shared.replicas().all()) {
            if (replica.right().incarnation().equals(incarnation)) {
                replica.leashes().grant(deadline, () -> wakes(replica));
                if (replica.isRunning()) {
                    taps.addAll(replica.taps());
                }
            }
        }
        shared.gate().open(taps, deadline);
    }

    @Override
    public void holdStill() {
        shared.leases().forget();
        var running = shared.replicas().all().stream().filter(Replica::isRunning).toList();
        shared.gate()
                .closeUntilGrant(running.stream().flatMap(one -> one.taps().stream()).toList());
        running.forEach(replica -> replica.leashes().pause());
    }

    private void wakes(Replica replica) {
        pairs.find(replica.right()).ifPresent(half -> half.loss().wakes());
    }

    /** A lease that was granted to this process a moment before counts for what it finds, too. */
    private void extendAgain(Incarnation incarnation) {
        shared.leases().granted(incarnation).ifPresent(deadline -> extend(incarnation, deadline));
    }

    @Override
    public void observe(Consumer<ReplicaEvent> newObserver) {
        synchronized (unheard) {
            observer = newObserver;
            unheard.forEach(newObserver);
            unheard.clear();
        }
    }

    /** Tells whoever observes, now or as soon as somebody does. Any thread. */
    void tell(ReplicaEvent event) {
        synchronized (unheard) {
            if (observer == null) {
                unheard.add(event);
            } else {
                observer.accept(event);
            }
        }
    }
}
