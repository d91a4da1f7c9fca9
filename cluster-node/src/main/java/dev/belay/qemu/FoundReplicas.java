package dev.belay.qemu;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.os.Waiting;
import dev.belay.qemu.backup.Backup;
import dev.belay.qemu.network.Ipv6Rule;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.replica.FoundLeashes;
import dev.belay.qemu.replica.LeashStatus;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.Manifest.Phase;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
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
 * What an earlier process of the node left in the run folder: adopts what lives, and buries what
 * does not.
 */
final class FoundReplicas {
    private static final Logger log = LoggerFactory.getLogger(FoundReplicas.class);
    private static final Duration ADOPT_LIMIT = Duration.ofSeconds(3);
    private static final Duration BURY_AGAIN = Duration.ofSeconds(2);

    private final SharedParts shared;
    private final Pairs pairs;
    private final PairRaises raises;

    /** Extends what runs by the lease that this process holds for it, if any. */
    private final Consumer<Incarnation> extendAgain;

    private final Consumer<ReplicaEvent> tell;

    /** Replicas that do not run, but whose remains cannot be cleared away yet. */
    private final Map<ReplicaFiles, ReplicaStatus> unburied = new ConcurrentHashMap<>();

    private volatile List<FoundLeashes> unattached = List.of();

    FoundReplicas(
            SharedParts shared,
            Pairs pairs,
            PairRaises raises,
            Consumer<Incarnation> extendAgain,
            Consumer<ReplicaEvent> tell) {
        this.shared = shared;
        this.pairs = pairs;
        this.raises = raises;
        this.extendAgain = extendAgain;
        this.tell = tell;
    }

    Collection<ReplicaStatus> unburied() {
        return unburied.values();
    }

    /** Passes a grant on to the instances that {@link #adopt} is still working on. */
    void extend(Incarnation incarnation, long deadline) {
        unattached.forEach(leashes -> leashes.extend(incarnation, deadline));
    }

    /**
     * All that live are known, and so get every grant, before the first of them is talked to: one
     * that hangs costs none of the others anything.
     */
    List<ReplicaStatus> adopt() {
        var all = ReplicaFiles.all(shared.settings().runDir());
        unattached = all.stream().flatMap(files -> FoundLeashes.of(files).stream()).toList();
        try {
            unattached.stream().map(FoundLeashes::incarnation).distinct().forEach(extendAgain);
            log.info("instances to reattach: {}", unattached.size());
            return adopt(all);
        } finally {
            unattached = List.of();
        }
    }

    private List<ReplicaStatus> adopt(List<ReplicaFiles> all) {
        var found = new ArrayList<CompletionStage<Optional<ReplicaStatus>>>();
        for (var files : all) {
            var alive = manifest(files).flatMap(manifest -> alive(files, manifest));
            found.add(
                    alive.isPresent()
                            ? CompletableFuture.completedFuture(alive)
                            : shared.work()
                                    .inTurn(
                                            "clean up " + files.vm(),
                                            files.vm(),
                                            () -> buryOrKeep(files)));
        }
        return found.stream().flatMap(one -> Waiting.reply(one).stream()).toList();
    }

    /** Takes over a replica that lives, and returns its status; empty: it does not live. */
    private Optional<ReplicaStatus> alive(ReplicaFiles files, Manifest manifest) {
        var known = shared.replicas().find(manifest.right());
        if (known.isPresent()) {
            return known.map(Replica::status);
        }
        if (manifest.phase() != Phase.RUNNING
                || !lifeline(files, manifest)
                        .map(leashed -> leashed.program().isAlive())
                        .orElse(false)) {
            return Optional.empty();
        }
        var replica = new Replica(manifest, files, shared.remains(), tell);
        shared.replicas().add(replica);
        shared.gate().adopt(replica.taps());
        var half = adoptPair(replica);
        var leading =
                half.filter(pair ->
                        !pair.state().isSecondary()
                                && pair.state().at().purpose() == PairPurpose.LOCKSTEP);
        recallIpv6(replica, leading.isPresent());
        extendAgain.accept(replica.right().incarnation());
        log.info("{} is still running; reattaching", replica.right());
        Thread.ofVirtual()
                .name("adopt " + replica.right())
                .start(() -> {
                    replica.connections().adopt(ADOPT_LIMIT);
                    half.filter(pair -> pair.state().stage() == PairState.Stage.RAISING)
                            .ifPresent(this::endRaise);
                    leading.filter(pair -> pair.state().isJoined()).ifPresent(this::holdIpv6);
                    half.filter(PairHalf::isBorrowing).ifPresent(this::goOnBorrowing);
                    // Whoever waited for a backup went with the earlier process.
                    Backup.clearAfter(replica, () -> shared.saved().contains(replica.right().vm()));
                });
        return Optional.of(replica.status());
    }

    /** The packet filter's rules are rebuilt from this later. */
    private void recallIpv6(Replica replica, boolean isPrimary) {
        for (int k = 0; k < replica.taps().size(); k++) {
            var rule = Ipv6Rule.standalone(replica.manifest().spec().nics().get(k));
            shared.gate()
                    .setIpv6(
                            replica.taps().get(k),
                            isPrimary && rule == Ipv6Rule.PASS ? Ipv6Rule.HOLD : rule);
        }
    }

    /** QEMU may not be answering yet, so this retries for as long as the instance runs. */
    private void holdIpv6(PairHalf half) {
        var replica = half.replica();
        do {
            try {
                half.heldIpv6().start();
                return;
            } catch (IOException | RuntimeException e) {
                log.warn("{}: IPv6 is blocked; retrying: {}", replica.right(), e.toString());
            }
        } while (Waiting.millis(ADOPT_LIMIT.toMillis())
                && replica.isRunning()
                && !replica.isReleased());
    }

    /** A mirror lives by its disks, whatever became of a QEMU that waited there for its guest. */
    private static Optional<Manifest.Leashed> lifeline(ReplicaFiles files, Manifest manifest) {
        try {
            return PairState.read(files)
                            .filter(pair -> pair.stage() == PairState.Stage.MIRRORING)
                            .isPresent()
                    ? manifest.storage()
                    : manifest.main();
        } catch (IOException e) {
            log.warn("{}: cannot read the replication state", manifest.right(), e);
            return manifest.main();
        }
    }

    private Optional<PairHalf> adoptPair(Replica replica) {
        try {
            return pairs.adopt(replica);
        } catch (IOException e) {
            // It may be a secondary: nothing of it gets out before somebody has looked.
            shared.gate().mute(replica.taps());
            log.error(
                    "{}: cannot read the replication state, so its network output is blocked. Stop and start the VM.",
                    replica.right(),
                    e);
            return Optional.empty();
        }
    }

    /**
     * Lets a guest go on that borrows its disks: an earlier process may have died before it did.
     */
    private void goOnBorrowing(PairHalf half) {
        try {
            shared.work().aloneStep(half.replica().right().vm(), half::borrowDisks);
        } catch (IOException | RuntimeException e) {
            log.warn("{} could not resume on the other server's disks", half.replica().right(), e);
        }
    }

    private void endRaise(PairHalf half) {
        try {
            shared.work().aloneStep(half.replica().right().vm(), () -> raises.endRaiseOnce(half));
        } catch (IOException | RuntimeException e) {
            log.error(
                    "{}: could not roll back an interrupted sync; will retry when ordered to run standalone",
                    half.replica().right(),
                    e);
        }
    }

    /**
     * Clears a dead replica away. If that fails it counts as running, and keeps no other from being
     * adopted.
     */
    private Optional<ReplicaStatus> buryOrKeep(ReplicaFiles files) {
        try {
            return bury(files);
        } catch (IOException | RuntimeException e) {
            var why =
                    "the instance has exited, but counts as running because cleanup failed: "
                            + (e instanceof HypervisorException ? e.getMessage() : e.toString());
            log.error(
                    "{} {}: {} Retrying every {} s; other VMs on this server are not affected.",
                    files.vm(),
                    files.epoch(),
                    why,
                    BURY_AGAIN.toSeconds());
            var right = manifest(files).map(Manifest::right);
            var status = right.map(one -> new ReplicaStatus(one, true, why));
            if (status.isPresent() && unburied.put(files, status.get()) == null) {
                Thread.ofVirtual()
                        .name("bury-" + files.vm())
                        .start(() -> keepBurying(files, right.get()));
            }
            return status;
        }
    }

    private void keepBurying(ReplicaFiles files, RunRight right) {
        while (Waiting.millis(BURY_AGAIN.toMillis())) {
            try {
                var buried = shared.work().alone(files.vm(), () -> bury(files));
                unburied.remove(files);
                tell.accept(
                        new ReplicaEvent.Ended(
                                right,
                                Cause.DIED,
                                buried.map(ReplicaStatus::detail)
                                        .orElse("the instance was cleaned up")));
                return;
            } catch (IOException | RuntimeException e) {
                log.debug("{}: cleanup failed again", right, e);
            }
        }
    }

    private Optional<ReplicaStatus> bury(ReplicaFiles files) throws IOException {
        var read = manifest(files);
        if (read.isEmpty()) {
            // Not even its manifest was whole: nothing was started.
            shared.remains().clear(files, read);
            files.delete();
            return Optional.empty();
        }
        return Optional.of(bury(new Replica(read.get(), files, shared.remains(), tell)));
    }

    /**
     * Notes the end of a replica that ended while no process looked, or was never started to the
     * end.
     */
    private ReplicaStatus bury(Replica replica) throws IOException {
        var files = replica.files();
        var manifest = replica.manifest();
        if (manifest.phase() != Phase.ENDED) {
            var how =
                    manifest.phase() == Phase.STARTING
                            ? "startup was interrupted"
                            : howItEnded(files, manifest);
            shared.remains().clear(files, Optional.of(manifest));
            manifest = manifest.toEnded(how);
            manifest.write(files.manifest());
        } else {
            // Kept for a successor that this node's last process did not live to start.
            shared.remains().removeTaps(manifest);
        }
        return new ReplicaStatus(manifest.right(), false, manifest.ended().orElse("ended"));
    }

    private static String howItEnded(ReplicaFiles files, Manifest manifest) {
        return LeashStatus.read(files.leashStatus(manifest.mainRole()))
                .map(status -> manifest.program() + ": " + status.words())
                .orElse(manifest.program() + " exited with unknown status");
    }

    static Optional<Manifest> manifest(ReplicaFiles files) {
        try {
            return Manifest.read(files.manifest());
        } catch (IOException e) {
            log.error("Cannot read the manifest in {}", files.dir(), e);
            return Optional.empty();
        }
    }
}
