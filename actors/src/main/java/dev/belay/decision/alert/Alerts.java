package dev.belay.decision.alert;

import dev.belay.decision.alert.Alert.Occasion;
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
 * @param known by the IDs of the problems
 */
public record Alerts(Map<String, Known> known) {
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
     * @param better since when it is less severe than reported
     */
    record Known(
            Instant begun,
            Optional<Concern> reported,
            Optional<Instant> news,
            Optional<Instant> gone,
            Optional<Instant> better) {
        Known(
                Instant begun,
                Optional<Concern> reported,
                Optional<Instant> news,
                Optional<Instant> gone) {
            this(begun, reported, news, gone, Optional.empty());
        }

        static Known of(Instant begun, Concern reported) {
            return new Known(begun, Optional.of(reported), Optional.empty(), Optional.empty());
        }
    }

    /**
     * The result of one look.
     *
     * @param messages those that this node has to send
     */
    public record Step(Alerts next, List<Alert> messages) {}

    public Alerts {
        known = Map.copyOf(known);
    }

    /** Continues after a restart, with the alerts that were open and delivered before it. */
    public static Alerts resuming(List<Alert> open) {
        return new Alerts(
                open.stream()
                        .collect(
                                Collectors.toMap(
                                        alert -> alert.concern().id(),
                                        alert -> Known.of(alert.begun(), alert.concern()),
                                        (one, _) -> one)));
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
            var reported = Optional.ofNullable(known.get(concern.id())).flatMap(Known::reported);
            boolean isSuperseded =
                    reported.filter(old -> isSuperseded(old, resolution)).isPresent();
            if ((isWorthIt(concern) || reported.isPresent()) && !isSuperseded) {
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
        return new Step(new Alerts(next), messages);
    }

    /**
     * Whether a problem is over although its ID is in use: a VM that was down may run unprotected.
     */
    public static boolean isSuperseded(
            Concern old, Function<Concern, Optional<Occasion>> resolution) {
        return old.kind() == Concern.Kind.VM && resolution.apply(old).isPresent();
    }

    private static boolean isWorthIt(Concern concern) {
        return concern.needsSomebody()
                || !concern.down().isEmpty()
                || !concern.unprotected().isEmpty();
    }

    private Known present(Concern concern, Instant now, Duty duty, List<Alert> messages) {
        var before =
                known.getOrDefault(
                        concern.id(),
                        new Known(
                                begun(concern, now),
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty()));
        if (before.reported().filter(old -> !isWorse(concern, old)).isPresent()) {
            return improved(before, concern, now);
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
        return Known.of(before.begun(), concern);
    }

    /** Lowers the baseline after a lasting improvement, so that a relapse is reported. */
    private static Known improved(Known before, Concern concern, Instant now) {
        var old = before.reported().orElseThrow();
        if (!isWorse(old, concern)) {
            return Known.of(before.begun(), old);
        }
        var since = before.better().orElse(now);

        return now.isBefore(since.plus(SELF_HEALING))
                ? new Known(
                        before.begun(),
                        before.reported(),
                        Optional.empty(),
                        Optional.empty(),
                        Optional.of(since))
                : Known.of(before.begun(), concern);
    }

    private static boolean isWorse(Concern now, Concern reported) {
        return now.urgency().compareTo(reported.urgency()) < 0
                || !Set.copyOf(reported.down()).containsAll(now.down())
                || !affected(reported).containsAll(now.unprotected())
                || (now.kind() != Concern.Kind.VM
                        && now.needsSomebody()
                        && !now.title().equals(reported.title()));
    }

    private static Set<VmName> affected(Concern concern) {
        return Stream.concat(concern.down().stream(), concern.unprotected().stream())
                .collect(Collectors.toSet());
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
