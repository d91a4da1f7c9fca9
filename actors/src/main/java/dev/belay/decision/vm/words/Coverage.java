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
            return Optional.of("has since restarted");
        }
        return server.filter(there -> !there.answers()).map(_ -> "is not responding to this node");
    }

    /** Whether another server could take the VM now, with all that runs beside it. */
    static boolean hasRefuge(Present state, RunRight right, ClusterView view) {
        var here = List.of(new Refusal(right.server(), "the VM is already running there", true));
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
            return "If %s fails, the other servers have enough memory for %s, but are %d MiB short for this VM."
                    .formatted(here, several(shortage.get()), shortage.get().missingMiB());
        }
        if (state.vm().spec().isPinned()) {
            return "A local disk pins the VM to this server. If the server fails, the VM stays down until the server is back.";
        }
        if (state.vm().spec().isMirrored()) {
            return "Only this server has the VM's disks. If the server fails, the VM stays down until the server is back. "
                    + alone(state.vm(), view);
        }
        return view.servers().size() < 2
                ? "Not protected, because there is no other server to fail over to."
                : "Not protected, because no other server can take over (%s)."
                        .formatted(sentence(Candidates.whyNoRefuge(state.vm(), view, here)));
    }

    /** Why the server with the copy of its disks could not start the VM. */
    static String whyNotThere(Running s, ClusterView view) {
        return shortage(s, view).isPresent()
                ? uncovered(s, s.right().server(), view)
                : "Blocked by "
                        + sentence(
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
                .map(disarming -> " Not protected, because " + disarming.inWords() + ".")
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
                .map(why -> " However, the VM is currently not protected. " + why)
                .orElse("");
    }

    /** Why the VM does not run on two servers, and what comes next. */
    static String alone(Vm vm, ClusterView view) {
        var refusals = vm.pursuit().refusals();
        boolean tried = refusals.isEmpty() || !Candidates.asked(refusals).isEmpty();
        if (vm.pursuit().failures() > 0 && tried) {
            return refusals.isEmpty()
                    ? "Replication was interrupted (see belay events) and will be retried after a delay."
                    : "The last sync attempt failed (%s). Retrying after a delay."
                            .formatted(sentence(refusals));
        }
        if (refusals.isEmpty()) {
            return view.servers().size() < 2
                    ? "Not protected, because there is no other server to replicate to."
                    : "Looking for a second server.";
        }
        return vm.wantsMirror()
                ? "No other server can mirror the disks (%s). Replication starts as soon as a server is available."
                        .formatted(sentence(refusals))
                : "No other server can host the secondary (%s). Syncing starts once a server is available with %d MiB free, twice the VM's memory."
                        .formatted(
                                sentence(refusals),
                                PairFit.secondaryMiB(vm.spec(), PairPurpose.LOCKSTEP));
    }

    static String sentence(List<Refusal> refusals) {
        return refusals.stream()
                .map(refusal -> refusal.server() + ": " + withoutStop(refusal.explanation()))
                .collect(Collectors.joining("; "));
    }

    /** Takes away the full stop, as our own sentence goes on. */
    static String withoutStop(String why) {
        return why.endsWith(".") ? why.substring(0, why.length() - 1) : why;
    }
}
