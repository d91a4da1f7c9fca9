package dev.belay.decision.status;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.vm.explanation.CopyExplanation;
import dev.belay.decision.vm.state.VmState.Present;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Builds the {@link Concern}s about damaged and differing copies of a VM's disks. */
public final class CopyConcerns {
    /** Most damage is repaired in seconds, which would be too brief for an alert. */
    static final Duration INCIDENT_DISPLAY_TIME = Duration.ofDays(1);

    private static final int MAX_LISTED_INCIDENTS = 4;

    private CopyConcerns() {}

    public static List<Concern> of(Present state, Instant now) {
        return Stream.of(differences(state), damage(state, now), acceptedDamage(state))
                .flatMap(Optional::stream)
                .toList();
    }

    public static Optional<Concern> differences(Present state) {
        return state.vm()
                .copyHealth()
                .dispute()
                .map(dispute ->
                        concern(
                                Concern.diskMismatchId(state.name()),
                                dispute.since(),
                                "The disk copies of %s differ".formatted(state.name()),
                                CopyExplanation.describe(dispute),
                                dispute.loser().isPresent()
                                        ? "Wait for the resync: belay vm show " + state.name()
                                        : CopyExplanation.disputeRemedy(state.name(), dispute)));
    }

    private static Optional<Concern> acceptedDamage(Present state) {
        return state.vm()
                .copyHealth()
                .acceptedDamage()
                .map(incident ->
                        concern(
                                "accepted-damage/" + state.name(),
                                incident.at(),
                                "%s was started from a damaged disk copy".formatted(state.name()),
                                "On %s: %s New backups are doubtful, and retention keeps the last trusted one."
                                        .formatted(incident.server(), incident.description()),
                                "Check the guest's file systems and data, or restore a backup. If the data is right, confirm that: belay vm confirm-data %s"
                                        .formatted(state.name())));
    }

    private static Optional<Concern> damage(Present state, Instant now) {
        var health = state.vm().copyHealth();
        var incidents =
                health.incidents().stream()
                        .filter(incident -> !incident.isAcknowledged())
                        // The accepted damage has its own concern.
                        .filter(incident ->
                                health.acceptedDamage().stream()
                                        .allMatch(accepted -> incident.at().isAfter(accepted.at())))
                        .filter(incident -> incident.at().plus(INCIDENT_DISPLAY_TIME).isAfter(now))
                        .toList();
        var unsound =
                health.copies().stream()
                        .filter(copy -> state.vm().upToDateServers().contains(copy.server()))
                        .filter(copy -> copy.check().verdict() != CopyVerdict.SOUND)
                        .toList();
        if (incidents.isEmpty() && unsound.isEmpty()) {
            return Optional.empty();
        }
        var history =
                incidents.stream()
                        .skip(Math.max(0, incidents.size() - MAX_LISTED_INCIDENTS))
                        .map(incident ->
                                "On %s: %s".formatted(incident.server(), incident.description()));
        return Optional.of(
                concern(
                        "copy-damage/" + state.name(),
                        incidents.isEmpty()
                                ? health.incidents().stream()
                                        .map(CopyHealth.Incident::at)
                                        .reduce((_, later) -> later)
                                        .orElse(now)
                                : incidents.getFirst().at(),
                        (unsound.isEmpty()
                                        ? "A disk copy of %s had a fault"
                                        : "A disk copy of %s cannot be trusted")
                                .formatted(state.name()),
                        (incidents.isEmpty()
                                        ? unsound.stream().map(CopyExplanation::describe)
                                        : history)
                                .collect(joining(" ")),
                        CopyExplanation.damageRemedy(state)
                                .orElse(
                                        (unsound.isEmpty()
                                                        ? "Check the server's drives and file system. Remove what was set aside once you no longer need it (belay vm disks %1$s). This notice ends after a day, or when this finds nothing: belay vm verify %1$s --no-repair"
                                                        : "Check the server's drives and file system. Belay rebuilds the copy once the VM runs with a second server. If the VM is already protected, repair it from the sound copy: belay vm verify %1$s")
                                                .formatted(state.name()))));
    }

    private static Concern concern(
            String id, Instant since, String title, String explanation, String remedy) {
        return new Concern(
                id,
                Concern.Kind.COMPONENT,
                Concern.Urgency.SOON,
                Optional.of(since),
                title,
                explanation,
                remedy,
                List.of(),
                List.of());
    }
}
