package dev.belay.decision.vm.words;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Whether the failure of the server that runs a VM is covered, and if not, what is missing. */
final class Coverage {
    private Coverage() {}

    /**
     * Whether it is known that the replica runs: its server answers, and has not started anew
     * since.
     */
    static boolean isKnown(RunRight right, ClusterView view) {
        return unknown(right, view).isEmpty();
    }

    /** Why nobody knows whether the replica still runs; goes on from "server alpha, which". */
    static Optional<String> unknown(RunRight right, ClusterView view) {
        var server = view.server(right.server());
        if (server.filter(there -> there.incarnation().isAfter(right.incarnation())).isPresent()) {
            return Optional.of("has started anew since");
        }
        return server.filter(there -> !there.answers()).map(_ -> "does not answer this node");
    }

    /** Whether another server could take the VM now, with all that runs beside it. */
    static boolean hasRefuge(Present state, RunRight right, ClusterView view) {
        var here = List.of(new Refusal(right.server(), "it runs there", true));
        return Candidates.refuge(state.vm(), view, here).isPresent()
                && shortage(state, view).isEmpty();
    }

    private static Optional<ClusterView.Shortage> shortage(Present state, ClusterView view) {
        return Optional.ofNullable(view.shortages().get(state.vm().spec().name()));
    }

    /** What keeps the VM from starting elsewhere if its server fails. */
    static String uncovered(Present state, ServerName here, ClusterView view) {
        var shortage = shortage(state, view);
        if (shortage.isPresent()) {
            return "If %s fails, there is room elsewhere for %s, but not for this one, too: %d MiB are missing."
                    .formatted(here, several(shortage.get()), shortage.get().missingMiB());
        }
        if (state.vm().spec().isPinned()) {
            return "A local disk pins it to this server: when the server fails, the VM waits for it to come back.";
        }
        if (state.vm().spec().isMirrored()) {
            return "Only this server has its disks: when it fails, the VM waits for it to come back. "
                    + alone(state.vm(), view);
        }
        return view.servers().size() < 2
                ? "There is no other server: the failure of this one is not covered."
                : "No other server could take it now, so the failure of this one is not covered: %s."
                        .formatted(sentence(Candidates.whyNoRefuge(state.vm(), view, here)));
    }

    /** Why the server with the copy of its disks could not start the VM. */
    static String whyNotThere(Running s, ClusterView view) {
        return shortage(s, view).isPresent()
                ? uncovered(s, s.right().server(), view)
                : sentence(
                                Candidates.whyNoRefuge(s.vm(), view, s.right().server()).stream()
                                        .filter(why -> Candidates.hasNewest(s.vm(), why.server()))
                                        .toList())
                        + ".";
    }

    private static String several(ClusterView.Shortage shortage) {
        var names = new ArrayList<>(shortage.first().stream().map(VmName::value).toList());
        if (shortage.more() > 0) {
            names.add(shortage.more() + " more");
        }
        var last = names.removeLast();
        return names.isEmpty() ? last : String.join(", ", names) + " and " + last;
    }

    static String disarmed(ClusterView view) {
        return view.disarming()
                .map(disarming -> " The next failure is not covered: " + disarming.inWords() + ".")
                .orElse("");
    }

    /** Whether too few voters would be left to start the VM elsewhere. */
    static boolean lacksVotes(RunRight right, ClusterView view) {
        return !view.votes().canSpare(right.server());
    }

    /** What comes of it if one of these servers fails, as too few voters would be left. */
    static String votes(ClusterView view, RunRight... rights) {
        return Stream.of(rights)
                .flatMap(right -> view.votes().without(right.server()).stream())
                .findFirst()
                .map(why -> " But the next failure is not covered. " + why)
                .orElse("");
    }

    /** Why the VM does not run on two servers, and what comes next. */
    static String alone(Vm vm, ClusterView view) {
        var refusals = vm.pursuit().refusals();
        boolean tried = refusals.isEmpty() || !Candidates.asked(refusals).isEmpty();
        if (vm.pursuit().failures() > 0 && tried) {
            return refusals.isEmpty()
                    ? "It has no second copy at the moment (belay events says why); another one is made after a pause."
                    : "The last try with a second one failed: %s. The next try comes after a pause."
                            .formatted(sentence(refusals));
        }
        if (refusals.isEmpty()) {
            return view.servers().size() < 2
                    ? "There is no other server for a second copy: the failure of this one is not covered."
                    : "A second server is looked for.";
        }
        return vm.wantsMirror()
                ? "No other server can take a copy of its disks: %s. It is made as soon as one can."
                        .formatted(sentence(refusals))
                : "No other server can take a second copy of it, for which it needs %d MiB: %s. It is raised as soon as one can."
                        .formatted(
                                PairFit.secondaryMiB(vm.spec(), PairPurpose.LOCKSTEP),
                                sentence(refusals));
    }

    static String sentence(List<Refusal> refusals) {
        return refusals.stream()
                .map(refusal -> refusal.server() + ": " + withoutStop(refusal.why()))
                .collect(Collectors.joining("; "));
    }

    /** Takes away the full stop, as our own sentence goes on. */
    static String withoutStop(String why) {
        return why.endsWith(".") ? why.substring(0, why.length() - 1) : why;
    }
}
