package dev.belay.decision.vm.words;

import dev.belay.decision.CopyStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.fit.StartProofs;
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
            case Running running when running.vm().wantsPair() || running.vm().isGrowing() ->
                    Protection.DEGRADED;
            case Lockstep s ->
                    s.vm().isGrowing()
                                    || isOnlyLastKnown(s, view)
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
        var text =
                explained(state)
                        + where(state, view)
                        + ailing(state, view)
                        + deferred(state, view)
                        + before(state);
        return state instanceof Present s
                ? VmLevels.unreachable(s.vm().spec())
                        .or(() -> VmLevels.untried(s.vm().spec()))
                        .or(() -> StartProofs.notice(s.vm().spec(), view).map(edit -> edit + "."))
                        .map(note -> text.endsWith(".") ? text + " " + note : note + " " + text)
                        .orElse(text)
                : text;
    }

    private static String deferred(VmState state, ClusterView view) {
        return state instanceof Present s
                ? DiskHolds.awaited(s, view)
                        .map(jobs ->
                                " The %s is waiting for %s, which belay tasks can cancel."
                                        .formatted(
                                                DiskHolds.plannedChange(s, view)
                                                        .orElse("evacuation"),
                                                jobs))
                        .orElse("")
                : "";
    }

    /** Why a VM that is to start again failed the last time. */
    private static String before(VmState state) {
        return state instanceof Waiting || state instanceof Placing
                ? ((Present) state)
                        .vm()
                        .trouble()
                        .filter(_ -> ((Present) state).vm().failures() > 0)
                        .map(trouble ->
                                " Last failure: " + Coverage.withoutStop(trouble.what()) + ".")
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
                        " On the VM's server, %s. %s"
                                .formatted(ServerExplanation.sick(part), consequence(s, view)))
                .orElse("");
    }

    private static String consequence(Running s, ClusterView view) {
        if (!Emptying.leaves(s.vm(), s.right().server(), view)) {
            return "The VM stays there, because its mirror covers this failure.";
        }
        return Emptying.passes(s.vm(), s.right(), view)
                ? "The VM will be live-migrated to another server."
                : "The VM stays there, because no healthier server can accept a live migration.";
    }

    /** Why the VM is to leave; goes on from "server alpha". */
    private static String left(Present state, RunRight here, ClusterView view) {
        if (state.vm().isToLeave(here.server())) {
            return ", with a migration requested to server " + state.vm().place().orElseThrow();
        }
        return view.isEmptied(here.server())
                ? ", which is being evacuated"
                : view.sick(here.server(), state.vm().spec())
                        .map(part -> ", where " + ServerExplanation.sick(part))
                        .orElse("");
    }

    private static String where(VmState state, ClusterView view) {
        return switch (state) {
            case Absent _ -> "No such VM.";
            case Stopped s ->
                    "Stopped%s. Start it with: belay vm start %s"
                            .formatted(whyOff(s.vm()), name(s));
            case Waiting s -> waiting(s, view);
            case Placing s -> "Reserving memory on server " + s.candidate() + ".";
            case Starting s -> starting(s, view);
            case Running s -> running(s, view);
            case Pairing s when s.purpose() == PairPurpose.MIGRATION ->
                    "Running on server %s%s. Reserving memory on server %s."
                            .formatted(s.right().server(), left(s, s.right(), view), s.candidate());
            case Pairing s -> asking(s.purpose()).formatted(s.right().server(), s.candidate());
            case Copying s when s.vm().lender().isPresent() ->
                    "Running on server %s without its local disk copy. Live-migrating to server %s, which has its disks: %d%%.%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    s.percent(),
                                    left(s, view));
            case Copying s when s.purpose() == PairPurpose.MIGRATION ->
                    "Running on server %s%s. Live-migrating to server %s: %d%%.%s"
                            .formatted(
                                    s.primary().server(),
                                    left(s, s.primary(), view),
                                    s.secondary().server(),
                                    s.percent(),
                                    left(s, view));
            case Copying s ->
                    "Running on server %s. Server %s is %s: %d%%.%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    inWords(s.stage()),
                                    s.percent(),
                                    left(s, view));
            case Lockstep s when OutOfReach.isSo(s, view) ->
                    "Last seen running in lockstep on servers %s and %s, but neither is responding. %s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    ServerExplanation.outOfReach());
            case Lockstep s when isOnlyLastKnown(s, view) ->
                    "Last seen running in lockstep on servers %s and %s. Not protected, because %s."
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    Stream.of(s.primary(), s.secondary())
                                            .flatMap(half ->
                                                    Coverage.unknown(half, view).stream()
                                                            .map(why -> half.server() + " " + why))
                                            .collect(Collectors.joining(", ")));
            case Lockstep s ->
                    "Running in lockstep on servers %s and %s. If either fails, the other continues without a reboot.%s%s"
                            .formatted(
                                    s.primary().server(),
                                    s.secondary().server(),
                                    Coverage.votes(view, s.primary(), s.secondary()),
                                    s.vm().spec().guestAgent()
                                            ? ""
                                            : " Lockstep makes the guest clock fall behind, so run NTP in the guest.");
            case GoingSolo s ->
                    "Continuing on server %s alone. Stopping the instance on server %s."
                            .formatted(s.winner().server(), s.loser().server());
            case Stopping s ->
                    s.kill()
                            ? "Force-stopping on server " + s.right().server() + "."
                            : "Shutting down on server %s. The VM is killed if this takes longer than %d s. To kill it now: belay vm %s %s --kill"
                                    .formatted(
                                            s.right().server(),
                                            s.vm().spec().shutdown().seconds(),
                                            s.vm().isWanted() ? "reboot" : "stop",
                                            name(s));
            case FailingOver s when !s.vm().isWanted() ->
                    "Server %s is down. The VM will not restart, and will %s once fencing is confirmed."
                            .formatted(
                                    s.lost().server(),
                                    s.vm().deleting() ? "be deleted" : "be marked as stopped");
            case FailingOver s when isOtherLost(s, view) ->
                    "Servers %s and %s are unreachable, but may still be running the VM in lockstep. It will restart when either server returns. If you are certain that one is powered off, confirm it (if you are wrong, the VM may run twice): belay server confirm-off <server> --yes-i-checked"
                            .formatted(s.lost().server(), s.vm().ending().getLast().server());
            case FailingOver s when s.vm().isOnlyOn(s.lost().server()) ->
                    "Server %s is down, and no other server has up-to-date disks. The VM will start when the server returns."
                            .formatted(s.lost().server());
            case FailingOver s ->
                    "Server %s is down. The VM will restart on another server once fencing is confirmed."
                            .formatted(s.lost().server());
            case BackingOff s when !s.vm().isWanted() -> "The VM failed and will not be restarted.";
            case BackingOff s ->
                    "Failed %s. %s Restarting after a delay of %d s."
                            .formatted(
                                    s.vm().failures() < 2
                                            ? "on server " + s.last().server()
                                            : "%d times in a row, most recently on server %s"
                                                    .formatted(
                                                            s.vm().failures(), s.last().server()),
                                    s.vm().trouble()
                                            .map(trouble ->
                                                    "Cause: "
                                                            + Coverage.withoutStop(trouble.what())
                                                            + ".")
                                            .orElse(
                                                    "For the cause, see belay events "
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
                                ? "the migration completes"
                                : "the VM is protected");
    }

    private static String starting(Starting s, ClusterView view) {
        var place = view.outlook().turns().get(s.vm().spec().name());
        return place == null
                ? "Starting on server " + s.right().server() + "."
                : "Queued to start on server %s (position %d). Higher-priority VMs start first."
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
        if (away.isEmpty() && s.vm().isGrowing() && s.vm().lender().isEmpty()) {
            return "Running on server %s. Resizing its disks, which are resynced afterward."
                    .formatted(server);
        }
        if (away.isEmpty() && s.vm().lender().isPresent()) {
            return borrowing(server, s.vm().lender().get().server(), s.vm().pursuit().refusals());
        }
        if (away.isEmpty() && s.vm().wantsPair()) {
            return "Running on server "
                    + server
                    + " without a secondary. "
                    + Coverage.alone(s.vm(), view)
                    + s.vm().mirror()
                            .map(copy ->
                                    " In the meantime, its disks are mirrored to server %s."
                                            .formatted(copy.server()))
                            .orElse("");
        }
        if (away.isEmpty() && s.vm().mirror().isPresent()) {
            return "Running on server %s, with disks mirrored to server %s.%s"
                    .formatted(
                            server,
                            s.vm().mirror().get().server(),
                            Coverage.hasRefuge(s, s.right(), view)
                                    ? " If its server fails, the VM restarts from the mirror."
                                            + Coverage.disarmed(view)
                                            + Coverage.votes(view, s.right())
                                    : " Not protected, because the VM could not restart from the mirror right now. "
                                            + Coverage.whyNotThere(s, view));
        }
        if (away.isEmpty()) {
            return "Running on server "
                    + server
                    + "."
                    + view.server(server)
                            .filter(ClusterView.ServerView::quarantined)
                            .map(_ ->
                                    " That server is quarantined after repeated failures, and only accepts VMs that no other server can host.")
                            .orElse("")
                    + (Coverage.hasRefuge(s, s.right(), view)
                            ? Coverage.disarmed(view) + Coverage.votes(view, s.right())
                            : " " + Coverage.uncovered(s, server, view));
        }
        return "Last seen running on server %s, which %s.%s"
                .formatted(server, away.get(), whatComesNext(s, server, view));
    }

    /** What comes next for a VM whose server does not answer, or has started anew. */
    private static String whatComesNext(Running s, ServerName server, ClusterView view) {
        var there = view.server(server);
        if (there.filter(ClusterView.ServerView::answers).isPresent()) {
            return " The VM will start again once that is confirmed.";
        }
        if (there.filter(ClusterView.ServerView::frozen).isPresent()) {
            return " " + ServerExplanation.frozen(server) + ".";
        }
        if (view.disarming().isPresent()) {
            return Coverage.disarmed(view);
        }
        return s.vm().isOnlyOn(server)
                ? " No other server has up-to-date disks, so the VM must wait for this one."
                : " If the server remains unreachable from all nodes, it will be fenced and the VM will fail over.";
    }

    private static String borrowing(ServerName server, ServerName lender, List<Refusal> refusals) {
        return "Running on server %s without its local disk copy, using the mirror on server %s. The VM will be live-migrated there %s."
                .formatted(
                        server,
                        lender,
                        refusals.isEmpty()
                                ? "shortly"
                                : "as soon as possible. Currently blocked by "
                                        + Coverage.sentence(refusals));
    }

    private static String asking(PairPurpose purpose) {
        return switch (purpose) {
            case MIRROR -> "Running on server %s without a mirror. Setting one up on server %s.";
            case LOCKSTEP ->
                    "Running on server %s without a secondary. Reserving memory for one on server %s.";
            case MIGRATION -> "Running on server %s. Reserving memory on server %s.";
        };
    }

    private static String inWords(CopyStage stage) {
        return switch (stage) {
            case DISKS, MIRROR -> "syncing disks";
            case MEMORY -> "syncing memory";
            case LOCKSTEP -> "entering lockstep";
            case MIGRATION -> "receiving the VM";
        };
    }

    private static String waiting(Waiting s, ClusterView view) {
        var awaited = StartOrder.awaited(s.vm().spec(), view);
        if (!awaited.isEmpty() && s.refusals().isEmpty()) {
            return "Waiting up to %d s for the VMs that start before it."
                    .formatted(StartOrder.PATIENCE.toSeconds());
        }
        if (s.refusals().isEmpty()) {
            return view.servers().isEmpty()
                    ? "Waiting for the first server to join the cluster."
                    : "Waiting for an available server.";
        }
        return "No server can host the VM: "
                + Coverage.sentence(s.refusals())
                + ". The VM starts as soon as a server is available.";
    }

    private static String name(Present state) {
        return state.vm().spec().name().value();
    }

    /** What is wrong with the VM where it runs, as a sentence; empty if nothing is. */
    private static String explained(VmState state) {
        return state instanceof Present s && !Rights.isNotKnownToRun(s)
                ? s.vm().trouble()
                        .map(it -> "Since %s: %s. ".formatted(time(it), it.what()))
                        .orElse("")
                : "";
    }

    /** Why a stopped VM is off; goes on from "Stopped". */
    private static String whyOff(Vm vm) {
        return vm.trouble()
                .map(it -> " at %s: %s".formatted(time(it), it.what()))
                .orElse(" as requested");
    }

    private static String time(Trouble trouble) {
        return trouble.since().truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
