package dev.belay.persistence.kryo;

import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;

/** Registers snapshot records, backup locks and undo: IDs 800 to 849. */
final class BackupTypes {
    private BackupTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.part(800, SnapshotRecord.class);
        registry.persisted(801, "cluster.SnapshotStarted/1", BackupPlanEvent.SnapshotStarted.class);
        registry.persisted(802, "cluster.SnapshotSaved/1", BackupPlanEvent.SnapshotSaved.class);
        registry.persisted(803, "cluster.SnapshotFailed/1", BackupPlanEvent.SnapshotFailed.class);
        registry.persisted(804, "cluster.BackupRemoved/1", BackupPlanEvent.BackupRemoved.class);
        registry.part(805, BackupPlanInput.RecordSnapshot.class);
        registry.part(806, BackupPlanInput.RemoveBackup.class);
        registry.part(807, BackupPlanInput.RestartSchedule.class);
        registry.persisted(808, "cluster.state.BackupLocks/1", BackupLocks.class);
        registry.persisted(809, "cluster.BackupLocked/1", BackupLocks.BackupLocked.class);
        registry.persisted(810, "cluster.BackupUnlocked/1", BackupLocks.BackupUnlocked.class);
        registry.part(811, BackupLocks.LockBackup.class);
        registry.part(812, BackupLocks.UnlockBackup.class);
        registry.part(813, VmInput.UndoRevert.class);
        registry.since(
                4,
                SnapshotRecord.class,
                BackupPlanEvent.SnapshotStarted.class,
                BackupPlanEvent.SnapshotSaved.class,
                BackupPlanEvent.SnapshotFailed.class,
                BackupPlanEvent.BackupRemoved.class,
                BackupPlanInput.RecordSnapshot.class,
                BackupPlanInput.RemoveBackup.class,
                BackupPlanInput.RestartSchedule.class,
                BackupLocks.class,
                BackupLocks.BackupLocked.class,
                BackupLocks.BackupUnlocked.class,
                BackupLocks.LockBackup.class,
                BackupLocks.UnlockBackup.class,
                VmInput.UndoRevert.class);
    }
}
