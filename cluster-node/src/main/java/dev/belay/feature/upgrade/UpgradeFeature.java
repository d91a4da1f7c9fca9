package dev.belay.feature.upgrade;

import dev.belay.cluster.version.QemuBuilds;
import dev.belay.config.NodeSettings;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.installed.InstalledVersions;
import dev.belay.os.PeriodicTask;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.replica.ServerInspector;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/**
 * Sets up cluster version upgrades (see {@link VersionUpgrader}) and the deletion of old Belay
 * installations.
 */
public final class UpgradeFeature {
    private UpgradeFeature() {}

    /** Creates the gate, which a node needs before its features start. */
    public static LowestVersionGate createGate(
            NodeSettings settings, RaftJournal journal, IntConsumer minVersionRecorder) {
        return new LowestVersionGate(
                new GatedCluster(
                        journal,
                        settings.nodeDirectory(),
                        settings.livenessPorts().node(),
                        minVersionRecorder));
    }

    /**
     * Creates the feature.
     *
     * @param minVersionRecorder writes a cluster version to the data directory; from then on, only
     *     builds that support this version may use the directory
     */
    public static Feature of(
            NodeContext node, LowestVersionGate gate, IntConsumer minVersionRecorder) {

        var upgrader =
                new VersionUpgrader(
                        node.versions(),
                        node.journal(),
                        gate,
                        node.settings().duration("cluster.version-after"),
                        () ->
                                !node.isStartupReplayDone().getAsBoolean()
                                        || !node.model().vms().isEmpty(),
                        node.settings().livenessPorts().node(),
                        minVersionRecorder);
        var tasks = new ArrayList<PeriodicTask>();
        tasks.add(new PeriodicTask("versions", "check node versions", upgrader::poll));
        var qemuBuilds = node.inspector().map(ServerInspector::qemuBuilds).orElse(QemuBuilds.NONE);
        InstalledVersions.detect()
                .ifPresent(installations ->
                        tasks.add(
                                OldVersionCleanup.task(
                                        installations,
                                        node.journal()::clusterVersion,
                                        qemuBuilds)));
        return new Feature(
                api -> resources(api, upgrader, node.model().backupHistory()::clusterId), tasks);
    }

    public static List<Resource> resources(
            ApiContext api, UpgradeService upgradeService, Supplier<Optional<String>> clusterId) {
        return List.of(new VersionResource(api, upgradeService, clusterId));
    }
}
