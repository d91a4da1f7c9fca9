package dev.belay.decision.overview;

import dev.belay.decision.overview.Alert.Occasion;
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

/**
 * Turns problems into messages: when one has lasted a moment, when it gets worse, and when it is
 * over. All nodes follow this, and one of them sends. If that one dies, the next sends whatever may
 * not have been delivered: rather twice than never.
 *
 * @param known by the IDs of the problems
 * @param earlier problems that were reported before this process started, with their {@link
 *     Alert#begun}
 */
public record Alerts(Map<String, Known> known, Map<String, Instant> earlier) {
    /** Most failovers are over by then, and one cause has drawn all its VMs to it. */
    static final Duration SETTLES = Duration.ofSeconds(15);

    /** What resolves itself is worth a message only if it does not. */
    static final Duration SELF_HEALING = Duration.ofMinutes(10);

    /** The sending node may have been dead this long before the others take over. */
    static final Duration HANDOVER = Duration.ofSeconds(45);

    /** This node's part in sending. */
    public enum Duty {
        SENDS,
        /** Another node sends, and none has undelivered messages. */
        FOLLOWS,
        /** Another node has undelivered messages, so nothing new counts as reported. */
        STANDS_BY
    }

    /**
     * @param reported the problem as people know it
     * @param news since when there is something that they do not know
     * @param gone since when it is over
     */
    record Known(
            Instant begun,
            Optional<Concern> reported,
            Optional<Instant> news,
            Optional<Instant> gone) {}

    /**
     * The result of one look.
     *
     * @param messages those that this node has to send
     */
    public record Step(Alerts next, List<Alert> messages) {}

    public Alerts {
        known = Map.copyOf(known);
        earlier = Map.copyOf(earlier);
    }

    /** Returns the IDs of all problems that are not over, reported or not. */
    public Set<String> tracked() {
        return known.keySet();
    }

    /** Returns the problems that were reported and are not known to be over. */
    public List<Alert> open() {
        return known.values().stream()
                .flatMap(one ->
                        one
                                .reported()
                                .map(concern -> new Alert(Occasion.OPENED, concern, one.begun()))
                                .stream())
                .sorted(Comparator.comparing(alert -> alert.concern().id()))
                .toList();
    }

    /**
     * Takes the current problems.
     *
     * @param resolution as {@link Resolution#of}
     */
    public Step look(
            List<Concern> concerns,
            Function<Concern, Optional<Occasion>> resolution,
            Instant now,
            Duty duty) {
        var next = new HashMap<String, Known>();
        var messages = new ArrayList<Alert>();
        for (var concern : concerns) {
            boolean wasReported =
                    Optional.ofNullable(known.get(concern.id()))
                            .flatMap(Known::reported)
                            .isPresent();
            if (isWorthIt(concern) || wasReported) {
                next.put(concern.id(), present(concern, now, duty, messages));
            }
        }
        known.forEach((id, before) -> {
            if (!next.containsKey(id)) {
                var outcome =
                        before.reported().map(resolution).orElse(Optional.of(Occasion.CLOSED));
                absent(before, outcome, now, duty, messages)
                        .ifPresent(still -> next.put(id, still));
            }
        });
        return new Step(new Alerts(next, Map.of()), messages);
    }

    private static boolean isWorthIt(Concern concern) {
        return concern.needsSomebody()
                || !concern.down().isEmpty()
                || !concern.unprotected().isEmpty();
    }

    private Known present(Concern concern, Instant now, Duty duty, List<Alert> messages) {
        var before = known.getOrDefault(concern.id(), first(concern, now));
        if (before.reported().filter(old -> !isWorse(concern, old)).isPresent()) {
            return new Known(before.begun(), before.reported(), Optional.empty(), Optional.empty());
        }
        var since = before.news().filter(now::isAfter).orElse(now);
        if (!isSent(since.plus(concern.needsSomebody() ? SETTLES : SELF_HEALING), now, duty)) {
            return new Known(
                    before.begun(), before.reported(), Optional.of(since), Optional.empty());
        }
        if (duty == Duty.SENDS) {
            messages.add(
                    new Alert(
                            before.reported().isEmpty() ? Occasion.OPENED : Occasion.WORSENED,
                            concern,
                            before.begun()));
        }
        return new Known(before.begun(), Optional.of(concern), Optional.empty(), Optional.empty());
    }

    /**
     * After a restart, VMs that are down are reported again: the earlier message may not have named
     * them.
     */
    private Known first(Concern concern, Instant now) {
        return new Known(
                earlier.getOrDefault(concern.id(), begun(concern, now)),
                Optional.of(concern)
                        .filter(_ -> earlier.containsKey(concern.id()) && concern.down().isEmpty()),
                Optional.empty(),
                Optional.empty());
    }

    private static boolean isWorse(Concern now, Concern reported) {
        return now.urgency().compareTo(reported.urgency()) < 0
                || !Set.copyOf(reported.down()).containsAll(now.down())
                || (now.kind() == Concern.Kind.ACCESS && !now.title().equals(reported.title()));
    }

    private static Optional<Known> absent(
            Known before,
            Optional<Occasion> outcome,
            Instant now,
            Duty duty,
            List<Alert> messages) {
        var gone = outcome.map(_ -> before.gone().filter(now::isAfter).orElse(now));
        // A resolution is not kept for a failing sender: it may be stale by then.
        if (gone.isEmpty()
                || !isSent(
                        gone.get().plus(SETTLES), now, duty == Duty.SENDS ? duty : Duty.FOLLOWS)) {
            return Optional.of(new Known(before.begun(), before.reported(), before.news(), gone));
        }
        if (duty == Duty.SENDS) {
            before.reported()
                    .ifPresent(concern ->
                            messages.add(
                                    new Alert(outcome.orElseThrow(), concern, before.begun())));
        }
        return Optional.empty();
    }

    /** Whether a message that is due then is sent now by this node, or was sent by another. */
    private static boolean isSent(Instant due, Instant now, Duty duty) {
        return switch (duty) {
            case SENDS -> !now.isBefore(due);
            case FOLLOWS -> now.isAfter(due.plus(HANDOVER));
            case STANDS_BY -> false;
        };
    }

    /**
     * All nodes come to the same if they can: by the journal, or else by when they saw it. Two
     * occurrences of one problem are at least twice {@link #SETTLES} apart, so they never have the
     * same.
     */
    private static Instant begun(Concern concern, Instant seen) {
        long window = 2 * SETTLES.toSeconds();
        return concern.since()
                .filter(since -> since.plus(SETTLES).isAfter(seen))
                .orElse(
                        Instant.ofEpochSecond(
                                Math.floorDiv(seen.getEpochSecond(), window) * window));
    }
}
