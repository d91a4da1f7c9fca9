package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.feature.NodeContext;
import dev.belay.os.Await;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/**
 * Periodically corrects the cluster's records of snapshots and backup schedules. The records belong
 * to a {@link BackupOwner}, which stands for an existing or deleted VM.
 */
final class BackupReconciler {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(3);
    private static final Duration RESCAN_INTERVAL = Duration.ofMinutes(5);

    private final NodeContext node;
    private final BackupOwners owners;
    private final SnapshotRecorder recorder;
    private final BackupCatalog catalog;

    /**
     * The owners whose scan for legacy snapshots is complete: every server replied, and all missing
     * records were stored.
     */
    private final Set<String> scannedOwnerIds = new HashSet<>();

    private TimeMark nextScanAt = TimeMark.now();

    BackupReconciler(NodeContext node, SnapshotRecorder recorder) {
        this.node = node;
        this.owners = node.model().backupHistory().owners();
        this.recorder = recorder;
        this.catalog = new BackupCatalog(node.reader(), node.servers(), node.entities());
    }

    PeriodicTask task() {
        return new PeriodicTask(
                "backup-records",
                "update the backup records",
                POLL_INTERVAL,
                () -> POLL_INTERVAL,
                this::reconcile);
    }

    private void reconcile() {
        if (!node.reader().isCaughtUp()) {
            return;
        }
        boolean isLeader = node.journal().isLeader();
        recorder.finalizeAbandonedSnapshots(isLeader);
        if (isLeader) {
            restartInheritedSchedules();
            if (nextScanAt.hasPassed()) {
                nextScanAt = TimeMark.after(RESCAN_INTERVAL);
                owners.ownersWithBackups().stream()
                        .filter(owner -> !scannedOwnerIds.contains(owner.id()))
                        .forEach(this::recordLegacySnapshots);
            }
        }
    }

    /** Restarts each schedule that a new VM has inherited from a deleted VM of the same name. */
    private void restartInheritedSchedules() {
        for (var plan : node.reader().state(Singletons.BACKUP_PLANS).plans()) {
            if (owners.isScheduleLeftByUnrelatedVm(plan.vm())) {
                var restart = new BackupPlanInput.RestartSchedule(plan.vm(), plan.createdAt());
                var _ =
                        Await.result(
                                node.entities()
                                        .request(
                                                Singletons.BACKUP_PLANS,
                                                restart,
                                                Optional.empty()));
            }
        }
    }

    /**
     * Creates the missing records for snapshots taken by Belay 0.3.0. That version stored only a
     * snapshot's directory in the cluster log.
     */
    private void recordLegacySnapshots(BackupOwner owner) {
        var replies = catalog.queryServers(owner);
        boolean isScanComplete =
                node.reader().nodes().stream()
                        .filter(member -> member.role().equals("server"))
                        .allMatch(server -> replies.containsKey(server.name()));
        for (var backup : catalog.merge(owner, replies)) {
            if (backup.snapshot() && !backup.servers().isEmpty() && existsWithoutRecord(backup)) {
                var record =
                        new SnapshotRecord(
                                UUID.randomUUID().toString(),
                                owner.id(),
                                backup.name(),
                                parseCreationTime(backup),
                                backup.servers().getFirst(),
                                backup.directory(),
                                "");
                isScanComplete &= recorder.store(owner.vm(), record);
            }
        }
        if (isScanComplete) {
            scannedOwnerIds.add(owner.id());
        }
    }

    /** Looks the owner up again, because the snapshot may have been removed during the scan. */
    private boolean existsWithoutRecord(BackupCatalog.BackupView backup) {
        var owner = owners.findById(backup.vmId()).orElseThrow();
        return owner.diskNamesByBackup().keySet().stream()
                        .anyMatch(name -> backup.directory().endsWith("/" + name))
                && owner.snapshots().stream()
                        .noneMatch(record -> record.directory().equals(backup.directory()));
    }

    private static Instant parseCreationTime(BackupCatalog.BackupView backup) {
        try {
            return Instant.parse(backup.created());
        } catch (DateTimeException _) {
            // The timestamp comes from the backup's manifest file, which may have been edited by
            // hand.
            return Instant.EPOCH;
        }
    }
}
