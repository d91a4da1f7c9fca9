package dev.belay.cluster.liveness;

import static dev.belay.cluster.liveness.LivenessPort.ASCII;
import static dev.belay.cluster.liveness.LivenessPort.PROTOCOL;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.PeerHints;
import dev.belay.cluster.lease.LeaseAuthority;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.WireNames;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Renews a server's lease through this node's journal (the Raft cluster log). While the journal is
 * unresponsive, each request also goes to the {@link LivenessPort} of other voters, and the first
 * verdict (grant or refusal) is used. Either way, the verdict comes from a quorum read that begins
 * after the request (safety rule 8).
 *
 * <p>The fallback is needed in two cases. First, after a node restart, the lease would expire
 * before the local journal is up. Second, this node may be able to reach other voters but not the
 * Raft leader.
 */
public final class FallbackLeaseAuthority implements LeaseAuthority {
    private static final int CONNECT_TIMEOUT_MILLIS = 500;
    private static final int REPLY_TIMEOUT_MILLIS = 2500;

    /**
     * How long the local journal may be unresponsive before other voters are used too. The delay is
     * longer than a Raft election but short enough to renew the lease in time.
     */
    private static final Duration FALLBACK_DELAY = Duration.ofSeconds(1);

    /** Starved voters get every second renewal, while an earlier one is still pending. */
    static final Duration MIN_INTERVAL_WHILE_STARVED = Duration.ofMillis(900);

    private final NodeDirectory nodeDirectory;
    private final int livenessPort;
    private final AtomicLong requestIds = new AtomicLong();
    private volatile @Nullable LeaseAuthority localAuthority;
    private final PeerHints hints;
    private final AtomicInteger pendingLocalRequests = new AtomicInteger();
    private final AtomicInteger fallbackTurn =
            new AtomicInteger(ThreadLocalRandom.current().nextInt());
    private volatile TimeMark lastRequestAt = TimeMark.now();
    private volatile boolean hasLocalJournalResponded;

    /**
     * The {@link System#nanoTime} at which the fallback begins unless the local journal responds
     * first.
     */
    private volatile long fallbackAtNanos = System.nanoTime();

    public FallbackLeaseAuthority(NodeDirectory nodeDirectory, int livenessPort, PeerHints hints) {
        this.hints = hints;
        this.nodeDirectory = nodeDirectory;
        this.livenessPort = livenessPort;
    }

    /**
     * Sets the authority that is backed by the local journal. That journal need not have a quorum
     * yet.
     */
    public void setLocalAuthority(LeaseAuthority authority) {
        localAuthority = authority;
    }

    @Override
    public boolean isOverloaded() {
        return pendingLocalRequests.get() > 0
                && !lastRequestAt.isOlderThan(MIN_INTERVAL_WHILE_STARVED)
                && hints.isQuorumStarved();
    }

    @Override
    public CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation) {
        var requests = new ArrayList<CompletionStage<Verdict>>();
        var authority = localAuthority;
        if (authority != null) {
            var request = authority.renew(server, incarnation);
            pendingLocalRequests.incrementAndGet();
            lastRequestAt = TimeMark.now();
            requests.add(
                    request.whenComplete((_, _) -> pendingLocalRequests.decrementAndGet())
                            .thenApply(this::onLocalVerdict));
        }
        if (System.nanoTime() - fallbackAtNanos >= 0) {
            for (var voter : fallbackVoters()) {
                requests.add(renewViaVoterAsync(voter, server, incarnation));
            }
        }
        return firstVerdict(requests);
    }

    /**
     * Chooses the voters to ask. Each of them reads from the quorum too, so twenty servers that ask
     * them all would overwhelm a new leader.
     */
    List<NodeDirectory.Node> fallbackVoters() {
        var voters = otherVoters();
        var alive = voters.stream().filter(voter -> hints.isAlive(voter.name())).toList();
        if (!hasLocalJournalResponded || alive.isEmpty()) {
            return voters;
        }
        if (alive.equals(voters) && hints.isQuorumStarved()) {
            return List.of(); // The leader is in reach but slow, and more reads would not help.
        }
        if (nodeDirectory.selfNode().voter()) {
            return voters;
        }
        // A voter without beacons may be behind a firewall, and be the only one that can help.
        var chosen = alive.get(Math.floorMod(fallbackTurn.getAndIncrement(), alive.size()));
        return voters.stream()
                .filter(voter -> voter.equals(chosen) || !alive.contains(voter))
                .toList();
    }

    private List<NodeDirectory.Node> otherVoters() {
        return nodeDirectory.nodes().stream()
                .filter(node -> node.voter() && !node.name().equals(nodeDirectory.self()))
                .toList();
    }

    private Verdict onLocalVerdict(Verdict verdict) {
        hasLocalJournalResponded = true;
        fallbackAtNanos = System.nanoTime() + FALLBACK_DELAY.toNanos();
        return verdict;
    }

    private CompletionStage<Verdict> renewViaVoterAsync(
            NodeDirectory.Node voter, ServerName server, Incarnation incarnation) {
        var verdict = new CompletableFuture<Verdict>();
        LivenessPort.startThread(
                "renew-at-" + voter.name(),
                () -> {
                    try {
                        verdict.complete(renewViaVoter(voter, server, incarnation));
                    } catch (IOException | RuntimeException e) {
                        verdict.completeExceptionally(e);
                    }
                });
        return verdict;
    }

    private Verdict renewViaVoter(
            NodeDirectory.Node voter, ServerName server, Incarnation incarnation)
            throws IOException {
        try (var connection = new Socket()) {
            connection.connect(
                    new InetSocketAddress(voter.address(), livenessPort), CONNECT_TIMEOUT_MILLIS);
            connection.setTcpNoDelay(true);
            connection.setSoTimeout(REPLY_TIMEOUT_MILLIS);
            long id = requestIds.incrementAndGet();
            connection
                    .getOutputStream()
                    .write(
                            "%s renew %d %s %d\n"
                                    .formatted(PROTOCOL, id, server, incarnation.value())
                                    .getBytes(ASCII));
            var line = String.valueOf(LivenessPort.readLine(LivenessPort.reader(connection)));
            var expectedPrefix = "%s lease %d ".formatted(PROTOCOL, id);
            if (!line.startsWith(expectedPrefix)) {
                throw new IOException(voter.name() + " replied: " + line);
            }
            return WireNames.parse(Verdict.class, line.substring(expectedPrefix.length()));
        }
    }

    /** The returned stage fails only if all requests fail. */
    private static CompletionStage<Verdict> firstVerdict(List<CompletionStage<Verdict>> requests) {
        var result = new CompletableFuture<Verdict>();
        if (requests.isEmpty()) {
            result.completeExceptionally(new IOException("no other nodes are known yet"));
        }
        var remaining = new AtomicInteger(requests.size());
        for (var request : requests) {
            request.whenComplete((verdict, failure) -> {
                if (verdict != null) {
                    result.complete(verdict);
                } else if (remaining.decrementAndGet() == 0) {
                    result.completeExceptionally(
                            failure != null ? failure : new IOException("no verdict"));
                }
            });
        }
        return result;
    }
}
