package dev.belay.node;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.liveness.MemberFinder;
import dev.belay.decision.server.ServerLiveness;
import dev.belay.feature.upgrade.LowestVersionGate;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.StreamSupport;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Join;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins this node to the Pekko cluster. The node registers by recording its boot in the journal
 * (the Raft log), and looks for existing members. If it finds none, it asks the journal for
 * permission to form ("found") a new cluster. This replaces Pekko's rule that the first seed node
 * forms the cluster. Each new cluster gets the next generation number.
 */
final class ClusterJoiner {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterJoiner.class);
    private static final Duration RETRY_INTERVAL = Duration.ofMillis(300);
    private static final Duration MAX_RETRY_INTERVAL = Duration.ofSeconds(4);
    private static final Duration FOUNDING_TIMEOUT = Duration.ofSeconds(1);

    /**
     * How long a node tries to join a new cluster before it may form another one, as a multiple of
     * the discovery timeout. The limit is generous, because forming another cluster forces the
     * previous founder to restart.
     */
    private static final int JOIN_TIMEOUT_FACTOR = 3;

    private final ActorSystem<?> system;
    private final Cluster cluster;
    private final NodeDirectory nodeDirectory;
    private final ClusterFormation formation;
    private final LowestVersionGate versionGate;
    private final MemberFinder finder;
    private final Duration discoveryTimeout;
    private final BooleanSupplier hasQuorum;
    private final BooleanSupplier isStarved;
    private final Runnable restartProcess;
    private UUID bootRecordId = UUID.randomUUID();

    /** The generation that this node has founded or joined, or -1 until then. */
    private volatile long generation = -1;

    private String lastWaitReason = "";

    /** The generation of the member that this node last asked for admission, if known. */
    private volatile long targetGeneration;

    /**
     * Creates the joiner.
     *
     * @param isStarved whether this node or most voters lack CPU time
     * @param restartProcess exits this process immediately, so that the process supervisor restarts
     *     it
     */
    ClusterJoiner(
            ActorSystem<?> system,
            NodeDirectory nodeDirectory,
            ClusterFormation formation,
            LowestVersionGate versionGate,
            MemberFinder finder,
            Duration discoveryTimeout,
            BooleanSupplier hasQuorum,
            BooleanSupplier isStarved,
            Runnable restartProcess) {
        this.system = system;
        this.cluster = Cluster.get(system);
        this.nodeDirectory = nodeDirectory;
        this.formation = formation;
        this.versionGate = versionGate;
        this.finder = finder;
        this.discoveryTimeout = discoveryTimeout;
        this.hasQuorum = hasQuorum;
        this.isStarved = isStarved;
        this.restartProcess = restartProcess;
    }

    void start() {
        Thread.ofPlatform().name("cluster-joiner").daemon().start(this::join);
    }

    boolean isMember() {
        var status = cluster.selfMember().status();
        return status == MemberStatus.up() || status == MemberStatus.weaklyUp();
    }

    /** Returns the generation that this node is a member of, or 0. Never blocks. */
    long joinedGeneration() {
        return isMember() ? Math.max(generation, targetGeneration) : 0;
    }

    private boolean isJoining() {
        return cluster.selfMember().status() == MemberStatus.joining();
    }

    private void join() {
        try {
            var registration =
                    new BootRegistration(
                            formation.newestGeneration(),
                            discoveryTimeout.multipliedBy(JOIN_TIMEOUT_FACTOR));
            awaitVoters();
            awaitLowestVersion();
            recordBoot();
            if (!becomeMember(registration)) {
                return;
            }
            retryUntilSuccessful(() ->
                    formation
                            .recordJoin(nodeDirectory.self(), bootRecordId)
                            .toCompletableFuture()
                            .get(5, TimeUnit.SECONDS));
            awaitGeneration();
            LOG.info("joined the cluster, generation {}", generation);
            monitorMembership();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Lets the voters form the cluster before the other nodes add to their load. */
    private void awaitVoters() {
        long voterCount = nodeDirectory.nodes().stream().filter(NodeDirectory.Node::voter).count();
        Await.until(
                ServerLiveness.REJOIN_TIMEOUT,
                RETRY_INTERVAL.toMillis(),
                () -> 2 * startingVoterCount() < voterCount || nodeDirectory.selfNode().voter());
    }

    private void awaitLowestVersion() throws InterruptedException {
        retryUntilSuccessful(() -> {
            while (!versionGate.tryToOpen()) {
                Thread.sleep(retryDelay());
            }
        });
    }

    /** Returns false if the process is restarting instead. */
    private boolean becomeMember(BootRegistration registration) throws InterruptedException {
        var startedAt = TimeMark.now();
        var detector = new ExclusionDetector();
        var targets = new JoinTargets();
        while (!isMember()) {
            // This node can be stuck in Joining if a member accepted the join and then failed.
            if (isJoining() && restartIfExcluded(detector)) {
                return false;
            }
            if (!isJoining() && generation < 0) {
                joinOrFound(registration, targets, startedAt);
            }
            awaitMembership(retryDelay());
        }
        return true;
    }

    private void joinOrFound(BootRegistration registration, JoinTargets targets, TimeMark startedAt)
            throws InterruptedException {
        boolean isDiscoveryOver = startedAt.isOlderThan(discoveryTimeout);
        var peers = finder.peers();
        var target = targets.next(peers, formation.newestGeneration(), isDiscoveryOver);
        // A founder that responds is only slow. Replacing its cluster would make it restart.
        boolean awaitsMember =
                peers.stream()
                                .anyMatch(peer ->
                                        peer.generation()
                                                >= Math.max(1, formation.newestGeneration()))
                        && !startedAt.isOlderThan(ServerLiveness.REJOIN_TIMEOUT);
        if (!awaitsMember
                && registration.shouldRegisterAgain(
                        formation.newestGeneration(), Duration.ofNanos(System.nanoTime()))) {
            LOG.info(
                    "no member of cluster generation {} is responding; registering again",
                    formation.newestGeneration());
            bootRecordId = UUID.randomUUID();
            recordBoot();
        }
        // Until the discovery timeout expires, a cluster may be formed only if all voters have
        // restarted. Their restarts prove that no cluster exists.
        if (nodeDirectory.selfNode().voter() || (isDiscoveryOver && !awaitsMember)) {
            requestFounding(!isDiscoveryOver);
        }
        if (target.isPresent() && generation < 0 && !isJoining() && !isMember()) {
            targetGeneration = target.get().generation();
            cluster.manager().tell(new Join(address(target.get().node())));
        }
    }

    /** Grows with the time that this process has needed so far. */
    private static Duration retryDelay() {
        return Duration.ofMillis(
                Math.clamp(
                        ManagementFactory.getRuntimeMXBean().getUptime() / 20,
                        RETRY_INTERVAL.toMillis(),
                        MAX_RETRY_INTERVAL.toMillis()));
    }

    private void recordBoot() throws InterruptedException {
        retryUntilSuccessful(() ->
                formation
                        .recordBoot(nodeDirectory.self(), bootRecordId)
                        .toCompletableFuture()
                        .get(5, TimeUnit.SECONDS));
    }

    private void awaitMembership(Duration timeout) throws InterruptedException {
        var deadline = TimeMark.after(timeout);
        while (!isMember() && !deadline.hasPassed()) {
            Thread.sleep(50);
        }
    }

    private void requestFounding(boolean requireAllVotersRestarted) throws InterruptedException {
        try {
            var result =
                    formation
                            .requestFounding(
                                    nodeDirectory.self(), bootRecordId, requireAllVotersRestarted)
                            .toCompletableFuture()
                            .get(5, TimeUnit.SECONDS);
            switch (result) {
                case ClusterFormation.FoundingResult.Granted(var newGeneration) -> {
                    LOG.info("no running cluster found; forming generation {}", newGeneration);
                    generation = newGeneration;
                    cluster.manager().tell(new Join(address(nodeDirectory.selfNode())));
                    awaitMembership(FOUNDING_TIMEOUT);
                }
                case ClusterFormation.FoundingResult.Refused(var reason) ->
                        logWaitReasonIfChanged(
                                "not in a cluster yet and cannot form one: " + reason);
            }
        } catch (ExecutionException | TimeoutException _) {
            logWaitReasonIfChanged(quorumWaitMessage());
        }
    }

    private void logWaitReasonIfChanged(String reason) {
        if (!reason.equals(lastWaitReason)) {
            LOG.info(reason);
        }
        lastWaitReason = reason;
    }

    private String quorumWaitMessage() {
        var voters =
                nodeDirectory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(node -> node.name().value())
                        .toList();
        return "waiting for quorum: %d of the voting nodes (%s) must be up and connected"
                .formatted(voters.size() / 2 + 1, String.join(", ", voters));
    }

    /**
     * Waits until the cluster's generation can be read from the local journal. The node can join
     * the cluster before its journal has started, for example if the disk was full.
     */
    private void awaitGeneration() throws InterruptedException {
        while (formation.newestGeneration() == 0) {
            Thread.sleep(RETRY_INTERVAL);
        }
        // The local copy of the journal may lag behind the member that admitted this node.
        generation = Math.max(Math.max(generation, targetGeneration), formation.newestGeneration());
    }

    /**
     * Restarts the process once a majority has formed a newer cluster without this node. The old
     * cluster no longer exists, so a graceful leave is impossible. The local VMs keep running.
     */
    private void monitorMembership() throws InterruptedException {
        var detector = new ExclusionDetector();
        while (true) {
            Thread.sleep(1000);
            if (formation.newestGeneration() > generation) {
                LOG.error(
                        "cluster generation {} has superseded this node's generation {}; restarting to rejoin",
                        formation.newestGeneration(),
                        generation);
                restartProcess.run();
                return;
            }
            if (restartIfExcluded(detector)) {
                return;
            }
        }
    }

    private boolean restartIfExcluded(ExclusionDetector detector) {
        if (isStarved.getAsBoolean()) {
            detector.onStarvation(Duration.ofNanos(System.nanoTime()));
        }
        boolean isExcluded =
                detector.updateAndCheckExcluded(
                        votingMembers(),
                        this::startingVoterCount,
                        nodeDirectory.nodes().stream().filter(NodeDirectory.Node::voter).count(),
                        hasQuorum.getAsBoolean(),
                        Duration.ofNanos(System.nanoTime()));
        if (isExcluded) {
            LOG.error(
                    "a majority of voters formed a cluster without this node; restarting to rejoin");
            restartProcess.run();
        }
        return isExcluded;
    }

    /**
     * Returns the voting members as this node sees them. Reachability is based only on this node's
     * own observations, because Pekko's unreachable set still contains reports from terminated
     * nodes.
     */
    private List<ExclusionDetector.VotingMember> votingMembers() {
        var state = cluster.state();
        var self = cluster.selfMember().uniqueAddress();
        var reachability = org.apache.pekko.cluster.Cluster.get(system).readView().reachability();
        var voters =
                nodeDirectory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(this::address)
                        .collect(toSet());
        return StreamSupport.stream(state.getMembers().spliterator(), false)
                .filter(member -> member.status() != MemberStatus.down())
                .filter(member -> voters.contains(member.address()))
                .map(member ->
                        new ExclusionDetector.VotingMember(
                                reachability.isReachable(self, member.uniqueAddress()),
                                state.getSeenBy().contains(member.address())))
                .toList();
    }

    private interface Step {
        void run() throws Exception;
    }

    private void retryUntilSuccessful(Step step) throws InterruptedException {
        while (true) {
            try {
                step.run();
                return;
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception e) {
                LOG.debug("cluster log is not accepting writes yet", e);
                logWaitReasonIfChanged(quorumWaitMessage());
                Thread.sleep(retryDelay());
            }
        }
    }

    /** Counts the voters that are running but have not joined any cluster yet. */
    private long startingVoterCount() {
        return finder.peers().stream()
                .filter(peer -> peer.node().voter() && peer.state() == MemberFinder.State.STARTING)
                .count();
    }

    private Address address(NodeDirectory.Node node) {
        return AddressFromURIString.parse(
                "pekko://%s@%s:%d".formatted(system.name(), node.address(), node.port()));
    }
}
