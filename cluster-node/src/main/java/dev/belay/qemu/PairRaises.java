package dev.belay.qemu;

import dev.belay.decision.CopyStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.cluster.Transfer;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.pair.ColoPrimary;
import dev.belay.qemu.pair.ColoRaise;
import dev.belay.qemu.pair.CopyPace;
import dev.belay.qemu.pair.GuestSending;
import dev.belay.qemu.pair.MigrationSource;
import dev.belay.qemu.pair.MirrorRaise;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.pair.RaiseNews;
import dev.belay.qemu.pair.SyncTicket;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises: brings a running replica together with one on another server (a second copy in lockstep,
 * a mirror of its disks, or where it migrates to), and undoes what failed. Whoever calls does so
 * for one VM at a time, except where it says otherwise.
 */
final class PairRaises {
    private static final Logger log = LoggerFactory.getLogger(PairRaises.class);

    private final QemuSettings settings;
    private final Gate gate;
    private final Pairs pairs;

    /** The deadline of a right's lease; fails when it is over. */
    private final ToLongFunction<RunRight> lease;

    /** By the secondary, which is used for one raise only. */
    private final Map<RunRight, Raise> raises = new ConcurrentHashMap<>();

    /** Secondaries that were let go: nobody is raised with them again. */
    private final Set<RunRight> spent = ConcurrentHashMap.newKeySet();

    PairRaises(QemuSettings settings, Gate gate, Pairs pairs, ToLongFunction<RunRight> lease) {
        this.settings = settings;
        this.gate = gate;
        this.pairs = pairs;
        this.lease = lease;
    }

    /** One raise, going on or over, which a stop or the pair's end must be able to overtake. */
    static final class Raise {
        private final RunRight primary;
        private final RunRight secondary;
        private final CompletableFuture<List<Timing>> done = new CompletableFuture<>();
        private final CopyPace pace = new CopyPace();
        private volatile boolean aborted;

        private Raise(RunRight primary, RunRight secondary) {
            this.primary = primary;
            this.secondary = secondary;
        }

        RunRight primary() {
            return primary;
        }

        RunRight secondary() {
            return secondary;
        }

        CompletableFuture<List<Timing>> done() {
            return done;
        }

        private void check() {
            if (aborted) {
                throw new HypervisorException("canceled by a newer request", false);
            }
        }
    }

    /** A raise to be done now; empty: it is known, and {@link #raiseOf} it answers. Any thread. */
    Optional<Raise> newRaise(RunRight primary, RunRight secondary) {
        if (borrows(primary)) {
            // It became its mirror, or did not get the guest the last time.
            raises.computeIfPresent(
                    secondary, (_, earlier) -> earlier.done.isDone() ? null : earlier);
        }
        raises.values()
                .removeIf(old ->
                        old.primary.vm().equals(primary.vm())
                                && !old.secondary.equals(secondary)
                                && old.done.isDone());
        if (spent.contains(secondary)) {
            return Optional.empty();
        }
        var fresh = new Raise(primary, secondary);
        return raises.putIfAbsent(secondary, fresh) == null ? Optional.of(fresh) : Optional.empty();
    }

    private boolean borrows(RunRight primary) {
        return pairs.find(primary).filter(PairHalf::isBorrowing).isPresent();
    }

    CompletableFuture<List<Timing>> raiseOf(RunRight secondary) {
        var raise = raises.get(secondary);
        return raise == null
                ? CompletableFuture.failedFuture(isOver(secondary))
                : raise.done.copy();
    }

    private static HypervisorException isOver(RunRight secondary) {
        return new HypervisorException("The sync with " + secondary + " has already ended.", false);
    }

    /** How long those that go on will take, where that is known. Any thread. */
    Map<VmName, Duration> left() {
        var left = new HashMap<VmName, Duration>();
        for (var raise : raises.values()) {
            if (!raise.done.isDone()) {
                raise.pace.left().ifPresent(time -> left.put(raise.primary.vm(), time));
            }
        }
        return left;
    }

    /** Returns the progress of the running syncs and migrations. Any thread. */
    Map<VmName, Transfer> transfers() {
        var transfers = new HashMap<VmName, Transfer>();
        for (var raise : raises.values()) {
            if (!raise.done.isDone()) {
                transfers.put(raise.primary.vm(), raise.pace.transfer());
            }
        }
        return transfers;
    }

    /** Has the raise with this secondary give up soon. Any thread. */
    void abort(RunRight secondary) {
        var raise = raises.get(secondary);
        if (raise != null) {
            raise.aborted = true;
        }
    }

    /** Has the VM's raises give up soon. Any thread. */
    void abort(VmName vm, Epoch upTo) {
        raises.values().stream()
                .filter(r -> r.primary.vm().equals(vm) && !r.primary.epoch().isAfter(upTo))
                .forEach(r -> r.aborted = true);
    }

    void abortAll() {
        raises.values().forEach(raise -> raise.aborted = true);
    }

    List<Timing> raise(
            Raise raise,
            Replica replica,
            PairAddress at,
            SyncTicket ticket,
            BiConsumer<CopyStage, Integer> progress)
            throws IOException {
        var news = new RaiseNews(progress, raise.pace, ticket);
        var known = undoneFirst(raise);
        if (known != null
                && known.state().stage() == PairState.Stage.MOVED
                && !known.qmp().status().equals("postmigrate")) {
            // It was let go on here, and a crash kept that from being written down.
            endRaise(known);
            throw new HypervisorException(raise.primary + " has resumed on this server.", true);
        }
        if (known != null
                && known.isBorrowing()
                && known.state().partner().equals(raise.secondary)
                && at.purpose() == PairPurpose.MIGRATION) {
            replica.leashes().extend(lease.applyAsLong(raise.primary));
            return new GuestSending(settings, known, at, raise::check, news).run();
        }
        if (known != null) {
            if (known.state().isJoined() && known.state().partner().equals(raise.secondary)) {
                return List.of();
            }
            throw new HypervisorException(
                    raise.primary
                            + " is still paired with "
                            + known.state().partner()
                            + " and cannot sync with "
                            + raise.secondary
                            + " yet.",
                    false);
        }
        if (spent.contains(raise.secondary)) {
            throw isOver(raise.secondary);
        }
        raise.check();
        replica.leashes().extend(lease.applyAsLong(raise.primary));
        var state = new PairState(PairState.Stage.RAISING, raise.secondary, at);
        state.write(replica.files());
        var half = pairs.begin(replica, state);
        Runnable check =
                () -> {
                    raise.check();
                    half.loss().checkRaise();
                };
        try {
            // This also attaches the TPM's writer to its disk. A running copy would not see that.
            replica.tpm().saveAgain();
            if (at.isMirror()) {
                var timings = new MirrorRaise(settings, replica, half, check, news).run();
                half.joined(PairState.Stage.MIRRORED);
                pairs.watchDisks();
                return timings;
            }
            if (at.purpose() == PairPurpose.MIGRATION) {
                var timings =
                        new MigrationSource(
                                        settings,
                                        replica,
                                        half.qmp(),
                                        state,
                                        check,
                                        half::checkAsked,
                                        news)
                                .run();
                half.joined(PairState.Stage.MOVED);
                return timings;
            }
            gate.letOut(replica.taps(), true);
            var timings =
                    new ColoRaise(
                                    settings,
                                    half,
                                    check,
                                    news.to((stage, percent) -> {
                                        if (stage == CopyStage.LOCKSTEP) {
                                            half.events().joining();
                                        }
                                        progress.accept(stage, percent);
                                    }))
                            .run();
            half.joined(PairState.Stage.LEADING);
            return timings;
        } catch (IOException | RuntimeException e) {
            throw failed(half, raise, e);
        }
    }

    /** What a raise left that could not be undone then is undone now. */
    private @Nullable PairHalf undoneFirst(Raise raise) throws IOException {
        var known = pairs.find(raise.primary).orElse(null);
        if (known == null || known.state().stage() != PairState.Stage.RAISING) {
            return known;
        }
        try {
            endRaise(known);
            return null;
        } catch (IOException | RuntimeException e) {
            throw new HypervisorException(
                            raise.primary
                                    + " could not return to standalone operation after its sync with "
                                    + known.state().partner()
                                    + " failed: "
                                    + e.getMessage()
                                    + ". Belay will retry. If the guest is not responding, stop and start the VM.",
                            true)
                    .notUndone();
        }
    }

    private HypervisorException failed(PairHalf half, Raise raise, Exception why) {
        log.warn("{} could not sync with {}", raise.primary, raise.secondary, why);
        var what =
                raise.primary
                        + switch (half.state().at().purpose()) {
                            case LOCKSTEP -> " could not establish lockstep with ";
                            case MIRROR -> " could not replicate its disks to ";
                            case MIGRATION -> " could not be migrated to ";
                        }
                        + raise.secondary
                        + ": "
                        + why.getMessage();
        try {
            endRaise(half);
        } catch (IOException | RuntimeException e) {
            log.error("{} could not return to standalone operation", raise.primary, e);
            return new HypervisorException(
                            what
                                    + ". Returning to standalone operation also failed: "
                                    + e.getMessage()
                                    + ". Belay will retry. If the guest is not responding, stop and start the VM.",
                            true)
                    .notUndone();
        }
        return new HypervisorException(
                what + ". The VM keeps running standalone and no data was lost. Belay will retry.",
                !(why instanceof HypervisorException expected) || expected.worthTryingElsewhere());
    }

    /** A raise that failed, or that an earlier process of the node left in the middle. */
    void endRaise(PairHalf half) throws IOException {
        half.leave();
        new ColoPrimary(half.replica(), half.qmp(), half.state())
                .leave(new Laps(), () -> gate.unmute(half.replica().taps()));
        pairs.over(half);
        // What the kernel still has of it for that one may come late, over newer bytes.
        spend(half.state().partner());
    }

    /** Like endRaise, unless somebody has done so since, and perhaps raised it again. */
    void endRaiseOnce(PairHalf half) throws IOException {
        if (pairs.find(half.replica().right()).orElse(null) == half) {
            endRaise(half);
        }
    }

    /** A late repeat of the order to raise must not be told that they are in lockstep. */
    void letGo(RunRight secondary) {
        raises.remove(secondary);
        spend(secondary);
    }

    private void spend(RunRight secondary) {
        spent.removeIf(older ->
                older.vm().equals(secondary.vm()) && secondary.epoch().isAfter(older.epoch()));
        spent.add(secondary);
    }
}
