package dev.belay.node;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.NodeDirectory;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.typed.Cluster;
import org.apache.pekko.cluster.typed.Join;
import org.apache.pekko.cluster.typed.JoinSeedNodes;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings this node into the cluster: looks for members first, and founds one only with the
 * journal's leave. A node never founds a cluster because it stands first in a list.
 */
final class ClusterJoiner {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterJoiner.class);
    private static final Duration BETWEEN_TRIES = Duration.ofMillis(300);
    private static final Duration FOUNDING = Duration.ofSeconds(1);

    /** Generous, because giving up on a founder that is only slow makes it restart. */
    private static final int LOOKS_FOR_FOUNDER = 3;

    private final ActorSystem<?> system;
    private final NodeDirectory directory;
    private final ClusterFormation formation;
    private final Duration look;
    private final BooleanSupplier hearsQuorum;
    private final Runnable startAnew;
    private UUID run = UUID.randomUUID();
    private volatile long generation = -1;
    private String reason = "";

    /**
     * @param hearsQuorum whether the journal has one for this node
     * @param startAnew ends this process at once, to join another cluster
     */
    ClusterJoiner(
            ActorSystem<?> system,
            NodeDirectory directory,
            ClusterFormation formation,
            Duration look,
            BooleanSupplier hearsQuorum,
            Runnable startAnew) {
        this.system = system;
        this.directory = directory;
        this.formation = formation;
        this.look = look;
        this.hearsQuorum = hearsQuorum;
        this.startAnew = startAnew;
    }

    void start() {
        Thread.ofPlatform().name("cluster-joiner").daemon().start(this::join);
    }

    boolean isMember() {
        var status = Cluster.get(system).selfMember().status();
        return status == MemberStatus.up() || status == MemberStatus.weaklyUp();
    }

    private boolean isJoining() {
        return Cluster.get(system).selfMember().status() == MemberStatus.joining();
    }

    private void join() {
        try {
            var registration =
                    new BootRegistration(
                            formation.newestGeneration(), look.multipliedBy(LOOKS_FOR_FOUNDER));
            register();
            // Without itself in the list a node never founds a cluster on its own account.
            Cluster.get(system).manager().tell(new JoinSeedNodes(others()));
            var lookUntil = TimeMark.after(look);
            var left = new LeftBehind();
            while (!isMember()) {
                // The one that took this node in may have gone before it made it a member.
                if (isJoining() && leavesIf(left)) {
                    return;
                }
                if (!isJoining()
                        && generation < 0
                        && registration.isDueAgain(
                                formation.newestGeneration(),
                                Duration.ofNanos(System.nanoTime()))) {
                    LOG.info(
                            "no member of cluster generation {} is responding; registering again",
                            formation.newestGeneration());
                    run = UUID.randomUUID();
                    register();
                }
                // Where every voter booted anew there is nothing to look for.
                askToFound(!lookUntil.hasPassed());
                awaitMembership(BETWEEN_TRIES);
            }
            insist(() ->
                    formation
                            .joined(directory.self(), run)
                            .toCompletableFuture()
                            .get(5, TimeUnit.SECONDS));
            awaitGeneration();
            LOG.info("joined the cluster, generation {}", generation);
            watchGeneration();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void register() throws InterruptedException {
        insist(() ->
                formation
                        .booted(directory.self(), run)
                        .toCompletableFuture()
                        .get(5, TimeUnit.SECONDS));
    }

    private void awaitMembership(Duration atMost) throws InterruptedException {
        var deadline = TimeMark.after(atMost);
        while (!isMember() && !deadline.hasPassed()) {
            Thread.sleep(50);
        }
    }

    private void askToFound(boolean all) throws InterruptedException {
        try {
            var answer =
                    formation
                            .found(directory.self(), run, all)
                            .toCompletableFuture()
                            .get(5, TimeUnit.SECONDS);
            switch (answer) {
                case ClusterFormation.Answer.Granted(var granted) -> {
                    LOG.info("no running cluster found; forming generation {}", granted);
                    generation = granted;
                    Cluster.get(system).manager().tell(new Join(address(directory.selfNode())));
                    awaitMembership(FOUNDING);
                }
                case ClusterFormation.Answer.Refused(var why) ->
                        say("not in a cluster yet and cannot form one: " + why);
            }
        } catch (ExecutionException | TimeoutException _) {
            say(forWhom());
        }
    }

    /** Says for what this node waits. It asks again and again, and says it once. */
    private void say(String why) {
        if (!why.equals(reason)) {
            LOG.info(why);
        }
        reason = why;
    }

    private String forWhom() {
        var voters =
                directory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(node -> node.name().value())
                        .toList();
        return "waiting for quorum: %d of the voting nodes (%s) must be up and connected"
                .formatted(voters.size() / 2 + 1, String.join(", ", voters));
    }

    /**
     * Of the cluster that this node is in. Its copy of the journal may begin after it joined, as
     * when the disk had no room for it, and knows of no cluster until then.
     */
    private void awaitGeneration() throws InterruptedException {
        while (formation.newestGeneration() == 0) {
            Thread.sleep(BETWEEN_TRIES);
        }
        generation = Math.max(generation, formation.newestGeneration());
    }

    /**
     * A younger cluster exists: this one was left behind by a majority. There is nobody to take
     * leave of, and what runs here waits for the next process.
     */
    private void watchGeneration() throws InterruptedException {
        var left = new LeftBehind();
        while (true) {
            Thread.sleep(1000);
            if (formation.newestGeneration() > generation) {
                LOG.error(
                        "cluster generation {} has superseded this node's generation {}; restarting to rejoin",
                        formation.newestGeneration(),
                        generation);
                startAnew.run();
                return;
            }
            if (leavesIf(left)) {
                return;
            }
        }
    }

    private boolean leavesIf(LeftBehind left) {
        boolean isLeft =
                left.isSo(
                        votersHere(),
                        directory.nodes().stream().filter(NodeDirectory.Node::voter).count(),
                        hearsQuorum.getAsBoolean(),
                        Duration.ofNanos(System.nanoTime()));
        if (isLeft) {
            LOG.error(
                    "a majority of voters formed a cluster without this node; restarting to rejoin");
            startAnew.run();
        }
        return isLeft;
    }

    /**
     * Lists the voters that this node takes for members. A voter answers if this node itself hears
     * it. Pekko's list of the unreachable would not do, as it keeps what a node reported before it
     * ended.
     */
    private List<LeftBehind.Fellow> votersHere() {
        var cluster = Cluster.get(system);
        var state = cluster.state();
        var self = cluster.selfMember().uniqueAddress();
        var heard = org.apache.pekko.cluster.Cluster.get(system).readView().reachability();
        var voters =
                directory.nodes().stream()
                        .filter(NodeDirectory.Node::voter)
                        .map(this::address)
                        .collect(Collectors.toSet());
        return StreamSupport.stream(state.getMembers().spliterator(), false)
                .filter(member -> member.status() != MemberStatus.down())
                .filter(member -> voters.contains(member.address()))
                .map(member ->
                        new LeftBehind.Fellow(
                                heard.isReachable(self, member.uniqueAddress()),
                                state.getSeenBy().contains(member.address())))
                .toList();
    }

    private interface Step {
        void take() throws Exception;
    }

    private void insist(Step step) throws InterruptedException {
        while (true) {
            try {
                step.take();
                return;
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception e) {
                LOG.debug("cluster log is not accepting writes yet", e);
                say(forWhom());
                Thread.sleep(BETWEEN_TRIES);
            }
        }
    }

    private List<Address> others() {
        return directory.nodes().stream()
                .filter(node -> !node.name().equals(directory.self()))
                .map(this::address)
                .toList();
    }

    private Address address(NodeDirectory.Node node) {
        return AddressFromURIString.parse(
                "pekko://%s@%s:%d".formatted(system.name(), node.address(), node.port()));
    }
}
