package dev.belay.decision.status;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerLife;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Fate.Outcome;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Incarnation;
import dev.belay.model.Level;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What would be decided if a node died now: by the decisions themselves, whose events go to a copy
 * of the states, and whose actions are dropped. What servers would answer is taken to be yes.
 */
public final class WhatIf {
    private static final Comparator<Present> FIRST_COME =
            Comparator.comparingInt((Present vm) -> -vm.vm().spec().priority())
                    .thenComparing(vm -> vm.vm().spec().name().value());

    private final ObservedNode node;
    private final ObservedCluster seen;
    private final Instant at;
    private final Map<VmName, List<VmInput>> told = new HashMap<>();
    private final Optional<Long> bootsAfter;
    private final Optional<Long> takenOverAfter;

    /** The cluster without the node, and without the room that VMs have taken by then. */
    private ClusterView left;

    private WhatIf(ObservedNode node, ObservedCluster seen, Instant at) {
        this.node = node;
        this.seen = seen;
        this.at = at;
        left = seen.view();
        bootsAfter = longest(seen, false);
        takenOverAfter = longest(seen, true);
    }

    /**
     * The forecast for a node of the cluster.
     *
     * @param at wall time, which is never computed with
     */
    public static Forecast dies(ObservedNode node, ObservedCluster seen, Instant at) {
        var votes = seen.view().votes();
        if (node.standing().isLost()) {
            return Forecast.lostAlready(node.name(), node.explanation());
        }
        var standstill = votes.without(node.name());
        if (standstill.isPresent()) {
            return Forecast.standstill(node.name(), standstill.get(), standingStill(seen));
        }
        return Forecast.of(node.name(), new WhatIf(node, seen, at).fates());
    }

    private static List<Fate> standingStill(ObservedCluster seen) {
        return seen.vms().stream()
                .filter(vm -> vm.vm().isWanted())
                .map(vm ->
                        new Fate(
                                vm.vm().spec().name(),
                                Outcome.STANDS_STILL,
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty(),
                                "Paused until quorum is restored."))
                .toList();
    }

    private List<Fate> fates() {
        lose();
        return seen.vms().stream()
                .filter(vm -> vm.vm().isWanted() && isTouched(vm))
                .sorted(FIRST_COME)
                .map(this::fate)
                .toList();
    }

    private boolean isTouched(Present vm) {
        return isHere(Rights.right(vm)) || isHere(Rights.secondary(vm));
    }

    private boolean isHere(Optional<RunRight> right) {
        return right.filter(one -> one.server().equals(node.name())).isPresent();
    }

    /** What its entity would decide about the server, and tell VMs. */
    private void lose() {
        var state = node.state();
        var incarnation =
                state instanceof ServerState.Known known
                        ? known.server().incarnation()
                        : Incarnation.NONE;
        var lost = lost(incarnation);
        for (var news :
                List.of(
                        lost,
                        new ServerInput.LeaseWaited(
                                incarnation, lost.doubt(), "", Optional.of(lost)),
                        new ServerInput.LeaseWaited(
                                incarnation,
                                ServerAction.AwaitLease.FENCED,
                                "lease expired",
                                Optional.empty()))) {
            if (ServerLife.decide(node.name(), state, at, news)
                    instanceof Accepted<ServerEvent, ServerAction>(var events, var actions)) {
                for (var event : events) {
                    state = ServerHistory.apply(state, event);
                }
                for (var action : actions) {
                    if (action instanceof ServerAction.TellVm(var vm, var input)) {
                        told.computeIfAbsent(vm, _ -> new ArrayList<>()).add(input);
                    }
                }
            }
        }
        left = without(state);
    }

    private ServerInput.Lost lost(Incarnation incarnation) {
        var others =
                seen.view().servers().stream()
                        .filter(server -> server.live() && !server.name().equals(node.name()))
                        .toList();
        long answering = others.stream().filter(ServerView::answers).count();
        int vanished = 1 + others.size() - (int) answering;
        return new ServerInput.Lost(
                incarnation,
                List.of(),
                vanished,
                vanished + (int) answering,
                seen.view().disarming().isEmpty(),
                isInVain(),
                ServerInput.Haste.WAITED_OUT,
                1);
    }

    private boolean isInVain() {
        var states = new HashMap<VmName, VmState>();
        seen.vms().forEach(vm -> states.put(vm.vm().spec().name(), vm));
        return ServerState.live(node.state())
                .filter(live ->
                        OutOfReach.isAll(
                                live,
                                vm -> states.getOrDefault(vm, VmHistory.NEW),
                                half -> !answers(half)))
                .isPresent();
    }

    private boolean answers(RunRight half) {
        return seen.view().server(half.server()).filter(ServerView::answers).isPresent();
    }

    private ClusterView without(ServerState state) {
        boolean isFenced = ServerState.live(state).isEmpty();
        return seen.view()
                .server(node.name())
                .map(server ->
                        seen.view()
                                .with(
                                        server.withLive(!isFenced)
                                                .withReachable(false)
                                                .withFrozen(
                                                        state instanceof ServerState.Live live
                                                                && live.freeze().isPresent())
                                                .withFreeMiB(0)))
                .orElse(seen.view())
                .with(Map.<VmName, ClusterView.Shortage>of())
                .with(seen.view().votes().with(node.name(), false));
    }

    private Fate fate(Present vm) {
        var name = vm.vm().spec().name();
        VmState next = vm;
        // The other half notices first.
        if (vm instanceof Lockstep pair) {
            var here = isHere(Optional.of(pair.primary())) ? pair.primary() : pair.secondary();
            var other = here.equals(pair.primary()) ? pair.secondary() : pair.primary();
            if (answers(other)) {
                next = decided(next, new VmInput.PartnerLost(other, here, "its server is down"));
            }
        }
        for (var news : told.getOrDefault(name, List.of())) {
            next = decided(next, news);
        }
        boolean waits =
                next instanceof VmState.Waiting
                        && !StartOrder.awaited(vm.vm().spec(), left).isEmpty();
        if (waits) {
            next = decided(next, new VmInput.Insist(vm.vm().epoch()));
        }
        boolean boots = next instanceof Placing;
        next = goneOn(next);
        var on =
                Rights.right(next)
                        .map(RunRight::server)
                        .filter(server -> !server.equals(node.name()));
        var outcome =
                on.isEmpty()
                        ? Outcome.STAYS_DOWN
                        : boots
                                ? Outcome.BOOTS
                                : isHere(Rights.right(vm)) ? Outcome.TAKEN_OVER : Outcome.RUNS_ON;
        return new Fate(
                name,
                outcome,
                on,
                next instanceof Pairing pairing
                        ? Optional.of(pairing.candidate())
                        : Optional.empty(),
                measured(outcome)
                        .map(millis -> millis + (waits ? StartOrder.BOOT_TIME.toMillis() : 0)),
                Explanation.of(next, left) + remarks(vm.vm().spec(), on, boots && waits));
    }

    private String remarks(VmSpec spec, Optional<ServerName> on, boolean waits) {
        return (waits ? " It first waits for the VMs that start before it." : "")
                + (on.filter(server -> left.rivals(spec, server) > 0).isPresent()
                        ? " It shares that server with a VM that it should stay apart from, until you run belay spread."
                        : "");
    }

    /** The VM's state once servers have done what they were told. */
    private VmState goneOn(VmState decided) {
        var next = decided;
        if (next instanceof Placing placing) {
            var there = left.server(placing.candidate()).orElseThrow();
            next =
                    decided(
                            next,
                            new VmInput.Reserved(
                                    there.name(),
                                    there.incarnation(),
                                    placing.vm().epoch().next()));
            left =
                    left.with(there.withFree(there.freeMiB() - placing.vm().spec().memoryMiB()))
                            .withBooting(placing.vm().spec().name(), there.name());
        }
        if (next instanceof Starting starting) {
            next = decided(next, new VmInput.ReplicaStarted(starting.right(), "", List.of()));
        }
        if (next instanceof GoingSolo solo) {
            left = left.withMoved(solo.winner().vm(), solo.winner().server());
            next = decided(next, new VmInput.SoloDone(solo.winner(), solo.loser(), List.of()));
        }
        // One that has just lost its second copy pauses before it looks for another.
        return next instanceof Running running && running.vm().wantsSecond()
                ? decided(next, new VmInput.BackOffOver(running.vm().epoch()))
                : next;
    }

    private VmState decided(VmState state, VmInput news) {
        var next = state;
        if (VmLife.decide(state, new Context(at, "what if", left), news)
                instanceof Accepted<VmEvent, ?>(var events, var _)) {
            for (var event : events) {
                next = VmHistory.apply(next, event);
            }
        }
        return next;
    }

    private Optional<Long> measured(Outcome outcome) {
        return switch (outcome) {
            case BOOTS -> bootsAfter;
            case TAKEN_OVER -> takenOverAfter;
            case RUNS_ON, STAYS_DOWN, STANDS_STILL -> Optional.empty();
        };
    }

    /**
     * The longest that a failover to another server has taken in this cluster, in milliseconds.
     *
     * @param pairs of VMs that run on two servers; otherwise of the others
     */
    private static Optional<Long> longest(ObservedCluster seen, boolean pairs) {
        return seen.vms().stream()
                .map(Present::vm)
                .filter(vm -> (vm.spec().level() == Level.SYSTEM) == pairs)
                .flatMap(vm -> vm.reports().stream())
                .filter(report ->
                        !report.isPlanned()
                                && report.to().filter(to -> !to.equals(report.from())).isPresent())
                .flatMap(report -> report.length().stream())
                .max(Comparator.naturalOrder())
                .map(Duration::toMillis);
    }
}
