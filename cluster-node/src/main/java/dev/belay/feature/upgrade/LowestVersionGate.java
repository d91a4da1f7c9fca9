package dev.belay.feature.upgrade;

import static java.util.stream.Collectors.joining;

import dev.belay.cluster.liveness.VersionAnnouncement.Readiness;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the cluster version to {@link ClusterVersion#OLDEST}, below which this build cannot work.
 * Until then, the node stays out of the Pekko cluster, so it hosts no entity and admits no server.
 * It still votes in Raft and renews its lease (safety rule 45).
 */
public final class LowestVersionGate {
    private static final Logger LOG = LoggerFactory.getLogger(LowestVersionGate.class);

    /** The cluster log and the other nodes. All methods but {@link #knownVersion} may block. */
    interface Cluster {
        /** Returns the version that this node has seen so far. */
        int knownVersion();

        /** Asks a quorum whether the log has any event. That also updates {@link #knownVersion}. */
        boolean readHasEvents() throws ExecutionException, TimeoutException, InterruptedException;

        void commitVersion(int version)
                throws ExecutionException, TimeoutException, InterruptedException;

        List<ServerName> otherNodes();

        /** Changes nothing on that node. */
        Readiness probe(ServerName node);

        /** Returns whether the node has recorded the lowest version in its data directory. */
        boolean announceTo(ServerName node);

        void recordLocally();
    }

    private final Cluster cluster;

    /** Serializes the attempts of the joining node and of an admin. */
    private final ReentrantLock lock = new ReentrantLock();

    private volatile Optional<Concern> lastObstacle = Optional.empty();

    LowestVersionGate(Cluster cluster) {
        this.cluster = cluster;
    }

    private boolean isOpen() {
        return cluster.knownVersion() >= ClusterVersion.OLDEST;
    }

    /** Returns what keeps the version too low. It is empty while that is unknown. Never blocks. */
    public Optional<Concern> obstacle() {
        return lastObstacle.filter(_ -> !isOpen());
    }

    /**
     * Makes one attempt, and returns whether the cluster has the lowest version.
     *
     * @throws ExecutionException if there is no quorum
     */
    public boolean tryToOpen() throws ExecutionException, TimeoutException, InterruptedException {
        return tryToOpen(Set.of());
    }

    /** Like {@link #tryToOpen()}, but does without those of the given nodes that are silent. */
    boolean tryToOpen(Set<ServerName> confirmedOff)
            throws ExecutionException, TimeoutException, InterruptedException {
        if (isOpen()) {
            return true;
        }
        lock.lockInterruptibly();
        try {
            // A log without events has admitted no server, so no guest can suffer from the change.
            boolean hasEvents = cluster.readHasEvents();
            if (isOpen()) {
                return true;
            }
            if (hasEvents && !recordOnAllNodes(confirmedOff)) {
                return false;
            }
            for (int version = cluster.knownVersion() + 1;
                    version <= ClusterVersion.OLDEST;
                    version++) {
                cluster.commitVersion(version);
            }
            LOG.info("raised the cluster version to {}", ClusterVersion.OLDEST);
            lastObstacle = Optional.empty();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /**
     * A record rules out a rollback, so none is made while a node is known to be in the way. Older
     * releases show what they support only by recording it, so they are asked first.
     */
    private boolean recordOnAllNodes(Set<ServerName> confirmedOff) {
        var silent = new ArrayList<ServerName>();
        var older = new ArrayList<ServerName>();
        var current = new ArrayList<ServerName>();
        for (var node : cluster.otherNodes()) {
            switch (cluster.probe(node)) {
                case SILENT -> silent.add(node);
                case UNKNOWN -> older.add(node);
                case READY -> current.add(node);
            }
        }
        silent.removeAll(confirmedOff);
        if (!silent.isEmpty()) {
            return block(describeSilent(silent));
        }
        var refusing = unconfirmed(older);
        if (!refusing.isEmpty()) {
            return block(describeRefusing(refusing));
        }
        var lost = unconfirmed(current);
        if (!lost.isEmpty()) {
            return block(describeSilent(lost));
        }
        cluster.recordLocally();
        return true;
    }

    private List<ServerName> unconfirmed(List<ServerName> nodes) {
        return nodes.stream().filter(node -> !cluster.announceTo(node)).toList();
    }

    private boolean block(Concern concern) {
        if (!lastObstacle.equals(Optional.of(concern))) {
            LOG.warn("{} {}", concern.explanation(), concern.remedy());
        }
        lastObstacle = Optional.of(concern);
        return false;
    }

    private Concern describeSilent(List<ServerName> nodes) {
        return describe(
                "No response from %s.".formatted(join(nodes, ", ")),
                "Start every node with Belay %s or newer. If you have made sure that %s switched off, run: belay update --finish --off %s"
                        .formatted(
                                ClusterVersion.releaseOf(ClusterVersion.OLDEST),
                                nodes.size() == 1 ? nodes.getFirst() + " is" : "these nodes are",
                                join(nodes, " --off ")));
    }

    private Concern describeRefusing(List<ServerName> nodes) {
        return describe(
                "The release on %s does not support it.".formatted(join(nodes, ", ")),
                "Return this node to its previous release with belay update --back, and update one release at a time.");
    }

    private Concern describe(String cause, String remedy) {
        return Concern.notice(
                "cluster/version",
                Concern.Kind.VOTES,
                "The cluster version is too old for this node",
                "The cluster has version %d, and this node takes no part until every node has accepted version %d. %s"
                        .formatted(cluster.knownVersion(), ClusterVersion.OLDEST, cause),
                remedy);
    }

    private static String join(List<ServerName> nodes, String separator) {
        return nodes.stream().map(ServerName::value).collect(joining(separator));
    }
}
