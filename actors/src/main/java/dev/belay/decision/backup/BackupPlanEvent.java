package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.model.JournalEvent;
import dev.belay.model.RestoreTest;
import dev.belay.model.Since;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** A change to backup schedules, backups or snapshots. These events are stored permanently. */
public sealed interface BackupPlanEvent extends JournalEvent {
    /**
     * A VM's backup schedule was changed.
     *
     * @param schedule empty if the schedule was removed
     */
    @WireName("BackupsPlanned")
    record BackupPlanChanged(
            Instant at, VmName vm, @WireName("daily") Optional<DailySchedule> schedule)
            implements BackupPlanEvent {}

    /** A scheduled backup completed or failed. */
    @WireName("BackupTried")
    record BackupAttempted(Instant at, VmName vm, @WireName("tried") BackupAttempt attempt)
            implements BackupPlanEvent {}

    /**
     * A backup is complete, whether scheduled or manual.
     *
     * @param vmId empty before cluster version 5
     */
    record BackupStored(Instant at, VmName vm, StoredBackup backup, @Since(5) String vmId)
            implements BackupPlanEvent {
        public BackupStored(Instant at, VmName vm, StoredBackup backup) {
            this(at, vm, backup, "");
        }
    }

    /**
     * The servers list other damaged backups of a VM than before.
     *
     * @param damage empty if none is left
     */
    record BackupDamageChanged(Instant at, VmName vm, String vmId, List<BackupDamage> damage)
            implements BackupPlanEvent {
        public BackupDamageChanged {
            damage = List.copyOf(damage);
        }
    }

    /** A backup was booted in isolation, or that was tried. */
    record RestoreTested(Instant at, VmName vm, String vmId, RestoreTest test)
            implements BackupPlanEvent {}

    /** A change of a snapshot's status. */
    sealed interface SnapshotEvent extends BackupPlanEvent {
        SnapshotRecord snapshot();
    }

    record SnapshotStarted(Instant at, VmName vm, SnapshotRecord snapshot)
            implements SnapshotEvent {}

    record SnapshotSaved(Instant at, VmName vm, SnapshotRecord snapshot) implements SnapshotEvent {}

    record SnapshotFailed(Instant at, VmName vm, SnapshotRecord snapshot)
            implements SnapshotEvent {}

    /**
     * A backup or snapshot was removed. Removals by the retention policy do not produce this event.
     *
     * @param directory an empty string if the snapshot was never saved
     */
    record BackupRemoved(
            Instant at, VmName vm, String vmId, String name, @WireName("folder") String directory)
            implements BackupPlanEvent {}
}
