package dev.belay.decision.shutdown;

import dev.belay.decision.Decision;
import dev.belay.decision.VmInput;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The progress of a cluster shutdown.
 *
 * @param beganAt also identifies the shutdown, and is kept after its end
 * @param vms the VMs that start again afterward. Each is recorded before it is stopped.
 * @param participants the nodes that will power off or have done so
 */
public record ClusterShutdown(
        Phase phase,
        Instant beganAt,
        Duration within,
        List<VmName> vms,
        List<Participant> participants) {
    public static final ClusterShutdown NONE =
            new ClusterShutdown(Phase.NONE, Instant.EPOCH, Duration.ZERO, List.of(), List.of());

    public ClusterShutdown {
        vms = List.copyOf(vms);
        participants = List.copyOf(participants);
    }

    /** A shutdown passes through these in order, but may skip {@link #POWERING_OFF}. */
    public enum Phase {
        STOPPING_VMS,
        POWERING_OFF,
        STARTING_VMS,
        NONE
    }

    /**
     * A node that was running when the shutdown began.
     *
     * @param hasReturned whether it has booted since, which shows that power is back
     */
    public record Participant(ServerName node, String bootId, boolean hasReturned) {}

    public sealed interface Input {}

    /**
     * Begins a shutdown, or shortens the one in progress.
     *
     * @param lastEnded the latest shutdown, if the sender knew that it was over. This keeps a late
     *     request from undoing a cancellation.
     */
    public record BeginShutdown(Duration within, Optional<Instant> lastEnded) implements Input {}

    /**
     * This input and those below name their shutdown, so that a late one cannot affect the next.
     */
    public record CancelShutdown(Instant beganAt) implements Input {}

    public record RememberVms(Instant beganAt, List<VmName> vms) implements Input {
        public RememberVms {
            vms = List.copyOf(vms);
        }
    }

    public record ReportParticipant(Instant beganAt, Participant participant) implements Input {}

    public record AdvanceShutdown(Instant beganAt, Phase phase) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record ShutdownBegan(Instant at, Duration within) implements Event {}

    public record ShutdownVmsRecorded(Instant at, List<VmName> vms) implements Event {
        public ShutdownVmsRecorded {
            vms = List.copyOf(vms);
        }
    }

    public record ShutdownNodeReported(Instant at, Participant participant) implements Event {}

    /** The time still counts from the beginning. */
    public record ShutdownShortened(Instant at, Duration within) implements Event {}

    public record ShutdownAdvanced(Instant at, Phase phase) implements Event {}

    public boolean keepsVmsStopped() {
        return phase == Phase.STOPPING_VMS || phase == Phase.POWERING_OFF;
    }

    public boolean hasAnyNodeReturned() {
        return participants.stream().anyMatch(Participant::hasReturned);
    }

    public Optional<Participant> participant(ServerName node) {
        return participants.stream().filter(entry -> entry.node().equals(node)).findFirst();
    }

    /** Returns whether the node has joined this shutdown during its current boot. */
    public boolean includesBoot(ServerName node, String bootId) {
        return participant(node).filter(entry -> entry.bootId().equals(bootId)).isPresent();
    }

    /** Power can fail again before the VMs have started, so one returned node is enough. */
    public boolean isOver() {
        return !keepsVmsStopped() || hasAnyNodeReturned();
    }

    public BeginShutdown beginRequest(Duration limit) {
        return new BeginShutdown(limit, Optional.of(beganAt).filter(_ -> isOver()));
    }

    /** Returns whether a stop or start that was sent for the given shutdown is still due. */
    public boolean permits(Instant id, VmInput.Request request) {
        return id.equals(beganAt)
                && (request instanceof VmInput.Stop
                        ? keepsVmsStopped()
                        : phase == Phase.STARTING_VMS);
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case BeginShutdown(var limit, var lastEnded)
                    when isOver() && lastEnded.equals(Optional.of(beganAt)) ->
                    Decision.accepted(new ShutdownBegan(at, limit));
            case BeginShutdown(var limit, _)
                    when !isOver()
                            && !at.isBefore(beganAt)
                            && at.plus(limit).isBefore(beganAt.plus(within)) ->
                    Decision.accepted(
                            new ShutdownShortened(at, Duration.between(beganAt, at.plus(limit))));
            case CancelShutdown(var id) when id.equals(beganAt) && keepsVmsStopped() ->
                    Decision.accepted(new ShutdownAdvanced(at, Phase.STARTING_VMS));
            case RememberVms(var id, var names)
                    when id.equals(beganAt)
                            && keepsVmsStopped()
                            && !new HashSet<>(vms).containsAll(names) ->
                    Decision.accepted(new ShutdownVmsRecorded(at, names));
            case ReportParticipant(var id, var node)
                    when id.equals(beganAt) && keepsVmsStopped() && !participants.contains(node) ->
                    Decision.accepted(new ShutdownNodeReported(at, node));
            case AdvanceShutdown(var id, var next)
                    when id.equals(beganAt) && next.compareTo(phase) > 0 ->
                    Decision.accepted(new ShutdownAdvanced(at, next));
            default -> new Decision.Ignored<>("outdated, or no change");
        };
    }

    public ClusterShutdown apply(Event event) {
        return switch (event) {
            case ShutdownBegan(var at, var limit) ->
                    new ClusterShutdown(Phase.STOPPING_VMS, at, limit, vms, List.of());
            case ShutdownVmsRecorded(_, var names) ->
                    new ClusterShutdown(
                            phase,
                            beganAt,
                            within,
                            Stream.concat(vms.stream(), names.stream()).distinct().toList(),
                            participants);
            case ShutdownNodeReported(_, var reported) ->
                    new ClusterShutdown(
                            phase,
                            beganAt,
                            within,
                            vms,
                            Stream.concat(
                                            participants.stream()
                                                    .filter(entry ->
                                                            !entry.node().equals(reported.node())),
                                            Stream.of(reported))
                                    .toList());
            case ShutdownShortened(_, var limit) ->
                    new ClusterShutdown(phase, beganAt, limit, vms, participants);
            case ShutdownAdvanced(_, var next) ->
                    next == Phase.NONE
                            ? new ClusterShutdown(
                                    next, beganAt, Duration.ZERO, List.of(), List.of())
                            : new ClusterShutdown(next, beganAt, within, vms, participants);
        };
    }
}
