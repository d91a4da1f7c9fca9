package dev.belay.feature.upgrade;

import dev.belay.cluster.version.QemuBuilds;
import dev.belay.installed.InstalledVersions;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.time.Duration;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes installed versions of Belay that this machine no longer needs. */
final class OldVersionCleanup {
    private static final Logger LOG = LoggerFactory.getLogger(OldVersionCleanup.class);
    private static final Duration CLEANUP_INTERVAL = Duration.ofMinutes(10);

    private OldVersionCleanup() {}

    /**
     * Returns the cleanup task. An old version is needed until the last VM that it started has
     * stopped. That VM can stop at any time, so the task runs periodically.
     *
     * @param clusterVersion the format version that the cluster currently uses; a node can roll
     *     back only to an installation that supports this format
     * @param qemuBuilds this server's QEMU builds, or {@code QemuBuilds.NONE} on a node that runs
     *     no VMs
     */
    static PeriodicTask task(
            InstalledVersions installedVersions,
            IntSupplier clusterVersion,
            QemuBuilds qemuBuilds) {
        return new PeriodicTask(
                "old-versions",
                "delete old Belay versions",
                CLEANUP_INTERVAL,
                () -> CLEANUP_INTERVAL,
                () -> deleteUnused(installedVersions, clusterVersion.getAsInt(), qemuBuilds));
    }

    private static void deleteUnused(
            InstalledVersions installedVersions, int clusterVersion, QemuBuilds qemuBuilds) {
        try {
            var deleted = installedVersions.deleteUnused(clusterVersion, qemuBuilds::isNeeded);
            if (!deleted.isEmpty()) {
                LOG.info("deleted unused Belay versions: {}", deleted);
            }
        } catch (IOException | RuntimeException e) {
            LOG.warn("cannot delete old Belay versions", e);
        }
    }
}
