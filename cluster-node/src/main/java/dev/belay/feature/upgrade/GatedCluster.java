package dev.belay.feature.upgrade;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.liveness.VersionAnnouncement;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.RaftJournal;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntConsumer;

/** Connects the {@link LowestVersionGate} to Raft and the liveness ports, which need no actors. */
record GatedCluster(
        RaftJournal journal, NodeDirectory nodes, int livenessPort, IntConsumer versionRecorder)
        implements LowestVersionGate.Cluster {
    private static final int TIMEOUT_SECONDS = 5;

    @Override
    public int knownVersion() {
        return journal.clusterVersion();
    }

    @Override
    public boolean readHasEvents()
            throws ExecutionException, TimeoutException, InterruptedException {
        return await(journal.readNewestOffset()) > 0;
    }

    @Override
    public void commitVersion(int version)
            throws ExecutionException, TimeoutException, InterruptedException {
        await(journal.upgradeVersion(version));
    }

    @Override
    public List<ServerName> otherNodes() {
        return nodes.nodes().stream()
                .map(NodeDirectory.Node::name)
                .filter(name -> !name.equals(nodes.self()))
                .toList();
    }

    @Override
    public VersionAnnouncement.Readiness probe(ServerName name) {
        return nodes.node(name)
                .map(node -> VersionAnnouncement.probe(node, livenessPort, ClusterVersion.OLDEST))
                .orElse(VersionAnnouncement.Readiness.SILENT);
    }

    @Override
    public boolean announceTo(ServerName name) {
        return nodes.node(name)
                .filter(node ->
                        VersionAnnouncement.announceTo(node, livenessPort, ClusterVersion.OLDEST))
                .isPresent();
    }

    @Override
    public void recordLocally() {
        versionRecorder.accept(ClusterVersion.OLDEST);
    }

    private static <T> T await(CompletionStage<T> stage)
            throws ExecutionException, TimeoutException, InterruptedException {
        return stage.toCompletableFuture().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
