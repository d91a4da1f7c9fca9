package dev.belay.decision.alert;

import dev.belay.decision.alert.Alert.Transition;
import dev.belay.decision.status.Concern;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Turns problems into messages: when one has lasted a moment, when it gets worse, and when it is
 * over. All nodes follow this, and one of them sends. If that one dies, the next sends whatever may
 * not have been delivered: rather twice than never.
 *
 * @param problemsById by the IDs of the problems
 */
public record AlertTracker(Map<String, TrackedProblem> problemsById) {
    /** Most failovers are over by then, and one cause has drawn all its VMs to it. */
    static final Duration SETTLE_DELAY = Duration.ofSeconds(15);

    /** What resolves itself is worth a message only if it does not. */
    static final Duration SELF_HEALING_DELAY = Duration.ofMinutes(10);

    /** The sending node may have been dead this long before the others take over. */
    static final Duration HANDOVER_DELAY = Duration.ofSeconds(45);

    /** This node's part in sending. */
    public enum SenderRole {
        SENDER,
        /** Another node sends, and none has undelivered messages. */
        FOLLOWER,
        /** Another node has undelivered messages, so nothing new counts as reported. */
        STANDBY
    }

    /**
     * @param reported the problem as people know it
     * @param unreportedSince since when there is something that they do not know
     * @param endedAt since when it is over
     * @param improvedAt since when it is less severe than reported
     */
    record TrackedProblem(
            Instant startedAt,
            Optional<Concern> reported,
            Optional<Instant> unreportedSince,
            Optional<Instant> endedAt,
            Optional<Instant> improvedAt) {
        TrackedProblem(
                Instant startedAt,
                Optional<Concern> reported,
                Optional<Instant> unreportedSince,
                Optional<Instant> endedAt) {
            this(startedAt, reported, unreportedSince, endedAt, Optional.empty());
        }

        static TrackedProblem of(Instant startedAt, Concern reported) {
            return new TrackedProblem(startedAt, Optional.of(reported), Optional.empty(), Optional.empty());
        }
    }

    /**
     * The result of one look.
     *
     * @param alerts those that this node has to send
     */
    public record Result(AlertTracker next, List<Alert> alerts) {}

    public AlertTracker {
        problemsById = Map.copyOf(problemsById);
    }

    /** Continues after a restart, with the alerts that were open and delivered before it. */
    public static AlertTracker restore(List<Alert> openAlerts) {
        return new AlertTracker(
                openAlerts.stream()
                        .collect(
                                Collectors.toMap(
                                        alert -> alert.concern().id(),
                                        alert -> TrackedProblem.of(alert.startedAt(), alert.concern()),
                                        (existing, _) -> existing)));
    }

    /** Returns the IDs of all problems that are not over, reported or not. */
    public Set<String> trackedIds() {
        return problemsById.keySet();
    }

    /** Returns the problems that were reported and are not known to be over. */
    public List<Alert> openAlerts() {
        return problemsById.values().stream()
                .flatMap(problem ->
                        problem
                                .reported()
                                .map(concern -> new Alert(Transition.OPENED, concern, problem.startedAt()))
                                .stream())
                .sorted(Comparator.comparing(alert -> alert.concern().id()))
                .toList();
    }

    /**
     * Takes the current problems.
     *
     * @param resolution as {@link AlertResolution#outcome}
     */
    public Result update(
            List<Concern> concerns,
            Function<Concern, Optional<Transition>> resolution,
            Instant now,
            SenderRole role) {
        var next = new HashMap<String, TrackedProblem>();
        var alerts = new ArrayList<Alert>();
        for (var concern : concerns) {
            var reported = Optional.ofNullable(problemsById.get(concern.id())).flatMap(TrackedProblem::reported);
            boolean isSuperseded =
                    reported.filter(previous -> isSuperseded(previous, resolution)).isPresent();
            if ((warrantsAlert(concern) || reported.isPresent()) && !isSuperseded) {
                next.put(concern.id(), onProblemPresent(concern, now, role, alerts));
            }
        }
        problemsById.forEach((id, tracked) -> {
            if (!next.containsKey(id)) {
                var outcome =
                        tracked.reported().map(resolution).orElse(Optional.of(Transition.CLOSED));
                onProblemAbsent(tracked, outcome, now, role, alerts)
                        .ifPresent(updated -> next.put(id, updated));
            }
        });
        return new Result(new AlertTracker(next), alerts);
    }

    /**
     * Whether a problem is over although its ID is in use: a VM that was down may run unprotected.
     */
    public static boolean isSuperseded(
            Concern previous, Function<Concern, Optional<Transition>> resolution) {
        return previous.kind() == Concern.Kind.VM && resolution.apply(previous).isPresent();
    }

    private static boolean warrantsAlert(Concern concern) {
        return concern.needsAttention()
                || !concern.downVms().isEmpty()
                || !concern.unprotectedVms().isEmpty();
    }

    private TrackedProblem onProblemPresent(Concern concern, Instant now, SenderRole role, List<Alert> alerts) {
        var tracked =
                problemsById.getOrDefault(
                        concern.id(),
                        new TrackedProblem(
                                startTime(concern, now),
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty()));
        if (tracked.reported().filter(previous -> !isWorse(concern, previous)).isPresent()) {
            return trackImprovement(tracked, concern, now);
        }
        var since = tracked.unreportedSince().filter(now::isAfter).orElse(now);
        if (!countsAsSent(since.plus(concern.needsAttention() ? SETTLE_DELAY : SELF_HEALING_DELAY), now, role)) {
            return new TrackedProblem(
                    tracked.startedAt(), tracked.reported(), Optional.of(since), Optional.empty());
        }
        if (role == SenderRole.SENDER) {
            alerts.add(
                    new Alert(
                            tracked.reported().isEmpty() ? Transition.OPENED : Transition.WORSENED,
                            concern,
                            tracked.startedAt()));
        }
        return TrackedProblem.of(tracked.startedAt(), concern);
    }

    /** Lowers the baseline after a lasting improvement, so that a relapse is reported. */
    private static TrackedProblem trackImprovement(TrackedProblem tracked, Concern concern, Instant now) {
        var previous = tracked.reported().orElseThrow();
        if (!isWorse(previous, concern)) {
            return TrackedProblem.of(tracked.startedAt(), previous);
        }
        var since = tracked.improvedAt().orElse(now);

        return now.isBefore(since.plus(SELF_HEALING_DELAY))
                ? new TrackedProblem(
                        tracked.startedAt(),
                        tracked.reported(),
                        Optional.empty(),
                        Optional.empty(),
                        Optional.of(since))
                : TrackedProblem.of(tracked.startedAt(), concern);
    }

    private static boolean isWorse(Concern current, Concern reported) {
        return current.urgency().compareTo(reported.urgency()) < 0
                || !Set.copyOf(reported.downVms()).containsAll(current.downVms())
                || !affectedVms(reported).containsAll(current.unprotectedVms())
                || (current.kind() != Concern.Kind.VM
                        && current.needsAttention()
                        && !current.title().equals(reported.title()));
    }

    private static Set<VmName> affectedVms(Concern concern) {
        return Stream.concat(concern.downVms().stream(), concern.unprotectedVms().stream())
                .collect(Collectors.toSet());
    }

    private static Optional<TrackedProblem> onProblemAbsent(
            TrackedProblem tracked,
            Optional<Transition> outcome,
            Instant now,
            SenderRole role,
            List<Alert> alerts) {
        var endedAt = outcome.map(_ -> tracked.endedAt().filter(now::isAfter).orElse(now));
        // A resolution is not kept for a failing sender: it may be stale by then.
        if (endedAt.isEmpty()
                || !countsAsSent(
                        endedAt.get().plus(SETTLE_DELAY), now, role == SenderRole.SENDER ? role : SenderRole.FOLLOWER)) {
            return Optional.of(new TrackedProblem(tracked.startedAt(), tracked.reported(), tracked.unreportedSince(), endedAt));
        }
        if (role == SenderRole.SENDER) {
            tracked.reported()
                    .ifPresent(concern ->
                            alerts.add(
                                    new Alert(outcome.orElseThrow(), concern, tracked.startedAt())));
        }
        return Optional.empty();
    }

    /** Whether a message that is due then is sent now by this node, or was sent by another. */
    private static boolean countsAsSent(Instant dueAt, Instant now, SenderRole role) {
        return switch (role) {
            case SENDER -> !now.isBefore(dueAt);
            case FOLLOWER -> now.isAfter(dueAt.plus(HANDOVER_DELAY));
            case STANDBY -> false;
        };
    }

    /**
     * All nodes come to the same if they can: by the journal, or else by when they saw it. Two
     * occurrences of one problem are at least twice {@link #SETTLE_DELAY} apart, so they never have the
     * same.
     */
    private static Instant startTime(Concern concern, Instant observedAt) {
        long windowSeconds = 2 * SETTLE_DELAY.toSeconds();
        return concern.since()
                .filter(since -> since.plus(SETTLE_DELAY).isAfter(observedAt))
                .orElse(
                        Instant.ofEpochSecond(
                                Math.floorDiv(observedAt.getEpochSecond(), windowSeconds) * windowSeconds));
    }
}
