package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/** What is said about daily backups. */
public sealed interface BackupPlanInput {
    /** An operator wants them so; empty: no longer. */
    record PlanBackups(VmName vm, @WireName("daily") Optional<DailySchedule> schedule) implements BackupPlanInput {}

    /**
     * The node that made a backup tells what came of it.
     *
     * @param planCreatedAt the {@link BackupPlan#createdAt} of the plan that it followed
     */
    @WireName("TellBackup") record RecordAttempt(VmName vm, @WireName("planned") Instant planCreatedAt, @WireName("tried") BackupAttempt attempt) implements BackupPlanInput {
        /** Whether the plans lack this news, and still have the plan that it is about. */
        public boolean isNewTo(BackupPlans plans) {
            return plans.find(vm)
                    .filter(plan -> plan.createdAt().equals(planCreatedAt) && !plan.isLatestAttempt(attempt))
                    .isPresent();
        }
    }

    /** A node reports where a completed backup is, and what retention removed. */
    record RecordBackup(VmName vm, StoredBackup backup) implements BackupPlanInput {}

    record RecordSnapshot(VmName vm, SnapshotRecord snapshot) implements BackupPlanInput {}

    record RemoveBackup(VmName vm, String vmId, String name, @WireName("folder") String directory)
            implements BackupPlanInput {}

    /** Drops the results of the schedule that was set at {@code planCreatedAt}, for a new VM. */
    record RestartSchedule(VmName vm, @WireName("planned") Instant planCreatedAt) implements BackupPlanInput {}
}
