package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.cluster.SavedModel;
import dev.belay.decision.FormerName;
import dev.belay.decision.Handover;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.FileRequest;
import dev.belay.model.RestoreTest;
import dev.belay.model.VerificationRequest;
import dev.belay.server.ServerQueryHandler;

/**
 * Registers the Kryo types for VM snapshots, reverts and backup locks. The class IDs 800 to 849 are
 * shared with {@link DecisionTypes}. The IDs 1110 to 1129 are for damage, verification, renames and
 * gaps in jobs, and 1220 to 1229 for restore tests and single files.
 *
 * <p>A persisted type is stored in the journal under its registered name. A nested type occurs only
 * inside other objects. The argument of {@code since} is the cluster version that introduced the
 * type.
 */
final class BackupTypes {
    private BackupTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.nested(800, SnapshotRecord.class, since(4));
        registry.persisted(
                801, "cluster.SnapshotStarted/1", BackupPlanEvent.SnapshotStarted.class, since(4));
        registry.persisted(
                802, "cluster.SnapshotSaved/1", BackupPlanEvent.SnapshotSaved.class, since(4));
        registry.persisted(
                803, "cluster.SnapshotFailed/1", BackupPlanEvent.SnapshotFailed.class, since(4));
        registry.persisted(
                804, "cluster.BackupRemoved/1", BackupPlanEvent.BackupRemoved.class, since(4));
        registry.nested(805, BackupPlanInput.RecordSnapshot.class, since(4));
        registry.nested(806, BackupPlanInput.RemoveBackup.class, since(4));
        registry.nested(807, BackupPlanInput.RestartSchedule.class, since(4));
        registry.persisted(808, "cluster.state.BackupLocks/1", BackupLocks.class, since(4));
        registry.persisted(809, "cluster.BackupLocked/1", BackupLocks.BackupLocked.class, since(4));
        registry.persisted(
                810, "cluster.BackupUnlocked/1", BackupLocks.BackupUnlocked.class, since(4));
        registry.nested(811, BackupLocks.LockBackup.class, since(4));
        registry.nested(812, BackupLocks.UnlockBackup.class, since(4));
        registry.nested(813, VmInput.UndoRevert.class, since(4));
        registry.nested(1110, BackupDamage.class, since(5));
        registry.persisted(
                1111,
                "cluster.BackupDamageChanged/1",
                BackupPlanEvent.BackupDamageChanged.class,
                since(5));
        registry.nested(1112, BackupPlanInput.RecordDamage.class, since(5));
        registry.nested(1113, VerificationRequest.class, since(5));
        registry.nested(1115, FormerName.class, since(5));
        registry.nested(1116, Handover.class, since(5));
        registry.nested(1117, VmInput.HandOverDisks.class, since(5));
        registry.nested(1118, VmInput.CompleteRename.class, since(5));
        registry.persisted(1119, "vm.RenameCompleted/1", VmEvent.RenameCompleted.class, since(5));
        registry.nested(1120, BackupJobs.AcknowledgeGaps.class, since(5));
        registry.persisted(
                1121,
                "cluster.BackupGapsAcknowledged/1",
                BackupJobs.BackupGapsAcknowledged.class,
                since(5));
        registry.persisted(
                1122, "checkpoint.SavedJobMembers/1", SavedModel.SavedJobMembers.class, since(5));
        registry.message(
                1123,
                "node.CheckBackupTarget",
                ServerQueryHandler.CheckBackupTarget.class,
                since(5));
        registry.message(
                1124,
                "node.BackupTargetChecked",
                ServerQueryHandler.BackupTargetChecked.class,
                since(5));
        registry.persisted(
                1125, "cluster.BackupsPaused/1", BackupJobs.BackupsPaused.class, since(5));
        registry.nested(1220, RestoreTest.class, since(5));
        registry.nested(1221, RestoreTest.Outcome.class, since(5));
        registry.persisted(
                1222, "cluster.RestoreTested/1", BackupPlanEvent.RestoreTested.class, since(5));
        registry.nested(1223, BackupPlanInput.RecordRestoreTest.class, since(5));
        registry.message(1224, "node.TestBackup", ServerQueryHandler.TestBackup.class, since(5));
        registry.nested(1225, FileRequest.class, since(5));
        registry.nested(1226, FileRequest.Action.class, since(5));
        registry.message(
                1227, "node.ReadBackupFiles", ServerQueryHandler.ReadBackupFiles.class, since(5));
        registry.nested(1126, BackupJobs.ResumeBackups.class, since(5));
        registry.persisted(
                1127, "cluster.BackupsResumed/1", BackupJobs.BackupsResumed.class, since(5));
        registry.message(
                1114, "node.VerifyDueBackups", ServerQueryHandler.VerifyDueBackups.class, since(5));
    }
}
