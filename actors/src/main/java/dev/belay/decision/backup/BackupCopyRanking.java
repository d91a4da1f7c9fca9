package dev.belay.decision.backup;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Orders the complete copies of a VM's disks, so that a backup reads the best one (safety rule 47).
 */
public final class BackupCopyRanking {
    private BackupCopyRanking() {}

    /**
     * A copy to try. Its server refuses a damaged one.
     *
     * @param doubt why its data may be wrong
     */
    public record Candidate(BackupJob.Disks disks, CopyCheck check, Optional<String> doubt) {}

    /**
     * Keeps the given order among equally good copies.
     *
     * @param inspected what the servers of a stopped VM have just found
     */
    public static List<Candidate> rank(
            Vm vm, List<BackupJob.Disks> copies, Map<ServerName, CopyCheck> inspected) {
        var health = vm.copyHealth();
        return copies.stream()
                .map(disks -> {
                    var check =
                            disks instanceof BackupJob.DisksInUse(var replica)
                                    ? health.checkOf(replica)
                                    : inspected.getOrDefault(
                                            disks.server(), health.checkOn(disks.server()));
                    return new Candidate(disks, check, doubt(health, disks.server(), check));
                })
                .sorted(
                        Comparator.comparing((Candidate candidate) -> candidate.check().verdict())
                                .thenComparing(candidate ->
                                        isSecondChoice(health, candidate.disks().server())))
                .toList();
    }

    /** Until the operator chooses, the copy that the guest was using comes first. */
    private static boolean isSecondChoice(CopyHealth health, ServerName server) {
        return health.dispute()
                .map(dispute -> dispute.loser().orElse(dispute.servers().getLast()))
                .equals(Optional.of(server));
    }

    private static Optional<String> doubt(CopyHealth health, ServerName server, CopyCheck check) {
        if (check.verdict() == CopyVerdict.SUSPECT) {
            return Optional.of(
                    "the disk copy on %s is suspect: %s".formatted(server, check.reason()));
        }
        return health.dispute()
                .filter(dispute -> dispute.loser().orElse(server).equals(server))
                .map(_ -> "the VM's disk copies differ")
                .or(() ->
                        health.acceptedDamage()
                                .map(_ -> "the VM was started from a damaged disk copy"));
    }
}
