package dev.belay.feature.upgrade;

import dev.belay.http.Handlers;
import dev.belay.cluster.BuildVersion;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.NodeVersions;
import dev.belay.cluster.VersionAnnouncement;
import dev.belay.cluster.VersionUpgradeTimer;
import dev.belay.entity.Reply;
import dev.belay.os.Failures;
import dev.belay.persistence.raft.RaftJournal;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees each second which builds the nodes run. While this node leads the journal, it gives the
 * cluster its next version when all have understood that for long enough.
 */
final class VersionUpgrader implements UpgradeService {
    private static final Logger LOG = LoggerFactory.getLogger(VersionUpgrader.class);

    /** How long nodes must have been up where no VM makes anybody want to go back. */
    private static final Duration EMPTY_CLUSTER_DELAY = Duration.ofSeconds(2);

    private final NodeVersions nodeVersions;

    private final RaftJournal journal;
    private final Duration upgradeDelay;
    private final BooleanSupplier hasVms;
    private final int livenessPort;
    private final IntConsumer recordMinVersion;

    private volatile VersionUpgradeTimer timer = VersionUpgradeTimer.NOT_STARTED;
    private int recordedVersion = ClusterVersion.FIRST; // Of the looks' thread only.

    /**
     * @param upgradeDelay how long all nodes must have been up with the next version
     * @param hasVms whether the cluster has VMs. One that is new has none
     * @param livenessPort the port of the other nodes' lifelines
     * @param recordMinVersion notes in this node's data folder that builds without this version are too old
     */
    VersionUpgrader(
            NodeVersions nodeVersions,
            RaftJournal journal,
            Duration upgradeDelay,
            BooleanSupplier hasVms,
            int livenessPort,
            IntConsumer recordMinVersion) {
        this.nodeVersions = nodeVersions;

        this.journal = journal;
        this.upgradeDelay = upgradeDelay;
        this.hasVms = hasVms;
        this.livenessPort = livenessPort;
        this.recordMinVersion = recordMinVersion;
    }

    void poll() {
        int version = journal.version();
        if (version != recordedVersion) {
            recordMinVersion.accept(version);
            LOG.info("cluster version is {}", version);
            recordedVersion = version;
        }
        if (version == ClusterVersion.NEWEST) {
            timer = VersionUpgradeTimer.NOT_STARTED;
            return;
        }
        var builds = nodeVersions.builds();
        timer = timer.update(version, nodeVersions.nodeNames(), builds, monotonicNow());
        if (timer.isDue(monotonicNow(), effectiveDelay()) && journal.isLeader()) {
            int target = VersionUpgradeTimer.targetVersion(builds.values());
            LOG.info("all nodes support cluster version {}; upgrading", target);
            var _ = Handlers.start(() -> upgradeTo(target));
        }
    }

    private Duration effectiveDelay() {
        return hasVms.getAsBoolean() ? upgradeDelay : EMPTY_CLUSTER_DELAY;
    }

    /** All nodes remember it first: one that goes back from here on would not start. */
    private Reply<UpgradeStatus> upgradeTo(int target) {
        try {
            Handlers.await(Handlers.offload("remember-version", () -> recordOnAllNodes(target)));
            // The journal takes one step at a time.
            for (int next = Math.min(target, journal.version() + 1); next <= target; next++) {
                Handlers.await(journal.upgradeVersion(next));
            }
            return new Reply.Done<>(versions());
        } catch (RuntimeException e) {
            LOG.warn("upgrade to cluster version {} failed: {}", target, e.toString());
            return Reply.conflict(String.valueOf(Failures.unwrap(e).getMessage()));
        }
    }

    private void recordOnAllNodes(int version) {
        recordMinVersion.accept(version);
        var unconfirmedNodes = VersionAnnouncement.announce(nodeVersions.directory(), livenessPort, version);
        if (!unconfirmedNodes.isEmpty()) {
            throw new IllegalStateException(
                    "All nodes must record Belay %s as their minimum version, but %s did not confirm"
                            .formatted(BuildVersion.current().release(), unconfirmedNodes));
        }
    }

    @Override
    public CompletionStage<Reply<UpgradeStatus>> finishUpgrade() {
        int version = journal.version();
        if (version == ClusterVersion.NEWEST) {
            return CompletableFuture.completedFuture(new Reply.Done<>(versions()));
        }
        var builds = nodeVersions.builds();
        var blockingNodes = VersionUpgradeTimer.blockingNodes(version, nodeVersions.nodeNames(), builds);
        return blockingNodes.isEmpty()
                ? Handlers.start(() -> upgradeTo(VersionUpgradeTimer.targetVersion(builds.values())))
                : CompletableFuture.completedFuture(
                        Reply.conflict(NodeVersions.describeBlockingNodes(blockingNodes, builds)));
    }

    @Override
    public UpgradeStatus versions() {
        int version = journal.version();
        var builds = nodeVersions.builds();
        return new UpgradeStatus(
                version,
                version == ClusterVersion.NEWEST ? Optional.empty() : Optional.of(version + 1),
                timer.supportedSince().map(since -> Instant.now().minus(monotonicNow().minus(since))),
                effectiveDelay(),
                nodeVersions.nodeNames().stream()
                        .map(node -> new UpgradeStatus.Node(node, Optional.ofNullable(builds.get(node))))
                        .toList());
    }

    private static Duration monotonicNow() {
        return Duration.ofNanos(System.nanoTime());
    }
}
