package dev.belay.qemu;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.pair.SyncTicket;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairRole;
import dev.belay.replica.PairWork;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** {@link PairWork} on QEMU. */
final class QemuPairWork implements PairWork {
    private static final Logger log = LoggerFactory.getLogger(QemuPairWork.class);

    private final SharedParts shared;
    private final InstalledQemu installed;
    private final ReplicaStarts starts;
    private final Pairs pairs;
    private final PairRaises raises;
    private final PairWinners winners;

    QemuPairWork(
            SharedParts shared,
            InstalledQemu installed,
            ReplicaStarts starts,
            Pairs pairs,
            PairRaises raises) {
        this.shared = shared;
        this.installed = installed;
        this.starts = starts;
        this.pairs = pairs;
        this.raises = raises;
        this.winners =
                new PairWinners(
                        shared.settings(),
                        shared.gate(),
                        pairs,
                        raises,
                        shared.leases()::requireLive);
    }

    @Override
    public CompletionStage<PairAddress> prepareSecondary(
            RunRight secondary, RunRight primary, PairPurpose purpose, VmSpec wished, Past past) {
        var spec = shared.images().paths().in(wished);
        return starts.attempted(
                "prepare " + secondary,
                secondary,
                attempt -> {
                    if (purpose != PairPurpose.MIRROR
                            && shared.replicas().find(secondary).isEmpty()) {
                        shared.specCheck()
                                .refuseUnfit(
                                        shared.legs()
                                                .withoutSpentImages(
                                                        shared.images()
                                                                .paths()
                                                                .in(
                                                                        past.withoutSpentImages(
                                                                                spec))));
                        refuseUnproven(spec, purpose);
                    }
                    // A mirror is a storage daemon alone: it has no network cards.
                    var taps =
                            purpose == PairPurpose.MIRROR
                                    ? List.<String>of()
                                    : shared.names().taps(spec);
                    var replica =
                            starts.start(
                                    attempt,
                                    spec,
                                    taps,
                                    () -> shared.qemus().forPeerOf(primary, purpose, spec),
                                    start -> start.runSecond(purpose, primary, past));
                    if (replica.status().pairRole() instanceof PairRole.Alone) {
                        pairs.adopt(replica);
                    }
                    var mirror =
                            pairs.find(secondary)
                                    .filter(half ->
                                            half.state().stage() == PairState.Stage.MIRRORING
                                                    && half.state().at().purpose() != purpose);
                    if (mirror.isPresent()) {
                        prepareMirror(mirror.get(), primary, purpose, spec, attempt);
                    }
                    return pairs.address(secondary);
                });
    }

    private void refuseUnproven(VmSpec spec, PairPurpose purpose) {
        if (purpose == PairPurpose.LOCKSTEP) {
            installed
                    .unproven(spec)
                    .ifPresent(why -> {
                        throw new HypervisorException(why + ".", true).neverRan();
                    });
        }
    }

    /** Prepares a mirror for the guest that runs over its disks, or no more. */
    private void prepareMirror(
            PairHalf mirror,
            RunRight primary,
            PairPurpose purpose,
            VmSpec now,
            ReplicaStarts.Attempt attempt)
            throws IOException {
        var replica = mirror.replica();
        if (purpose == PairPurpose.MIGRATION) {
            // Its media may have changed since the mirror was made.
            var spec = replica.manifest().spec().withCdroms(now.cdroms());
            shared.specCheck().refuseUnfit(shared.legs().withoutSpentImages(spec));
            replica.record(replica.manifest().withSpec(spec));
            mirror.waitsAt(
                    starts.startOf(
                                    replica,
                                    attempt,
                                    shared.qemus().forPeerOf(primary, purpose, spec))
                            .besideMirror(shared.names().taps(spec)));
        } else {
            // First: once the address says "mirror", nobody looks for a guest beside it any more.
            replica.dropGuest();
            mirror.waitsAt(
                    PairAddress.ofMirror(
                            shared.settings().nbdAddress(), replica.manifest().nbdPort()));
        }
    }

    @Override
    public CompletionStage<List<Timing>> raise(
            RunRight primary,
            RunRight secondary,
            PairAddress at,
            BiConsumer<CopyStage, Integer> progress) {
        raises.newRaise(primary, secondary)
                .ifPresent(raise ->
                        shared.work()
                                .inTurn(
                                        "sync " + primary,
                                        primary.vm(),
                                        () -> raise(raise, at, progress))
                                .whenComplete((timings, failure) -> {
                                    if (failure == null) {
                                        raise.done().complete(timings);
                                    } else {
                                        raise.done().completeExceptionally(failure);
                                    }
                                }));
        return raises.raiseOf(secondary);
    }

    private List<Timing> raise(
            PairRaises.Raise raise, PairAddress at, BiConsumer<CopyStage, Integer> progress)
            throws IOException {
        var replica = shared.replicas().requireRunning(raise.primary());
        if (!at.isMirror()) {
            refuseUnproven(replica.manifest().spec(), at.purpose());
            replica.media()
                    .whyNoCopy()
                    .or(replica.libvirt()::liveChange)
                    .ifPresent(why -> {
                        // The other copy has what is wished in its drives.
                        throw new HypervisorException(why, false);
                    });
            if (replica.manifest().spec().adopted().isEmpty()) {
                installed.refuseUnlike(replica, raise.secondary(), at.purpose());
            }
        }
        var access = new ReplicaAccess(shared.settings(), replica);
        access.toPeer(at);
        try (var ticket = SyncTicket.of(shared.bulk(), replica.manifest().spec(), at.purpose())) {
            return raises.raise(raise, replica, at, ticket, progress);
        } finally {
            if (pairs.find(replica.right()).isEmpty()) {
                access.afterPeerLeft();
            }
        }
    }

    @Override
    public CompletionStage<Void> inLockstep(RunRight secondary, RunRight primary) {
        return pairs.following(secondary, primary);
    }

    @Override
    public CompletionStage<List<Timing>> goSolo(RunRight winner, RunRight loser) {
        raises.abort(loser);
        return shared.work()
                .inTurn(
                        "switch to standalone operation for " + winner,
                        winner.vm(),
                        () -> {
                            shared.replicas().requireRunning(winner);
                            return winners.goSolo(winner, loser);
                        });
    }

    @Override
    public CompletionStage<Void> borrowDisks(RunRight primary, RunRight holder) {
        if (pairs.find(primary).filter(PairHalf::isBorrowing).isPresent()) {
            raises.abort(holder);
        }
        return shared.work()
                .stepInTurn(
                        "switch " + primary + " to the disks of " + holder,
                        primary.vm(),
                        () -> {
                            shared.replicas().requireRunning(primary);
                            pairs.borrowDisks(primary, holder);
                        });
    }

    /** Beside other work on the VM: a real failover does not wait for it. */
    @Override
    public CompletionStage<Void> passCheckpoint(RunRight primary, RunRight secondary) {
        CompletionStage<Void> passed =
                VmWork.inBackground(
                        "checkpoint " + primary,
                        () -> {
                            pairs.passCheckpoint(primary, secondary);
                            return VmWork.none();
                        });
        passed.whenComplete((_, failure) -> {
            if (failure != null) {
                log.warn("{} is handing over without a checkpoint", primary, failure);
            }
        });
        return passed;
    }

    @Override
    public boolean partnerSilent(RunRight replica) {
        return pairs.partnerSilent(replica);
    }

    /** This also corrects what an earlier process of the node let out. */
    @Override
    public void levelIs(RunRight right, Level level) {
        pairs.find(right).ifPresent(PairHalf::asked);
        boolean onlyCompared = level == Level.SYSTEM;
        if (letsOutOther(right, onlyCompared)) {
            shared.work()
                    .stepInTurn(
                            "update the packet filter of " + right + " for its protection level",
                            right.vm(),
                            () -> {
                                if (letsOutOther(right, onlyCompared)) {
                                    shared.gate()
                                            .letOut(
                                                    shared.replicas().requireRunning(right).taps(),
                                                    onlyCompared);
                                }
                            })
                    .whenComplete((_, failure) -> {
                        if (failure != null) {
                            log.warn("Packet filter update failed; retrying shortly", failure);
                        }
                    });
        }
    }

    /**
     * Whether it lets out other packets than it should. A half lets out what lockstep compares,
     * whatever the level.
     */
    private boolean letsOutOther(RunRight right, boolean onlyCompared) {
        return shared.replicas()
                .find(right)
                .filter(Replica::isRunning)
                .filter(_ -> !pairs.isHalf(right))
                .filter(replica ->
                        !replica.taps().stream()
                                .allMatch(tap -> shared.gate().guards(tap, onlyCompared)))
                .isPresent();
    }

    @Override
    public void lockstepStored(RunRight replica, RunRight partner) {
        pairs.find(replica)
                .map(PairHalf::vouching)
                .filter(vouching -> vouching.beginsToNote(partner))
                .ifPresent(vouching ->
                        shared.work()
                                .stepInTurn(
                                        "record that " + replica + " is in lockstep",
                                        replica.vm(),
                                        vouching::noteStored)
                                .whenComplete((_, _) -> vouching.noted()));
    }

    @Override
    public boolean isPaused(RunRight replica) {
        return shared.replicas().find(replica).filter(one -> one.leashes().isPaused()).isPresent();
    }

    @Override
    public boolean vouchesFor(RunRight replica, RunRight partner) {
        return !shared.leases().isOver(replica.incarnation())
                && pairs.find(replica)
                        .filter(half -> half.vouching().vouchesFor(partner))
                        .isPresent();
    }

    @Override
    public void extendByPartner(RunRight replica, RunRight partner, long deadline) {
        if (!shared.leases().isOver(replica.incarnation())) {
            pairs.find(replica)
                    .ifPresent(half -> half.vouching().extendByPartner(partner, deadline));
        }
    }

    @Override
    public void keepPairs(Incarnation incarnation, Duration longer) {
        if (!shared.leases().isOver(incarnation)) {
            pairs.keep(incarnation, longer);
        }
    }

    @Override
    public boolean isKept(RunRight replica) {
        return pairs.find(replica).filter(PairHalf::isKept).isPresent();
    }
}
