package dev.belay.decision.status;

import dev.belay.model.RestoreTest;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;

/** Reports backups that do not boot, and jobs that cannot test theirs. */
public final class RestoreTestConcerns {
    private RestoreTestConcerns() {}

    public static Concern ofFailure(VmName vm, RestoreTest test) {
        return Concern.notice(
                "restore-test/" + vm,
                Concern.Kind.BACKUP,
                "A backup of %s failed its restore test".formatted(vm),
                "%s: %s.".formatted(test.backup(), test.detail().replaceFirst("\\.$", "")),
                "Check that the VM itself can boot. Then test a new backup from the same job or series, or remove this one: belay vm backups "
                        + vm);
    }

    /** A job has one concern, because its VMs mostly go untested for the same reason. */
    public static Optional<Concern> ofUntested(String job, SequencedMap<VmName, String> reasons) {
        return Optional.ofNullable(reasons.firstEntry())
                .map(first ->
                        Concern.notice(
                                BackupJobConcerns.ID_PREFIX + job + "/tests",
                                Concern.Kind.BACKUP,
                                "The backup job %s has not tested the backups of %s"
                                        .formatted(
                                                job,
                                                Phrases.joinNames(List.copyOf(reasons.keySet()))),
                                "%s: %s."
                                        .formatted(
                                                first.getKey(),
                                                first.getValue().replaceFirst("\\.$", "")),
                                "Fix the cause. Belay retries automatically. To retry now: belay backup test "
                                        + first.getKey()));
    }
}
