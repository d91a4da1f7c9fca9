package dev.belay.feature.backup;

import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.BackupOwners;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Lists each VM's backups on the Raft leader, so that damage raises an alert even if nobody looks.
 * It lists them whenever one was added or removed, and periodically, because a verification on the
 * command line tells only the backup storage.
 */
final class DamageScanner {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);
    private static final Duration SCAN_INTERVAL = Duration.ofHours(1);
    private static final Duration SCAN_INTERVAL_WHILE_DAMAGED = Duration.ofMinutes(5);

    /** Nobody waits for a scan, so slow storage gets more time than in a request. */
    private static final Duration LISTING_TIMEOUT = Duration.ofMinutes(1);

    private record Scan(TimeMark at, Set<String> backupNames) {}

    private final BackupOwners owners;
    private final BackupCatalog catalog;
    private final BooleanSupplier isLeader;

    /** Only the polling thread accesses this map. */
    private final Map<String, Scan> lastScansByOwner = new HashMap<>();

    DamageScanner(BackupOwners owners, BackupCatalog catalog, BooleanSupplier isLeader) {
        this.owners = owners;
        this.catalog = catalog;
        this.isLeader = isLeader;
    }

    PeriodicTask task() {
        return new PeriodicTask(
                "backup-damage",
                "look for damaged backups",
                POLL_INTERVAL,
                () -> POLL_INTERVAL,
                this::poll);
    }

    void poll() {
        if (!isLeader.getAsBoolean() || !catalog.damageRecorder().canRecord()) {
            lastScansByOwner.clear();
            return;
        }
        for (var owner :
                Stream.concat(
                                owners.ownersWithDamage().stream(),
                                owners.ownersWithBackups().stream())
                        .toList()) {
            if (isDue(owner)) {
                lastScansByOwner.put(
                        owner.id(), new Scan(TimeMark.now(), owner.diskNamesByBackup().keySet()));
                var _ = catalog.queryServers(owner, LISTING_TIMEOUT);
            }
        }
    }

    private boolean isDue(BackupOwner owner) {
        var lastScan = lastScansByOwner.get(owner.id());
        return lastScan == null
                || !lastScan.backupNames().equals(owner.diskNamesByBackup().keySet())
                || lastScan.at()
                        .isOlderThan(
                                owner.damage().isEmpty()
                                        ? SCAN_INTERVAL
                                        : SCAN_INTERVAL_WHILE_DAMAGED);
    }
}
