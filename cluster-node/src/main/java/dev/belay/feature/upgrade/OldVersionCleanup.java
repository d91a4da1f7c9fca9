package dev.belay.feature.upgrade;

import dev.belay.cluster.QemuBuilds;
import dev.belay.installed.InstalledVersions;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.time.Duration;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes versions of Belay that this machine does not need any more. */
final class OldVersionCleanup {
    private static final Logger LOG = LoggerFactory.getLogger(OldVersionCleanup.class);
    private static final Duration CLEANUP_INTERVAL = Duration.ofMinutes(10);

    private OldVersionCleanup() {}

    /**
     * Looks again and again, as VMs run from the version that started them until they are stopped.
     *
     * @param clusterVersion a version that does not speak it is nothing to go back to
     * @param qemuBuilds those of this server, or of a node without VMs
     */
    static PeriodicTask task(
            InstalledVersions installedVersions, IntSupplier clusterVersion, QemuBuilds qemuBuilds) {
        return new PeriodicTask(
                "old-versions",
                "delete old Belay versions",
                CLEANUP_INTERVAL,
                () -> CLEANUP_INTERVAL,
                () -> deleteUnused(installedVersions, clusterVersion.getAsInt(), qemuBuilds));
    }

    private static void deleteUnused(InstalledVersions installedVersions, int clusterVersion, QemuBuilds qemuBuilds) {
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
