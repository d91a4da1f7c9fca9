package dev.belay.feature.vm;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.vm.explanation.CopyExplanation;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * What is known about the copies of a VM's mirrored disks, as the API shows it.
 *
 * @param comparedAt when a comparison last reached the end of the disks
 * @param comparing whether a scheduled comparison has begun, but not ended
 * @param differingBytes a lower bound for the differences that are not repaired yet
 * @param differingServers the two servers between whose copies an operator must choose, or none
 * @param firstDifference where the recorded differences begin
 * @param remedy what to do if every up-to-date copy is lost
 * @param awaitsConfirmation whether the VM runs on data from a damaged copy that nobody has checked
 * @param incidents newest last
 */
public record DiskCopiesView(
        Optional<Instant> comparedAt,
        boolean comparing,
        long differingBytes,
        List<ServerName> differingServers,
        Optional<Place> firstDifference,
        Optional<String> remedy,
        boolean awaitsConfirmation,
        List<Copy> copies,
        List<Incident> incidents) {
    public record Place(String disk, long offset) {}

    public record Copy(
            ServerName server, boolean upToDate, CopyVerdict verdict, Optional<String> reason) {}

    /** An incident is acknowledged once a later {@code vm verify} has found nothing. */
    public record Incident(
            Instant at, ServerName server, String description, boolean acknowledged) {}

    /** Returns empty for a VM without mirrored disks. */
    public static Optional<DiskCopiesView> of(VmState.Present state) {
        var vm = state.vm();
        var health = vm.copyHealth();
        return Optional.of(
                        new DiskCopiesView(
                                health.comparedAt(),
                                health.resumeAt().isPresent(),
                                health.dispute().map(CopyHealth.Dispute::bytes).orElse(0L),
                                health.dispute()
                                        .filter(dispute -> dispute.loser().isEmpty())
                                        .map(CopyHealth.Dispute::servers)
                                        .orElse(List.of()),
                                health.dispute()
                                        .map(dispute -> dispute.ranges().getFirst())
                                        .map(range -> new Place(range.disk(), range.offset())),
                                CopyExplanation.damageRemedy(state),
                                health.acceptedDamage().isPresent(),
                                health.copies().stream()
                                        .map(copy ->
                                                new Copy(
                                                        copy.server(),
                                                        vm.upToDateServers()
                                                                .contains(copy.server()),
                                                        copy.check().verdict(),
                                                        Optional.of(copy.check().reason())
                                                                .filter(reason ->
                                                                        !reason.isEmpty())))
                                        .toList(),
                                health.incidents().stream()
                                        .map(incident ->
                                                new Incident(
                                                        incident.at(),
                                                        incident.server(),
                                                        incident.description(),
                                                        incident.isAcknowledged()))
                                        .toList()))
                .filter(_ -> vm.spec().isMirrored());
    }
}
