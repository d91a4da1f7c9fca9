package dev.belay.feature.upgrade;

import dev.belay.http.Handlers;
import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.NodeVersions;
import dev.belay.cluster.RememberedVersion;
import dev.belay.cluster.VersionRise;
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
final class VersionUpgrader implements Upgrade {
    private static final Logger LOG = LoggerFactory.getLogger(VersionUpgrader.class);

    /** How long nodes must have been up where no VM makes anybody want to go back. */
    private static final Duration WITHOUT_VMS = Duration.ofSeconds(2);

    private final NodeVersions nodes;

    private final RaftJournal journal;
    private final Duration patience;
    private final BooleanSupplier hasVms;
    private final int lifelines;
    private final IntConsumer remember;

    private volatile VersionRise rise = VersionRise.NEW;
    private int noted = ClusterVersion.FIRST; // Of the looks' thread only.

    /**
     * @param patience how long all nodes must have been up with the next version
     * @param hasVms whether the cluster has VMs. One that is new has none
     * @param lifelines the port of the other nodes' lifelines
     * @param remember notes in this node's data folder that builds without this version are too old
     */
    VersionUpgrader(
            NodeVersions nodes,
            RaftJournal journal,
            Duration patience,
            BooleanSupplier hasVms,
            int lifelines,
            IntConsumer remember) {
        this.nodes = nodes;

        this.journal = journal;
        this.patience = patience;
        this.hasVms = hasVms;
        this.lifelines = lifelines;
        this.remember = remember;
    }

    void look() {
        int version = journal.version();
        if (version != noted) {
            remember.accept(version);
            LOG.info("cluster version is {}", version);
            noted = version;
        }
        if (version == ClusterVersion.NEWEST) {
            rise = VersionRise.NEW;
            return;
        }
        var builds = nodes.builds();
        rise = rise.look(version, nodes.names(), builds, now());
        if (rise.isDue(now(), patienceNow()) && journal.isLeader()) {
            int target = VersionRise.target(builds.values());
            LOG.info("all nodes support cluster version {}; upgrading", target);
            var _ = Handlers.start(() -> raise(target));
        }
    }

    private Duration patienceNow() {
        return hasVms.getAsBoolean() ? patience : WITHOUT_VMS;
    }

    /** All nodes remember it first: one that goes back from here on would not start. */
    private Reply<Versions> raise(int to) {
        try {
            Handlers.await(Handlers.offload("remember-version", () -> rememberEverywhere(to)));
            // The journal takes one step at a time.
            for (int next = Math.min(to, journal.version() + 1); next <= to; next++) {
                Handlers.await(journal.raise(next));
            }
            return new Reply.Done<>(versions());
        } catch (RuntimeException e) {
            LOG.warn("upgrade to cluster version {} failed: {}", to, e.toString());
            return Reply.conflict(String.valueOf(Failures.unwrap(e).getMessage()));
        }
    }

    private void rememberEverywhere(int version) {
        remember.accept(version);
        var others = RememberedVersion.notBy(nodes.directory(), lifelines, version);
        if (!others.isEmpty()) {
            throw new IllegalStateException(
                    "All nodes must record Belay %s as their minimum version, but %s did not confirm"
                            .formatted(Build.own().release(), others));
        }
    }

    @Override
    public CompletionStage<Reply<Versions>> finish() {
        int version = journal.version();
        if (version == ClusterVersion.NEWEST) {
            return CompletableFuture.completedFuture(new Reply.Done<>(versions()));
        }
        var builds = nodes.builds();
        var lacking = VersionRise.lacking(version, nodes.names(), builds);
        return lacking.isEmpty()
                ? Handlers.start(() -> raise(VersionRise.target(builds.values())))
                : CompletableFuture.completedFuture(
                        Reply.conflict(NodeVersions.behind(lacking, builds)));
    }

    @Override
    public Versions versions() {
        int version = journal.version();
        var builds = nodes.builds();
        return new Versions(
                version,
                version == ClusterVersion.NEWEST ? Optional.empty() : Optional.of(version + 1),
                rise.since().map(from -> Instant.now().minus(now().minus(from))),
                patienceNow(),
                nodes.names().stream()
                        .map(node -> new Versions.Node(node, Optional.ofNullable(builds.get(node))))
                        .toList());
    }

    private static Duration now() {
        return Duration.ofNanos(System.nanoTime());
    }
}
