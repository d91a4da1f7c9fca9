package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.feature.NodeContext;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/** Corrects the cluster's records of snapshots and schedules in the background. Blocks. */
final class BackupReconciler {
    private static final Duration INTERVAL = Duration.ofSeconds(3);
    private static final Duration RESCAN = Duration.ofMinutes(5);

    private final NodeContext node;
    private final BackupOwners owners;
    private final SnapshotRecorder recorder;
    private final BackupCatalog catalog;

    /** The owners for which all servers have listed their snapshots. */
    private final Set<String> scanned = new HashSet<>();

    private TimeMark nextScan = TimeMark.now();

    BackupReconciler(NodeContext node, SnapshotRecorder recorder) {
        this.node = node;
        this.owners = node.model().backupHistory().owners();
        this.recorder = recorder;
        this.catalog = new BackupCatalog(node.reader(), node.servers());
    }

    PeriodicTask task() {
        return new PeriodicTask(
                "backup-records", "update the backup records", INTERVAL, () -> INTERVAL, this::run);
    }

    private void run() {
        if (node.reader().version() < SnapshotRecord.SINCE
                || !node.isCaughtUp().getAsBoolean()
                || !node.reader().isCurrent()) {
            return;
        }
        boolean isLeader = node.journal().isLeader();
        recorder.endAbandoned(isLeader);
        if (isLeader) {
            restartInheritedSchedules();
            if (nextScan.hasPassed()) {
                nextScan = TimeMark.after(RESCAN);
                owners.all().stream()
                        .filter(owner -> !scanned.contains(owner.id()))
                        .forEach(this::scan);
            }
        }
    }

    private void restartInheritedSchedules() {
        for (var plan : node.reader().state(Singletons.BACKUPS).all()) {
            if (owners.hasInheritedSchedule(plan.vm())) {
                var restart = new BackupPlanInput.RestartSchedule(plan.vm(), plan.since());
                var _ =
                        Waiting.reply(
                                node.entities()
                                        .request(Singletons.BACKUPS, restart, Optional.empty()));
            }
        }
    }

    /** Records the snapshots that 0.3.0 took, for which the log has only the directory. */
    private void scan(BackupOwner owner) {
        var answers = catalog.ask(owner);
        boolean isComplete =
                node.reader().nodes().stream()
                        .filter(other -> other.role().equals("server"))
                        .allMatch(server -> answers.containsKey(server.name()));
        for (var found : catalog.merge(owner, answers)) {
            if (found.snapshot() && !found.servers().isEmpty() && isUnrecorded(found)) {
                var record =
                        new SnapshotRecord(
                                UUID.randomUUID().toString(),
                                owner.id(),
                                found.name(),
                                created(found),
                                found.servers().getFirst(),
                                found.folder(),
                                "");
                isComplete &= recorder.record(owner.vm(), record);
            }
        }
        if (isComplete) {
            scanned.add(owner.id());
        }
    }

    /** Reads the owner again, because the snapshot may have been removed during the scan. */
    private boolean isUnrecorded(BackupCatalog.BackupView found) {
        var owner = owners.withId(found.vmId()).orElseThrow();
        return owner.backups().keySet().stream()
                        .anyMatch(name -> found.folder().endsWith("/" + name))
                && owner.snapshots().stream()
                        .noneMatch(known -> known.folder().equals(found.folder()));
    }

    private static Instant created(BackupCatalog.BackupView found) {
        try {
            return Instant.parse(found.created());
        } catch (DateTimeException _) {
            // Anybody with access to the share can edit a manifest.
            return Instant.EPOCH;
        }
    }
}
