package dev.belay.feature.upgrade;

import dev.belay.cluster.liveness.VersionAnnouncement;
import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.cluster.version.NodeVersions;
import dev.belay.cluster.version.VersionUpgradeTimer;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.model.ServerName;
import dev.belay.os.FutureFailures;
import dev.belay.os.Threads;
import dev.belay.persistence.raft.RaftJournal;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Upgrades the cluster version, which determines the features and data formats that nodes may use.
 * Once all nodes support a newer version, the Raft leader waits for a configured delay and then
 * upgrades automatically. During the delay, operators can go back to the previous release.
 */
final class VersionUpgrader implements UpgradeService {
    private static final Logger LOG = LoggerFactory.getLogger(VersionUpgrader.class);

    /** A cluster without VMs needs no time for a rollback. */
    private static final Duration EMPTY_CLUSTER_DELAY = Duration.ofSeconds(2);

    private final NodeVersions nodeVersions;

    private final RaftJournal journal;
    private final LowestVersionGate gate;
    private final Duration upgradeDelay;
    private final BooleanSupplier hasVms;
    private final int livenessPort;
    private final IntConsumer minVersionRecorder;

    private volatile VersionUpgradeTimer timer = VersionUpgradeTimer.NOT_STARTED;
    private int recordedVersion = ClusterVersion.FIRST; // Accessed only by the polling thread.

    /**
     * Creates the upgrader.
     *
     * @param upgradeDelay how long all nodes must be up and support the next version before the
     *     automatic upgrade
     * @param livenessPort the port on which the other nodes receive the {@link VersionAnnouncement}
     * @param minVersionRecorder writes a cluster version to this node's data directory; from then
     *     on, only builds that support this version may use the directory
     */
    VersionUpgrader(
            NodeVersions nodeVersions,
            RaftJournal journal,
            LowestVersionGate gate,
            Duration upgradeDelay,
            BooleanSupplier hasVms,
            int livenessPort,
            IntConsumer minVersionRecorder) {
        this.nodeVersions = nodeVersions;

        this.journal = journal;
        this.gate = gate;
        this.upgradeDelay = upgradeDelay;
        this.hasVms = hasVms;
        this.livenessPort = livenessPort;
        this.minVersionRecorder = minVersionRecorder;
    }

    void poll() {
        int version = journal.clusterVersion();
        if (version != recordedVersion) {
            minVersionRecorder.accept(version);
            LOG.info("cluster version is {}", version);
            recordedVersion = version;
        }
        if (version == ClusterVersion.NEWEST || version < ClusterVersion.OLDEST) {
            timer = VersionUpgradeTimer.NOT_STARTED;
            return;
        }
        var builds = nodeVersions.builds();
        timer = timer.update(version, nodeVersions.nodeNames(), builds, monotonicNow());
        if (timer.isDue(monotonicNow(), effectiveDelay()) && journal.isLeader()) {
            int targetVersion = VersionUpgradeTimer.targetVersion(builds.values());
            LOG.info("all nodes support cluster version {}; upgrading", targetVersion);
            var _ = HandlerGroup.supplyAsync(() -> upgradeTo(targetVersion));
        }
    }

    private Duration effectiveDelay() {
        return hasVms.getAsBoolean() ? upgradeDelay : EMPTY_CLUSTER_DELAY;
    }

    /**
     * Upgrades the cluster version. Every node first records the target version on disk, so that an
     * older build refuses to start there.
     */
    private Reply<UpgradeStatus> upgradeTo(int targetVersion) {
        try {
            HandlerGroup.await(
                    HandlerGroup.runOnPlatformThread(
                            "remember-version", () -> recordOnAllNodes(targetVersion)));
            // Commit each intermediate version, because the cluster log accepts only increments of
            // one.
            for (int nextVersion = Math.min(targetVersion, journal.clusterVersion() + 1);
                    nextVersion <= targetVersion;
                    nextVersion++) {
                HandlerGroup.await(journal.upgradeVersion(nextVersion));
            }
            return new Reply.Done<>(upgradeStatus());
        } catch (RuntimeException e) {
            LOG.warn("upgrade to cluster version {} failed: {}", targetVersion, e.toString());
            return Reply.conflict(String.valueOf(FutureFailures.unwrap(e).getMessage()));
        }
    }

    private void recordOnAllNodes(int version) {
        minVersionRecorder.accept(version);
        var unconfirmedNodes =
                VersionAnnouncement.announce(nodeVersions.nodeDirectory(), livenessPort, version);
        if (!unconfirmedNodes.isEmpty()) {
            throw new IllegalStateException(
                    "All nodes must record Belay %s as their minimum version, but %s did not confirm"
                            .formatted(BuildVersion.current().release(), unconfirmedNodes));
        }
    }

    @Override
    public CompletionStage<Reply<UpgradeStatus>> finishUpgrade(Set<ServerName> confirmedOff) {
        if (gate.obstacle().isPresent()) {
            return CompletableFuture.supplyAsync(
                    () -> openGate(confirmedOff), Threads.daemon("lowest-version")::start);
        }
        int version = journal.clusterVersion();
        if (version == ClusterVersion.NEWEST) {
            return CompletableFuture.completedFuture(new Reply.Done<>(upgradeStatus()));
        }
        var builds = nodeVersions.builds();
        var blockingNodes =
                VersionUpgradeTimer.blockingNodes(version, nodeVersions.nodeNames(), builds);
        return blockingNodes.isEmpty()
                ? HandlerGroup.supplyAsync(
                        () -> upgradeTo(VersionUpgradeTimer.targetVersion(builds.values())))
                : CompletableFuture.completedFuture(
                        Reply.conflict(NodeVersions.describeBlockingNodes(blockingNodes, builds)));
    }

    private Reply<UpgradeStatus> openGate(Set<ServerName> confirmedOff) {
        try {
            return gate.tryToOpen(confirmedOff)
                    ? new Reply.Done<>(upgradeStatus())
                    : Reply.conflict("Not every node has accepted the lowest version");
        } catch (ExecutionException | TimeoutException e) {
            throw new CompletionException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CompletionException(e);
        }
    }

    @Override
    public UpgradeStatus upgradeStatus() {
        int version = journal.clusterVersion();
        var builds = nodeVersions.builds();
        return new UpgradeStatus(
                version,
                version == ClusterVersion.NEWEST ? Optional.empty() : Optional.of(version + 1),
                timer.supportedSince()
                        .map(since -> Instant.now().minus(monotonicNow().minus(since))),
                effectiveDelay(),
                nodeVersions.nodeNames().stream()
                        .map(node ->
                                new UpgradeStatus.Node(node, Optional.ofNullable(builds.get(node))))
                        .toList());
    }

    private static Duration monotonicNow() {
        return Duration.ofNanos(System.nanoTime());
    }
}
