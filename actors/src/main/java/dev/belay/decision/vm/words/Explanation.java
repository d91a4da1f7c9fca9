package dev.belay.decision.vm.words;

import dev.belay.decision.CopyStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.life.VmLevels;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.Vm.Trouble;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A VM's state in plain words: where it stands, why, and what the operator can do. */
public final class Explanation {
    private Explanation() {}

    /** How well the VM is covered against the next failure, measured by its own level. */
    public enum Protection {
        /** A second server is getting its disks and memory. */
        SYNCING,
        /** Not running, or nothing could take over. */
        UNPROTECTED,
        /** The next failure that the level speaks of is covered. */
        PROTECTED,
        /** Runs, but has trouble now, or would at the next failure; the explanation says why. */
        DEGRADED
    }

    /** The state's name as the API and the CLI show it. */
    public static String name(VmState state) {
        return switch (state) {
            case Absent _ -> "Absent";
            case Stopped _ -> "Stopped";
            case Waiting _ -> "Waiting";
            case Placing _, Starting _ -> "Starting";
            case Running _, Pairing _ -> "Running";
            case Copying _ -> "Raising";
            case Lockstep _ -> "Lockstep";
            case GoingSolo _ -> "GoingSolo";
            case Stopping _ -> "Stopping";
            case FailingOver _ -> "FailingOver";
            case BackingOff _ -> "BackingOff";
        };
    }

    /** A VM with trouble is not well protected, however many servers could take over. */
    public static Protection protection(VmState state, ClusterView view) {
        var covered = covered(state, view);
        boolean isUnreachable =
                state instanceof Present s && VmLevels.unreachable(s.vm().spec()).isPresent();
        return covered == Protection.PROTECTED && (isUnreachable || !explained(state).isEmpty())
                ? Protection.DEGRADED
                : covered;
    }

    private static Protection covered(VmState state, ClusterView view) {
        return switch (state) {
            case Running running when running.vm().wantsPair() -> Protection.DEGRADED;
            case Lockstep s ->
                    isOnlyLastKnown(s, view)
                                    || Coverage.lacksVotes(s.primary(), view)
                                    || Coverage.lacksVotes(s.secondary(), view)
                            ? Protection.DEGRADED
                            : Protection.PROTECTED;
            case Pairing _, GoingSolo _ -> Protection.DEGRADED;
            case Copying _ -> Protection.SYNCING;
            case Running running when running.vm().lender().isPresent() -> Protection.DEGRADED;
            case Running running ->
                    !isOnlyLastKnown(running, view)
                                    && Coverage.hasRefuge(running, running.right(), view)
                                    && view.disarming().isEmpty()
                                    && !Coverage.lacksVotes(running.right(), view)
                            ? Protection.PROTECTED
                            : Protection.DEGRADED;
            case Absent _,
                    Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Stopping _,
                    FailingOver _,
                    BackingOff _ ->
                    Protection.UNPROTECTED;
        };
    }

    /** Whether the VM is said to run on a server that does not answer, or has started anew. */
    public static boolean isOnlyLastKnown(VmState state, ClusterView view) {
        return switch (state) {
            case Running s -> !Coverage.isKnown(s.right(), view);
            case Pairing s -> !Coverage.isKnown(s.right(), view);
            case Copying s -> !Coverage.isKnown(s.primary(), view);
            case Lockstep s ->
                    !(Coverage.isKnown(s.primary(), view) && Coverage.isKnown(s.secondary(), view));
            default -> false;
        };
    }

    public static String of(VmState state, ClusterView view) {
        var text = explained(state) + where(state, view) + ailing(state, view) + before(state);
        return state instanceof Present s
                ? VmLevels.unreachable(s.vm().spec())
                        .or(() -> VmLevels.untried(s.vm().spec()))
                        .map(note -> text.endsWith(".") ? text + " " + note : note + " " + text)
                        .orElse(text)
                : text;
    }

    /** Why a VM that is to start again failed the last time. */
    private static String before(VmState state) {
        return state instanceof Waiting || state instanceof Placing
                ? ((Present) state)
                        .vm()
                        .trouble()
                        .filter(_ -> ((Present) state).vm().failures() > 0)
                        .map(trouble ->
                                " When it ran last, it failed: "
                                        + Coverage.withoutStop(trouble.what())
                                        + ".")
                        .orElse("")
                : "";
    }

    /** What is sick on the server where the VM runs, and what comes of that. */
    private static String ailing(VmState state, ClusterView view) {
        if (!(state instanceof Running s) || view.isEmptied(s.right().server())) {
            return "";
        }
        return view.sick(s.right().server(), s.vm().spec())
                .map(part ->
                        " There, %s. %s"
                                .formatted(ServerExplanation.sick(part), consequence(s, view)))
                .orElse("");
    }

    private static String consequence(Running s, ClusterView view) {
        if (!Emptying.leaves(s.vm(), s.right().server(), view)) {
            return "It stays, as the copy of its disks is there for that.";
        }
        return Emptying.passes(s.vm(), s.right(), view)
                ? "It goes on elsewhere as soon as another server has all of it."
                : "It stays, as no better server can take it while it runs.";
    }

    /** Why the VM is to leave; goes on from "server alpha". */
    private static String left(Present state, RunRight here, ClusterView view) {
        if (state.vm().isToLeave(here.server())) {
            return ", and is to go to server " + state.vm().place().orElseThrow();
        }
        return view.isEmptied(here.server())
                ? ", which is to be empty"
                : view.sick(here.server(), state.vm().spec())
                        .map(part -> ", where " + ServerExplanation.sick(part))
                        .orElse("");
    }

    private static String where(VmState state, ClusterView view) {
        return switch (state) {
            case Absent _ -> "There is no VM of this name.";
            case Stopped s ->
                    "Stopped%s. Start it with: belay vm start %s"
                            .formatted(whyOff(s.vm()), name(s));
            case Waiting s -> waiting(s, view);
            case Placing s -> "Asking server " + s.candidate() + " to keep memory for it.";
            case Starting s -> starting(s, view);
            case Running s -> running(s, view);
            case Pairing s when s.purpose() == PairPurpose.MIGRATION ->
                    "Runs on server %s%s. Asking server %s to keep memory for it."
                            .formatted(s.right().server(), left(s, s.right(), view), s.candidate());
            case Pairing s -> asking(s.purpose()).formatted(s.right().server(), s.candidate());
            case Copying s when s.vm().lender().isPresent() ->
                    "Runs on server %s, whose disk it left. Server %s, which has its disks, is getting the rest, to go on with it: %d %%.%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    s.percent(),
                                    left(s, view));
            case Copying s when s.purpose() == PairPurpose.MIGRATION ->
                    "Runs on server %s%s. Server %s is getting all of it, to go on with it: %d %%.%s"
                            .formatted(
                                    s.primary().server(),
                                    left(s, s.primary(), view),
                                    s.secondary().server(),
                                    s.percent(),
                                    left(s, view));
            case Copying s ->
                    "Runs on server %s. Server %s is getting %s: %d %%.%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    inWords(s.stage()),
                                    s.percent(),
                                    left(s, view));
            case Lockstep s when OutOfReach.isSo(s, view) ->
                    "Ran on servers %s and %s in lockstep, and neither answers. %s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    ServerExplanation.outOfReach());
            case Lockstep s when isOnlyLastKnown(s, view) ->
                    "Last known to run on servers %s and %s in lockstep, and the next failure is not covered: %s."
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    Stream.of(s.primary(), s.secondary())
                                            .flatMap(half ->
                                                    Coverage.unknown(half, view).stream()
                                                            .map(why -> half.server() + " " + why))
                                            .collect(Collectors.joining(", ")));
            case Lockstep s ->
                    "Runs on servers %s and %s in lockstep: if either fails, the other goes on with the same memory.%s%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    Coverage.votes(view, s.primary(), s.secondary()),
                                    s.vm().spec().guestAgent()
                                            ? ""
                                            : " Its clock falls behind, unless a time service in the guest corrects it.");
            case GoingSolo s ->
                    "Server %s alone goes on with it; its copy on server %s is given up."
                            .formatted(s.winner().server(), s.loser().server());
            case Stopping s ->
                    s.kill()
                            ? "Being killed on server " + s.right().server() + "."
                            : "Shutting down on server %s; it is killed when that takes longer than %d s, or at once with: belay vm %s %s --kill"
                                    .formatted(
                                            s.right().server(),
                                            s.vm().spec().shutdown().seconds(),
                                            s.vm().isWanted() ? "reboot" : "stop",
                                            name(s));
            case FailingOver s when !s.vm().isWanted() ->
                    "Server %s is lost. The VM does not start again: it %s as soon as it is proved that nothing of it runs there any more."
                            .formatted(
                                    s.lost().server(),
                                    s.vm().deleting() ? "is deleted" : "counts as stopped");
            case FailingOver s when isOtherLost(s, view) ->
                    "Servers %s and %s are lost. They may still run it, by each other's word: it starts anew when one of them is back. If one of them is certainly off, say so; if it runs after all, the VM may run twice: belay server confirm-off <server> --yes-i-checked"
                            .formatted(s.lost().server(), s.vm().ending().getLast().server());
            case FailingOver s when s.vm().isOnlyOn(s.lost().server()) ->
                    "Server %s is lost, and no other one has the newest disks: the VM starts when it is back."
                            .formatted(s.lost().server());
            case FailingOver s ->
                    "Server %s is lost. The VM starts elsewhere as soon as it is proved that nothing of it runs there any more."
                            .formatted(s.lost().server());
            case BackingOff s when !s.vm().isWanted() -> "It failed, and does not start again.";
            case BackingOff s ->
                    "It failed %s. %s It starts again after a pause of %d s."
                            .formatted(
                                    s.vm().failures() < 2
                                            ? "on server " + s.last().server()
                                            : "%d times in a row, the last time on server %s"
                                                    .formatted(
                                                            s.vm().failures(), s.last().server()),
                                    s.vm().trouble()
                                            .map(trouble ->
                                                    "Why: "
                                                            + Coverage.withoutStop(trouble.what())
                                                            + ".")
                                            .orElse(
                                                    "See why: belay events "
                                                            + name((Present) s)
                                                            + "."),
                                    s.pause().toSeconds());
        };
    }

    private static String left(Copying s, ClusterView view) {
        return view.outlook()
                .left(
                        s.vm().spec().name(),
                        s.purpose() == PairPurpose.MIGRATION
                                ? "it goes on there"
                                : "it is protected");
    }

    private static String starting(Starting s, ClusterView view) {
        var place = view.outlook().turns().get(s.vm().spec().name());
        return place == null
                ? "Starting on server " + s.right().server() + "."
                : "Waits for its turn to start on server %s, as number %d in the queue. VMs of higher priority come first."
                        .formatted(s.right().server(), place);
    }

    /** Whether the other server that ran the VM in lockstep is lost, too. */
    private static boolean isOtherLost(FailingOver s, ClusterView view) {
        return !s.vm().ending().isEmpty()
                && view.server(s.vm().ending().getLast().server())
                        .filter(ClusterView.ServerView::live)
                        .isEmpty();
    }

    private static String running(Running s, ClusterView view) {
        var server = s.right().server();
        var away = Coverage.unknown(s.right(), view);
        if (away.isEmpty() && s.vm().lender().isPresent()) {
            return borrowing(server, s.vm().lender().get().server(), s.vm().pursuit().refusals());
        }
        if (away.isEmpty() && s.vm().wantsPair()) {
            return "Runs on server "
                    + server
                    + " alone. "
                    + Coverage.alone(s.vm(), view)
                    + s.vm().mirror()
                            .map(copy ->
                                    " Meanwhile server %s has a copy of its disks, which gets every write."
                                            .formatted(copy.server()))
                            .orElse("");
        }
        if (away.isEmpty() && s.vm().mirror().isPresent()) {
            return "Runs on server %s. Server %s has a copy of its disks, which gets every write.%s"
                    .formatted(
                            server,
                            s.vm().mirror().get().server(),
                            Coverage.hasRefuge(s, s.right(), view)
                                    ? " If the first fails, it starts there."
                                            + Coverage.disarmed(view)
                                            + Coverage.votes(view, s.right())
                                    : " It could not start there now, so the failure of the first is not covered: "
                                            + Coverage.whyNotThere(s, view));
        }
        if (away.isEmpty()) {
            return "Runs on server "
                    + server
                    + "."
                    + view.server(server)
                            .filter(ClusterView.ServerView::quarantined)
                            .map(_ ->
                                    " That server was lost often lately, and takes only what no other one can.")
                            .orElse("")
                    + (Coverage.hasRefuge(s, s.right(), view)
                            ? Coverage.disarmed(view) + Coverage.votes(view, s.right())
                            : " " + Coverage.uncovered(s, server, view));
        }
        return "Last known to run on server %s, which %s.%s"
                .formatted(server, away.get(), whatComesNext(s, server, view));
    }

    /** What comes next for a VM whose server does not answer, or has started anew. */
    private static String whatComesNext(Running s, ServerName server, ClusterView view) {
        var there = view.server(server);
        if (there.filter(ClusterView.ServerView::answers).isPresent()) {
            return " It starts again as soon as that is proved.";
        }
        if (there.filter(ClusterView.ServerView::frozen).isPresent()) {
            return " " + ServerExplanation.frozen(server) + ".";
        }
        if (view.disarming().isPresent()) {
            return Coverage.disarmed(view);
        }
        return s.vm().isOnlyOn(server)
                ? " No other server has its newest disks, so it is waited for."
                : " If no other node hears it either, it is fenced and the VM starts elsewhere, unless it comes back.";
    }

    private static String borrowing(ServerName server, ServerName lender, List<Refusal> refusals) {
        return "Runs on server %s, whose disk it left, over the copy of its disks on server %s. It moves there %s."
                .formatted(
                        server,
                        lender,
                        refusals.isEmpty()
                                ? "in a moment"
                                : "as soon as it can. Now it cannot: "
                                        + Coverage.sentence(refusals));
    }

    private static String asking(PairPurpose purpose) {
        return switch (purpose) {
            case MIRROR -> "Runs on server %s alone. Asking server %s to keep a copy of its disks.";
            case LOCKSTEP ->
                    "Runs on server %s alone. Asking server %s to keep memory for a second copy of it.";
            case MIGRATION -> "Runs on server %s. Asking server %s to keep memory for it.";
        };
    }

    private static String inWords(CopyStage stage) {
        return switch (stage) {
            case DISKS, MIRROR -> "a copy of its disks";
            case MEMORY -> "its memory";
            case LOCKSTEP -> "into step with it";
            case MIGRATION -> "all of it";
        };
    }

    private static String waiting(Waiting s, ClusterView view) {
        if (s.refusals().isEmpty()) {
            return view.servers().isEmpty()
                    ? "Waits for a first server to join the cluster."
                    : "Waits for a server that can take it.";
        }
        return "No server can take it: "
                + Coverage.sentence(s.refusals())
                + ". It starts as soon as one can.";
    }

    private static String name(Present state) {
        return state.vm().spec().name().value();
    }

    /** What is wrong with the VM where it runs, as a sentence; empty if nothing is. */
    private static String explained(VmState state) {
        return state instanceof Present s && !Rights.isNotKnownToRun(s)
                ? s.vm().trouble()
                        .map(it -> "Since %s, %s. ".formatted(time(it), it.what()))
                        .orElse("")
                : "";
    }

    /** Why a stopped VM is off; goes on from "Stopped". */
    private static String whyOff(Vm vm) {
        return vm.trouble()
                .map(it -> " at %s: %s".formatted(time(it), it.what()))
                .orElse(", as desired");
    }

    private static String time(Trouble trouble) {
        return trouble.since().truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
