package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.model.RestoreTest;
import dev.belay.model.Since;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A request to change a VM's backup plan, or to record the result of a backup or snapshot. A plan
 * consists of a schedule and the results of its runs.
 */
public sealed interface BackupPlanInput {
    /** Sets a VM's backup schedule, or removes it if {@code schedule} is empty. */
    record PlanBackups(VmName vm, @WireName("daily") Optional<DailySchedule> schedule)
            implements BackupPlanInput {}

    /**
     * Records the result of a scheduled backup.
     *
     * @param planCreatedAt identifies the plan that triggered the backup
     */
    @WireName("TellBackup")
    record RecordAttempt(
            VmName vm,
            @WireName("planned") Instant planCreatedAt,
            @WireName("tried") BackupAttempt attempt)
            implements BackupPlanInput {
        /** Returns whether the plan still exists and has not recorded this attempt yet. */
        public boolean isNotYetRecordedIn(BackupPlans plans) {
            return plans.find(vm)
                    .filter(plan ->
                            plan.createdAt().equals(planCreatedAt)
                                    && !plan.isLatestAttempt(attempt))
                    .isPresent();
        }
    }

    /**
     * Records the location of a completed backup, and the backups that the retention policy
     * removed.
     */
    record RecordBackup(VmName vm, StoredBackup backup, @Since(5) String vmId)
            implements BackupPlanInput {
        public RecordBackup(VmName vm, StoredBackup backup) {
            this(vm, backup, "");
        }
    }

    record RecordDamage(VmName vm, String vmId, List<BackupDamage> damage)
            implements BackupPlanInput {
        public RecordDamage {
            damage = List.copyOf(damage);
        }
    }

    record RecordRestoreTest(VmName vm, String vmId, RestoreTest test) implements BackupPlanInput {}

    record RecordSnapshot(VmName vm, SnapshotRecord snapshot) implements BackupPlanInput {}

    record RemoveBackup(VmName vm, String vmId, String name, @WireName("folder") String directory)
            implements BackupPlanInput {}

    /**
     * Restarts a plan and clears its results, so that a new VM of the same name does not inherit
     * the old VM's results.
     */
    record RestartSchedule(VmName vm, @WireName("planned") Instant planCreatedAt)
            implements BackupPlanInput {}
}
