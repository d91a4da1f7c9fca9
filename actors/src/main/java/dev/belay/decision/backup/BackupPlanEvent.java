package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.model.JournalEvent;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/** What happened to daily backups, as stored for ever. */
public sealed interface BackupPlanEvent extends JournalEvent {
    /**
     * Somebody wants backups of a VM.
     *
     * @param schedule empty: no longer
     */
    record BackupsPlanned(Instant at, VmName vm, @WireName("daily") Optional<DailySchedule> schedule)
            implements BackupPlanEvent {}

    /** A planned backup is whole, or has failed. */
    record BackupTried(Instant at, VmName vm, @WireName("tried") BackupAttempt attempt) implements BackupPlanEvent {}

    /** A backup is complete, whether scheduled or manual. */
    record BackupStored(Instant at, VmName vm, StoredBackup backup) implements BackupPlanEvent {}

    /** A step in the life of a snapshot. */
    sealed interface SnapshotEvent extends BackupPlanEvent {
        SnapshotRecord snapshot();
    }

    record SnapshotStarted(Instant at, VmName vm, SnapshotRecord snapshot)
            implements SnapshotEvent {}

    record SnapshotSaved(Instant at, VmName vm, SnapshotRecord snapshot) implements SnapshotEvent {}

    record SnapshotFailed(Instant at, VmName vm, SnapshotRecord snapshot)
            implements SnapshotEvent {}

    /** A backup or snapshot was removed other than by retention. One never saved has no folder. */
    record BackupRemoved(Instant at, VmName vm, String vmId, String name, @WireName("folder") String directory)
            implements BackupPlanEvent {}
}
