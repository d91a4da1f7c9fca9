package dev.belay.decision.vm.life;

import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.VmPriority;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Chooses a server for a VM that is not running anywhere. */
final class VmPlacement {
    private VmPlacement() {}

    /**
     * Takes the next step toward the desired state.
     *
     * @param asked servers that have refused and are skipped for now
     */
    static VmSteps pursue(VmSteps steps, List<Refusal> asked) {
        return pursue(steps, asked, false);
    }

    /**
     * @param insist whether to take memory that a higher-priority VM could have used, and to ignore
     *     the start order
     */
    static VmSteps pursue(VmSteps steps, List<Refusal> asked, boolean insist) {
        var vm = steps.vm();
        if (vm.deleting() || vm.desired() == Desired.STOPPED) {
            return rest(steps);
        }
        var view = steps.now().view();
        if (!insist
                && asked.isEmpty()
                && steps.state() instanceof Waiting
                && !StartOrder.awaited(vm.spec(), view).isEmpty()) {
            return steps;
        }
        var candidate =
                Candidates.sorted(vm.spec(), view)
                        .filter(s -> refusal(vm, view, s, asked, insist).isEmpty())
                        .findFirst()
                        .or(() -> lastResort(vm, view, asked, insist));
        if (candidate.isPresent()) {
            var server = candidate.get().name();
            return steps.step(
                            "selected %s to run the VM%s"
                                    .formatted(server, though(vm.spec(), candidate.get())))
                    .add(new VmEvent.PlacementTried(steps.now().at(), server, asked))
                    .act(new VmAction.Reserve(server, vm.epoch().next(), vm.spec().memoryMiB()));
        }
        var refusals =
                view.servers().stream()
                        .sorted(Comparator.comparing(server -> server.name().value()))
                        .flatMap(server -> refusal(vm, view, server, asked, insist).stream())
                        .toList();
        boolean known =
                steps.state() instanceof Waiting waiting && waiting.refusals().equals(refusals);
        if (!known) {
            steps.add(new VmEvent.NoServerFound(steps.now().at(), refusals));
        }
        return asked.isEmpty() && known
                ? steps
                : steps.act(new VmAction.WakeAfter(retryPause(vm), vm.epoch()));
    }

    private static String though(VmSpec spec, ServerView server) {
        return server.quarantined()
                ? " although it is quarantined (no other server is available)"
                : server.sick(spec)
                        .map(part ->
                                " although %s (no healthier server is available)"
                                        .formatted(ServerExplanation.sick(part)))
                        .orElse("");
    }

    /**
     * Falls back to a quarantined server, unless another eligible server is only suspect and may
     * return shortly.
     */
    private static Optional<ServerView> lastResort(
            Vm vm, ClusterView view, List<Refusal> asked, boolean insist) {
        boolean isAwaited =
                view.servers().stream()
                        .filter(server -> server.doubted() && !server.quarantined())
                        .filter(server -> Candidates.hasNewest(vm, server.name()))
                        .anyMatch(server -> vm.spec().placement().allows(server.name()));
        return isAwaited
                ? Optional.empty()
                : Candidates.sorted(vm.spec(), view)
                        .filter(ServerView::quarantined)
                        .filter(s -> refusal(vm, view, s.released(), asked, insist).isEmpty())
                        .findFirst();
    }

    /** Marks a VM that is neither running nor meant to run as stopped or deleted. */
    static VmSteps rest(VmSteps steps) {
        var now = steps.now();
        steps.vm()
                .failover()
                .ifPresent(failover ->
                        steps.add(
                                new VmEvent.FailoverEnded(
                                        now.at(),
                                        failover.with(
                                                List.of(
                                                        new Failover.Step(
                                                                now.at(),
                                                                now.where(),
                                                                "stop requested, so the VM will not restart",
                                                                -1))))));
        // Wait for superseded instances to stop, so that deletion leaves nothing behind.
        if (steps.vm().deleting() && !steps.vm().ending().isEmpty()) {
            return steps.state() instanceof Stopped
                    ? steps
                    : steps.add(new VmEvent.VmStopped(now.at()));
        }
        if (steps.vm().deleting()) {
            return steps.add(new VmEvent.VmDeleted(now.at(), steps.vm().epoch()));
        }
        steps.add(new VmEvent.VmStopped(now.at()));
        var revert = steps.vm().wish().revert();
        revert.ifPresent(_ -> steps.add(new VmEvent.VmReverted(now.at())));
        return revert.filter(Vm.Revert::start).isPresent()
                ? pursue(
                        steps.add(new VmEvent.DesireChanged(now.at(), Desired.RUNNING, false)),
                        List.of())
                : steps;
    }

    /**
     * The only place that grants the right to run to a VM that is not running (safety.md 1). The
     * cluster log rejects the grant if the server has since been fenced (safety.md 3).
     */
    static VmSteps grant(VmSteps steps, RunRight right) {
        return steps.step(
                        "authorized %s to start the VM (epoch %s)"
                                .formatted(right.server(), right.epoch()))
                .add(new VmEvent.RightGranted(steps.now().at(), right))
                .act(Actions.start(steps.vm(), right));
    }

    /**
     * Backs off exponentially, so a VM that cannot start anywhere does not flood the cluster log.
     */
    static Duration retryPause(Vm vm) {
        return Duration.ofSeconds(Math.min(60, 2L << Math.min(5, vm.failures())));
    }

    private static Optional<Refusal> refusal(
            Vm vm, ClusterView view, ServerView server, List<Refusal> asked, boolean insist) {
        return Candidates.outdated(vm, server)
                .or(() -> Candidates.refusal(vm, vm.spec().memoryMiB(), server, asked))
                .or(() -> Candidates.held(vm, view, server.name()))
                .or(() ->
                        VmPriority.leftTo(
                                vm.spec(),
                                vm.spec().memoryMiB(),
                                server,
                                insist ? view.withOrderedClaimsOnly() : view));
    }
}
