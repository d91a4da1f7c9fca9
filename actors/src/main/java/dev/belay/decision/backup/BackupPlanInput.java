package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlan.Daily;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/** What is said about daily backups. */
public sealed interface BackupPlanInput {
    /** An operator wants them so; empty: no longer. */
    record PlanBackups(VmName vm, Optional<Daily> daily) implements BackupPlanInput {}

    /**
     * The node that made a backup tells what came of it.
     *
     * @param planned the {@link BackupPlan#since} of the plan that it followed
     */
    record TellBackup(VmName vm, Instant planned, BackupTry tried) implements BackupPlanInput {
        /** Whether the plans lack this news, and still have the plan that it is about. */
        public boolean isNewTo(BackupPlans plans) {
            return plans.of(vm)
                    .filter(plan -> plan.since().equals(planned) && !plan.knows(tried))
                    .isPresent();
        }
    }

    /** A node reports where a completed backup is, and what retention removed. */
    record RecordBackup(VmName vm, StoredBackup backup) implements BackupPlanInput {}

    record RecordSnapshot(VmName vm, SnapshotRecord snapshot) implements BackupPlanInput {}

    record RemoveBackup(VmName vm, String vmId, String name, String folder)
            implements BackupPlanInput {}

    /** Drops the results of the schedule that was set at {@code planned}, for a new VM. */
    record RestartSchedule(VmName vm, Instant planned) implements BackupPlanInput {}
}
