package dev.belay.cluster;

import static dev.belay.cluster.LivenessPort.ASCII;
import static dev.belay.cluster.LivenessPort.PROTOCOL;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Renews the lease of a node whose own journal does not answer: other voters ask theirs, over their
 * {@link LivenessPort}. That is needed when the node has just started, and its leashes run out while
 * its journal comes up; and when only the wire to the journal's leader is cut. Then both ways are
 * taken, and the first verdict counts. As long as this node's journal answers, only that is asked.
 * Every verdict is the quorum's, by a read begun after the request (safety.md 8).
 */
public final class FallbackLeaseAuthority implements LeaseAuthority {
    private static final int CONNECT_TIMEOUT_MILLIS = 500;
    private static final int REPLY_TIMEOUT_MILLIS = 2500;

    /**
     * After this long without an answer of the own journal, others are asked, too. It is longer
     * than an election takes, and short enough for a lease.
     */
    private static final Duration FALLBACK_DELAY = Duration.ofSeconds(1);

    private final NodeDirectory directory;
    private final int livenessPort;
    private final AtomicLong requestIds = new AtomicLong();
    private volatile @Nullable LeaseAuthority localAuthority;

    /**
     * When the own journal counts as silent, unless it answers before; on this machine's clock that
     * never jumps.
     */
    private volatile long fallbackAtNanos = System.nanoTime();

    /**
     * @param livenessPort that of the other nodes' lifelines
     */
    public FallbackLeaseAuthority(NodeDirectory directory, int livenessPort) {
        this.directory = directory;
        this.livenessPort = livenessPort;
    }

    /** Sets this node's own journal, which may have no quorum yet. */
    public void setLocalAuthority(LeaseAuthority authority) {
        localAuthority = authority;
    }

    @Override
    public CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation) {
        var requests = new ArrayList<CompletionStage<Verdict>>();
        var authority = localAuthority;
        if (authority != null) {
            requests.add(authority.renew(server, incarnation).thenApply(this::onLocalVerdict));
        }
        if (System.nanoTime() - fallbackAtNanos >= 0) {
            for (var voter : otherVoters()) {
                requests.add(requestAsync(voter, server, incarnation));
            }
        }
        return firstSuccessful(requests);
    }

    private List<NodeDirectory.Node> otherVoters() {
        return directory.nodes().stream()
                .filter(node -> node.voter() && !node.name().equals(directory.self()))
                .toList();
    }

    private Verdict onLocalVerdict(Verdict verdict) {
        fallbackAtNanos = System.nanoTime() + FALLBACK_DELAY.toNanos();
        return verdict;
    }

    private CompletionStage<Verdict> requestAsync(
            NodeDirectory.Node voter, ServerName server, Incarnation incarnation) {
        var verdict = new CompletableFuture<Verdict>();
        LivenessPort.startThread(
                "renew-at-" + voter.name(),
                () -> {
                    try {
                        verdict.complete(requestBlocking(voter, server, incarnation));
                    } catch (IOException | RuntimeException e) {
                        verdict.completeExceptionally(e);
                    }
                });
        return verdict;
    }

    private Verdict requestBlocking(NodeDirectory.Node voter, ServerName server, Incarnation incarnation)
            throws IOException {
        try (var connection = new Socket()) {
            connection.connect(new InetSocketAddress(voter.address(), livenessPort), CONNECT_TIMEOUT_MILLIS);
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
            return Verdict.valueOf(line.substring(expectedPrefix.length()));
        }
    }

    /** The first verdict that comes. Fails only when all have failed. */
    private static CompletionStage<Verdict> firstSuccessful(List<CompletionStage<Verdict>> requests) {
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
