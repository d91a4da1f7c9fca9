package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlan.Daily;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Optional;

/** What happened to daily backups, as stored for ever. */
public sealed interface BackupPlanEvent {
    Instant at();

    /**
     * Somebody wants backups of a VM.
     *
     * @param daily empty: no longer
     */
    record BackupsPlanned(Instant at, VmName vm, Optional<Daily> daily)
            implements BackupPlanEvent {}

    /** A planned backup is whole, or has failed. */
    record BackupTried(Instant at, VmName vm, BackupTry tried) implements BackupPlanEvent {}

    /** A backup is complete, whether scheduled or manual. */
    record BackupStored(Instant at, VmName vm, StoredBackup backup) implements BackupPlanEvent {}
}
