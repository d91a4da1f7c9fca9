package dev.belay.decision.drill;

import dev.belay.decision.Proof;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Fate;
import dev.belay.decision.status.Fate.Outcome;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Phrase;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A server is cut off from all other nodes on purpose, for a while. What becomes of its VMs is
 * decided as ever, and stands here beside the forecast.
 *
 * @param startedAt wall time, for people
 * @param isMissed whether the others have noticed that it is away
 * @param trials of the VMs that the forecast names
 */
public record Drill(
        ServerName server, Instant startedAt, Stage stage, boolean isMissed, List<Trial> trials) {
    /** How far a drill is. */
    public enum Stage {
        /** The server is cut off, unless it could not be. */
        CUT,
        /** The server hears the others again, and joins them. */
        RETURNING,
        /** The drill is over, and the server is there again. */
        BACK,
        /** The drill is over, and somebody has to look after the server. */
        AWAY;

        public boolean isOver() {
            return this == BACK || this == AWAY;
        }
    }

    /**
     * One VM in it.
     *
     * @param ran under which right it ran when the drill began
     * @param second that of its second copy
     * @param failovers how many it had been through
     * @param measured what became of it; empty: nothing yet, or nobody wants it to run any more
     */
    public record Trial(
            Fate forecast,
            Optional<RunRight> ran,
            Optional<RunRight> second,
            int failovers,
            Optional<Measured> measured) {
        private static Trial of(Fate forecast, Present vm) {
            return new Trial(
                    forecast,
                    Rights.right(vm),
                    Rights.secondary(vm),
                    vm.vm().failoverCount(),
                    Optional.empty());
        }

        private Trial with(Measured found) {
            return new Trial(forecast, ran, second, failovers, Optional.of(found));
        }

        private boolean isOtherwise() {
            return measured.filter(found -> found.outcome() != forecast.outcome()).isPresent();
        }

        /** Whether the VM goes on without the server, as far as it has to. */
        private boolean isDecided(Present vm, ServerName lost) {
            boolean runs =
                    switch (vm) {
                        case VmState.Running _,
                                VmState.Pairing _,
                                VmState.Copying _,
                                VmState.Lockstep _ ->
                                vm.vm().failover().isEmpty();
                        case VmState.Stopped _,
                                VmState.Waiting _,
                                VmState.Placing _,
                                VmState.Starting _,
                                VmState.GoingSolo _,
                                VmState.Stopping _,
                                VmState.FailingOver _,
                                VmState.BackingOff _ ->
                                false;
                    };
            return runs
                    && Stream.concat(Rights.right(vm).stream(), Rights.secondary(vm).stream())
                            .map(RunRight::server)
                            .noneMatch(lost::equals);
        }

        private Measured measure(Present vm) {
            var right = Rights.right(vm).filter(_ -> !Rights.isNotKnownToRun(vm));
            return new Measured(
                    right.map(this::outcome).orElse(Outcome.STAYS_DOWN),
                    right.map(RunRight::server),
                    vm.vm().reports().stream()
                            .filter(report -> report.number() > failovers)
                            .flatMap(report -> report.length().stream())
                            .findFirst()
                            .map(Duration::toMillis));
        }

        /** A VM that has booted has a right that nobody had before. */
        private Outcome outcome(RunRight now) {
            return ran.filter(now::equals).isPresent()
                    ? Outcome.RUNS_ON
                    : second.filter(now::equals).isPresent() ? Outcome.TAKEN_OVER : Outcome.BOOTS;
        }
    }

    /**
     * What became of a VM.
     *
     * @param server the one that runs it; empty: none
     * @param afterMs from the first sign of the failure to the VM running again; empty: its guest
     *     noticed nothing that was reported
     */
    public record Measured(Outcome outcome, Optional<ServerName> server, Optional<Long> afterMs) {}

    public Drill {
        trials = List.copyOf(trials);
    }

    /** Why a server cannot be cut off now; a sentence. Empty: nothing would stay down. */
    public static Optional<String> refusal(
            ObservedNode node, ObservedCluster seen, Forecast forecast) {
        if (!seen.isCurrent()) {
            return Optional.of("The node that received this request may have lost quorum");
        }
        if (node.standing() != ObservedNode.Standing.UP) {
            return Optional.of(
                    "A drill requires a server that is up. %s".formatted(node.explanation()));
        }
        if (seen.view().disarming().isPresent()) {
            // VMs would lose their second copies, and get no new ones.
            return Optional.of(
                    "Cannot run a drill while %s"
                            .formatted(seen.view().disarming().get().inWords()));
        }
        var lost =
                seen.nodes().stream()
                        .filter(other -> other.standing().isLost())
                        .map(other -> other.name().value())
                        .collect(Collectors.joining(" and "));
        if (!lost.isEmpty()) {
            return Optional.of(
                    "Cannot run a drill with %s offline: a drill tests one failure at a time"
                            .formatted(lost));
        }
        return seen.view()
                .votes()
                .without(node.name())
                .or(() ->
                        forecast.fates().stream()
                                .filter(fate -> fate.server().isEmpty())
                                .findFirst()
                                .map(fate ->
                                        "%s. VM %s: %s"
                                                .formatted(
                                                        forecast.sentence(),
                                                        fate.vm(),
                                                        fate.explanation())));
    }

    /**
     * The drill as it begins.
     *
     * @param vms all that there are
     */
    public static Drill begin(Forecast forecast, Collection<Present> vms, Instant at) {
        return new Drill(
                forecast.server(),
                at,
                Stage.CUT,
                false,
                forecast.fates().stream()
                        .flatMap(
                                fate -> find(fate.vm(), vms).stream().map(vm -> Trial.of(fate, vm)))
                        .toList());
    }

    private static Optional<Present> find(VmName name, Collection<Present> vms) {
        return vms.stream().filter(vm -> vm.vm().spec().name().equals(name)).findFirst();
    }

    /**
     * The same drill after one more look at the cluster.
     *
     * @param isOpen whether the server hears the others again
     * @param isGivenUp whether nobody waits for it any longer
     */
    public Drill look(ObservedCluster seen, boolean isOpen, boolean isGivenUp) {
        if (!seen.isCurrent() && !isGivenUp) {
            return this;
        }
        var node = seen.nodes().stream().filter(one -> one.name().equals(server)).findFirst();
        boolean isLost = node.filter(one -> !one.standing().isLost()).isEmpty();
        return new Drill(
                server,
                startedAt,
                isOpen ? afterwards(node, isLost, isGivenUp) : stage,
                isMissed || isLost,
                stage == Stage.CUT
                        ? trials.stream().map(trial -> look(trial, seen, isOpen)).toList()
                        : trials);
    }

    private static Stage afterwards(
            Optional<ObservedNode> node, boolean isLost, boolean isGivenUp) {
        if (!isLost) {
            return Stage.BACK;
        }
        return isGivenUp || node.filter(Drill::isSwitchedOff).isPresent()
                ? Stage.AWAY
                : Stage.RETURNING;
    }

    private static boolean isSwitchedOff(ObservedNode node) {
        return node.state() instanceof ServerState.Fenced fenced
                && fenced.proof().kind() == Proof.Kind.AGENT;
    }

    /**
     * @param isLast whether what holds now is what became of the VM
     */
    private Trial look(Trial trial, ObservedCluster seen, boolean isLast) {
        return find(trial.forecast().vm(), seen.vms())
                .filter(vm -> trial.measured().isEmpty() && vm.vm().isWanted())
                .filter(vm -> isLast || trial.isDecided(vm, server))
                .map(vm -> trial.with(trial.measure(vm)))
                .orElse(trial);
    }

    /** Whether all went as the forecast said, and the server is back. */
    public boolean isAsForecast() {
        return stage != Stage.AWAY && wentAsForecast();
    }

    /** Whether all went as the forecast said for the VMs, wherever the server is now. */
    public boolean wentAsForecast() {
        return isMissed && trials.stream().noneMatch(Trial::isOtherwise);
    }

    /** How far it is, or how it went; without a full stop. */
    public String sentence() {
        return switch (stage) {
            case CUT ->
                    trials.isEmpty()
                            ? "%s is isolated, and no VM is affected".formatted(server)
                            : "%s is isolated. Results so far: %d of %s"
                                    .formatted(
                                            server,
                                            trials.stream()
                                                    .filter(trial -> trial.measured().isPresent())
                                                    .count(),
                                            Phrase.count(trials.size(), "VM"));
            case RETURNING -> server + " is no longer isolated and is rejoining";
            case BACK -> result();
            case AWAY ->
                    "%s. %s has not rejoined: check the server, and power it on if its fence agent powered it off"
                            .formatted(result(), server);
        };
    }

    private String result() {
        if (!isMissed) {
            return "No node detected the isolation of %s, so failover was not tested"
                    .formatted(server);
        }
        var others =
                trials.stream()
                        .filter(Trial::isOtherwise)
                        .map(trial -> trial.forecast().vm())
                        .toList();
        return others.isEmpty()
                ? "The drill went as predicted"
                : "The drill did not go as predicted for " + Phrase.list(others);
    }

    /** The same for somebody who sees some VMs only. */
    public Drill only(Predicate<VmName> theirs) {
        return new Drill(
                server,
                startedAt,
                stage,
                isMissed,
                trials.stream().filter(trial -> theirs.test(trial.forecast().vm())).toList());
    }
}
