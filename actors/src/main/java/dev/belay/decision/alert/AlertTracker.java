package dev.belay.decision.alert;

import static java.util.stream.Collectors.toMap;

import dev.belay.decision.alert.Alert.Transition;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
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
 * Turns the cluster's problems, each a {@link Concern}, into alerts. The first alert is sent when a
 * problem has outlasted a short delay. Further alerts are sent when the problem worsens and when it
 * ends.
 *
 * <p>Every node tracks the problems, but only one node sends alerts. If the sender fails, its
 * successor sends every alert that may be undelivered, because a duplicate is better than a lost
 * alert.
 *
 * @param urgentSince since when each unreported problem has needed attention
 * @param senders the nodes that have sent each problem's alert. One of them sends its resolution,
 *     because the next sender may never have seen the problem.
 */
public record AlertTracker(
        Map<String, TrackedProblem> problemsById,
        Map<String, Instant> urgentSince,
        Map<String, Set<ServerName>> senders) {
    /**
     * How long a change must persist before it is reported. By then most failovers have finished,
     * and all affected VMs are known.
     */
    static final Duration SETTLE_DELAY = Duration.ofSeconds(15);

    /** A problem that should resolve itself is reported only if it lasts this long. */
    static final Duration SELF_HEALING_DELAY = Duration.ofMinutes(10);

    /** The longest time between the failure of the sending node and another node's takeover. */
    static final Duration HANDOVER_DELAY = Duration.ofSeconds(45);

    public enum SenderRole {
        SENDER,
        /**
         * Another node is the sender and has no delivery backlog, so due alerts are assumed to have
         * been sent.
         */
        FOLLOWER,
        /**
         * Another node is the sender, but has a delivery backlog. This node cannot assume that
         * alerts were sent, and keeps new problems marked as unreported.
         */
        STANDBY
    }

    /**
     * The alerting state of one problem.
     *
     * @param reported the problem as last reported to users; the baseline for detecting changes
     * @param unreportedSince when the pending, unreported change was first seen
     * @param improvedAt when the problem became less severe than reported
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
            return new TrackedProblem(
                    startedAt, Optional.of(reported), Optional.empty(), Optional.empty());
        }
    }

    /** This node, and the nodes that it can reach. */
    public record Nodes(ServerName self, Collection<ServerName> reachable) {}

    /** The tracker's next state, and the alerts that this node must send. */
    public record Result(AlertTracker next, List<Alert> alerts) {}

    public AlertTracker {
        problemsById = Map.copyOf(problemsById);
        urgentSince = Map.copyOf(urgentSince);
        senders = Map.copyOf(senders);
    }

    public AlertTracker(Map<String, TrackedProblem> problemsById) {
        this(problemsById, Map.of(), Map.of());
    }

    /** Remembers that a node has sent these alerts, until their problems are over. */
    public AlertTracker withSender(ServerName node, Set<String> ids) {
        var next = new HashMap<>(senders);
        ids.stream()
                .filter(problemsById::containsKey)
                .forEach(id ->
                        next.merge(
                                id,
                                Set.of(node),
                                (known, added) ->
                                        Stream.concat(known.stream(), added.stream())
                                                .collect(Collectors.toUnmodifiableSet())));
        return new AlertTracker(problemsById, urgentSince, next);
    }

    public Set<String> sentBy(ServerName node) {
        return senders.keySet().stream()
                .filter(id -> senders.getOrDefault(id, Set.of()).contains(node))
                .collect(Collectors.toSet());
    }

    /**
     * Rebuilds the tracker after a restart. The given alerts must be open and already delivered.
     */
    public static AlertTracker restore(List<Alert> openAlerts) {
        return new AlertTracker(
                openAlerts.stream()
                        .collect(
                                toMap(
                                        alert -> alert.concern().id(),
                                        alert ->
                                                TrackedProblem.of(
                                                        alert.startedAt(), alert.concern()),
                                        (existing, _) -> existing)));
    }

    /** Returns the IDs of all ongoing problems, reported or not. */
    public Set<String> trackedIds() {
        return problemsById.keySet();
    }

    public List<Alert> openAlerts() {
        return problemsById.values().stream()
                .flatMap(problem ->
                        problem
                                .reported()
                                .map(concern ->
                                        new Alert(Transition.OPENED, concern, problem.startedAt()))
                                .stream())
                .sorted(Comparator.comparing(alert -> alert.concern().id()))
                .toList();
    }

    /**
     * Compares the current problems with the tracked ones and determines which alerts are due.
     *
     * @param outcomeOf returns how a problem ended, or empty if it is not known to have ended (see
     *     {@link ResolutionChecker#outcome})
     */
    public Result update(
            List<Concern> concerns,
            Function<Concern, Optional<Transition>> outcomeOf,
            Instant now,
            SenderRole role,
            Nodes nodes) {
        var next = new HashMap<String, TrackedProblem>();
        var alerts = new ArrayList<Alert>();
        var nextUrgentSince = new HashMap<>(urgentSince);
        for (var concern : RestartIncidents.merge(concerns)) {
            nextUrgentSince.compute(
                    concern.id(),
                    (_, since) ->
                            !isUrgent(concern)
                                    ? null
                                    : since == null || since.isAfter(now) ? now : since);
            var reported =
                    Optional.ofNullable(problemsById.get(concern.id()))
                            .flatMap(TrackedProblem::reported);
            boolean isSuperseded =
                    reported.filter(previous -> isSuperseded(previous, outcomeOf)).isPresent();
            boolean isNew = warrantsAlert(concern) && !isPartOfOpenProblem(concern, outcomeOf);
            if ((isNew || reported.isPresent()) && !isSuperseded) {
                next.put(concern.id(), onProblemPresent(concern, now, role, alerts));
            }
        }
        problemsById.forEach((id, tracked) -> {
            if (!next.containsKey(id)) {
                var outcome =
                        tracked.reported().map(outcomeOf).orElse(Optional.of(Transition.CLOSED));
                onProblemAbsent(tracked, outcome, now, resolvingRole(id, role, nodes), alerts)
                        .ifPresent(updated -> next.put(id, updated));
            }
        });
        var nextSenders = new HashMap<>(senders);
        nextSenders.keySet().retainAll(next.keySet());
        nextUrgentSince.keySet().retainAll(next.keySet());
        var sentIds =
                alerts.stream().map(alert -> alert.concern().id()).collect(Collectors.toSet());
        return new Result(
                new AlertTracker(next, nextUrgentSince, nextSenders)
                        .withSender(nodes.self(), sentIds),
                alerts);
    }

    private SenderRole resolvingRole(String id, SenderRole role, Nodes nodes) {
        return senders.getOrDefault(id, Set.of()).stream()
                .filter(node -> node.equals(nodes.self()) || nodes.reachable().contains(node))
                .min(Comparator.comparing(ServerName::value))
                .map(node -> node.equals(nodes.self()) ? SenderRole.SENDER : SenderRole.FOLLOWER)
                .orElse(role);
    }

    /**
     * Returns whether an open alert already covers these VMs, as that for a server does while they
     * resync.
     */
    private boolean isPartOfOpenProblem(
            Concern concern, Function<Concern, Optional<Transition>> outcomeOf) {
        return isAboutVmCondition(concern)
                && problemsById.values().stream()
                        .flatMap(problem -> problem.reported().stream())
                        .filter(open ->
                                !open.id().equals(concern.id())
                                        && (!concern.needsAttention()
                                                || open.kind() == Concern.Kind.VM))
                        .anyMatch(
                                open -> !isWorse(concern, open) && outcomeOf.apply(open).isEmpty());
    }

    private static boolean isAboutVmCondition(Concern concern) {
        return concern.kind() == Concern.Kind.VM && concern.id().startsWith(Concern.VM_ID_PREFIX);
    }

    private static boolean isUrgent(Concern concern) {
        return concern.needsAttention() && !concern.planned();
    }

    /**
     * Returns whether a problem has ended and a different problem has taken over its ID. For
     * example, a VM that was down may now run unprotected.
     */
    public static boolean isSuperseded(
            Concern previous, Function<Concern, Optional<Transition>> outcomeOf) {
        return isAboutVmCondition(previous) && outcomeOf.apply(previous).isPresent();
    }

    private static boolean warrantsAlert(Concern concern) {
        return concern.needsAttention() || (!concern.planned() && !concern.affectedVms().isEmpty());
    }

    private TrackedProblem onProblemPresent(
            Concern concern, Instant now, SenderRole role, List<Alert> alerts) {
        var tracked =
                problemsById.getOrDefault(
                        concern.id(),
                        new TrackedProblem(
                                startTime(concern, now),
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty()));
        if (tracked.reported()
                .filter(previous -> !isWorse(concern, previous) || !warrantsAlert(concern))
                .isPresent()) {
            return trackImprovement(tracked, concern, now);
        }
        var unreportedSince = tracked.unreportedSince().filter(now::isAfter).orElse(now);
        var dueAt = unreportedSince.plus(SELF_HEALING_DELAY);
        if (isUrgent(concern)) {
            // A moment of urgency at the end of a long sync is no reason for an alert.
            var settledAt =
                    Collections.max(
                                    List.of(
                                            unreportedSince,
                                            urgentSince.getOrDefault(concern.id(), now)))
                            .plus(SETTLE_DELAY);
            dueAt = Collections.min(List.of(dueAt, settledAt));
        }
        if (!isDueOrPresumedSent(dueAt, now, role)) {
            return new TrackedProblem(
                    tracked.startedAt(),
                    tracked.reported(),
                    Optional.of(unreportedSince),
                    Optional.empty());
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
    private static TrackedProblem trackImprovement(
            TrackedProblem tracked, Concern concern, Instant now) {
        var previous = tracked.reported().orElseThrow();
        if (!isWorse(previous, concern)) {
            return TrackedProblem.of(
                    tracked.startedAt(),
                    concern.title().equals(previous.title()) ? concern : previous);
        }
        var improvedAt = tracked.improvedAt().orElse(now);

        return now.isBefore(improvedAt.plus(SELF_HEALING_DELAY))
                ? new TrackedProblem(
                        tracked.startedAt(),
                        tracked.reported(),
                        Optional.empty(),
                        Optional.empty(),
                        Optional.of(improvedAt))
                : TrackedProblem.of(tracked.startedAt(), concern);
    }

    private static boolean isWorse(Concern concern, Concern baseline) {
        return concern.urgency().compareTo(baseline.urgency()) < 0
                || !Set.copyOf(baseline.downVms()).containsAll(concern.downVms())
                || !Set.copyOf(baseline.affectedVms()).containsAll(concern.unprotectedVms())
                || (concern.kind() != Concern.Kind.VM
                        && concern.needsAttention()
                        && !concern.title().equals(baseline.title()));
    }

    private static Optional<TrackedProblem> onProblemAbsent(
            TrackedProblem tracked,
            Optional<Transition> outcome,
            Instant now,
            SenderRole role,
            List<Alert> alerts) {
        var endedAt = outcome.map(_ -> tracked.endedAt().filter(now::isAfter).orElse(now));
        // A STANDBY node discards an ended problem, as a FOLLOWER does. Otherwise this node could
        // send a stale alert when it becomes the sender.
        if (endedAt.isEmpty()
                || !isDueOrPresumedSent(
                        endedAt.get().plus(SETTLE_DELAY),
                        now,
                        role == SenderRole.SENDER ? role : SenderRole.FOLLOWER)) {
            return Optional.of(
                    new TrackedProblem(
                            tracked.startedAt(),
                            tracked.reported(),
                            tracked.unreportedSince(),
                            endedAt));
        }
        if (role == SenderRole.SENDER) {
            tracked.reported()
                    .ifPresent(concern ->
                            alerts.add(
                                    new Alert(
                                            outcome.orElseThrow(), concern, tracked.startedAt())));
        }
        return Optional.empty();
    }

    /**
     * Returns whether this node sends the alert now, or can assume that another node has sent it.
     */
    private static boolean isDueOrPresumedSent(Instant dueAt, Instant now, SenderRole role) {
        return switch (role) {
            case SENDER -> !now.isBefore(dueAt);
            case FOLLOWER -> now.isAfter(dueAt.plus(HANDOVER_DELAY));
            case STANDBY -> false;
        };
    }

    /**
     * Returns a start time that all nodes are likely to agree on. This is the time recorded in the
     * journal, if that time is recent. Otherwise it is the observation time, rounded down to a
     * multiple of {@code 2 * SETTLE_DELAY}. Two occurrences of a problem are at least that far
     * apart, so rounding never gives them the same start time.
     */
    private static Instant startTime(Concern concern, Instant observedAt) {
        long windowSeconds = 2 * SETTLE_DELAY.toSeconds();
        return concern.since()
                .filter(since -> since.plus(SETTLE_DELAY).isAfter(observedAt))
                .orElse(
                        Instant.ofEpochSecond(
                                Math.floorDiv(observedAt.getEpochSecond(), windowSeconds)
                                        * windowSeconds));
    }
}
