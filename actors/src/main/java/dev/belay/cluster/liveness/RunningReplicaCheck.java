package dev.belay.cluster.liveness;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Finds the replicas that the cluster log shows as running, but that may have been killed. A server
 * cannot record an exit while it is unreachable or has no quorum, and needs a few seconds to catch
 * up afterward. After such an outage, each server is therefore asked what it runs, until its reply
 * includes every replica that the log shows there. The result is used only for display.
 */
public final class RunningReplicaCheck {
    private static final String REQUEST = LivenessPort.PROTOCOL + " running";

    private static final Duration INTERVAL = Duration.ofMillis(200);
    private static final Duration IDLE_INTERVAL = Duration.ofMillis(500);

    /** Longer than an election, but too short for a lease to expire. */
    private static final Duration TOLERATED_QUORUM_LOSS = Duration.ofMillis(1500);

    /**
     * If a server does not reply for this long, the log is trusted, so that a blocked port does not
     * make VMs look down.
     */
    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(10);

    /** What one server has replied since its last outage. */
    private static final class Replies {
        volatile TimeMark lastReplyOrStart = TimeMark.now();
        volatile boolean isPending;
        volatile boolean hasReplied;
        volatile Set<ReplicaId> missing = Set.of();
    }

    private final NodeDirectory nodes;
    private final int port;
    private final ClusterModel model;
    private final BooleanSupplier hasQuorum;
    private final Map<ServerName, Replies> repliesByServer = new ConcurrentHashMap<>();
    private final AtomicLong changeCount = new AtomicLong();
    private volatile TimeMark lastQuorum = TimeMark.now();

    public RunningReplicaCheck(
            NodeDirectory nodes, int port, ClusterModel model, BooleanSupplier hasQuorum) {
        this.nodes = nodes;
        this.port = port;
        this.model = model;
        this.hasQuorum = hasQuorum;
    }

    /** Makes this server tell other nodes what it runs. */
    public static void answerOn(LivenessPort port, Supplier<List<ReplicaId>> running) {
        port.register(REQUEST, _ -> formatReply(running.get()));
    }

    /** Returns the task that asks the servers, which the caller starts. */
    public PeriodicTask createTask() {
        return new PeriodicTask(
                "poll-running",
                "check which VMs run",
                Duration.ZERO,
                () -> isSettled() ? IDLE_INTERVAL : INTERVAL,
                this::run);
    }

    /**
     * Returns the replicas that may have been killed, except on unreachable servers, whose status
     * is known to be stale.
     */
    public Set<ReplicaId> unconfirmedReplicas() {
        boolean isQuorumLost = lastQuorum.isOlderThan(TOLERATED_QUORUM_LOSS);
        return recordedReplicas()
                .filter(replica -> model.isReachable(replica.server()))
                .filter(replica -> isQuorumLost || !isConfirmed(replica))
                .collect(toSet());
    }

    /** Returns a counter that increases with each reply, so that the web console refreshes. */
    public long changeCount() {
        return changeCount.get();
    }

    private boolean isConfirmed(ReplicaId replica) {
        var replies = repliesByServer.get(replica.server());
        return replies != null && replies.hasReplied && !replies.missing.contains(replica);
    }

    private boolean isSettled() {
        return !lastQuorum.isOlderThan(INTERVAL)
                && repliesByServer.size() == nodes.nodes().size()
                && repliesByServer.values().stream()
                        .allMatch(replies -> replies.hasReplied && replies.missing.isEmpty());
    }

    private void run() {
        boolean wasQuorumLost = lastQuorum.isOlderThan(TOLERATED_QUORUM_LOSS);
        repliesByServer.keySet().removeIf(server -> wasQuorumLost || !model.isReachable(server));
        if (hasQuorum.getAsBoolean()) {
            lastQuorum = TimeMark.now();
            nodes.nodes().stream()
                    .filter(node -> model.isReachable(node.name()))
                    .forEach(this::askUnlessConfirmed);
        }
    }

    private void askUnlessConfirmed(NodeDirectory.Node node) {
        var replies = repliesByServer.computeIfAbsent(node.name(), _ -> new Replies());
        if (replies.isPending || (replies.hasReplied && replies.missing.isEmpty())) {
            return;
        }
        replies.isPending = true;
        Thread.startVirtualThread(() -> {
            try {
                recordReply(replies, queryMissing(node));
            } catch (IOException _) {
                if (replies.lastReplyOrStart.isOlderThan(REPLY_TIMEOUT)) {
                    recordReply(replies, Set.of());
                }
            } finally {
                replies.isPending = false;
            }
        });
    }

    private void recordReply(Replies replies, Set<ReplicaId> missing) {
        replies.missing = missing;
        replies.hasReplied = true;
        replies.lastReplyOrStart = TimeMark.now();
        changeCount.incrementAndGet();
    }

    private Set<ReplicaId> queryMissing(NodeDirectory.Node node) throws IOException {
        // Read the log first, so that a VM that starts during the query is not taken as missing.
        var expected = recordedReplicas().filter(id -> id.server().equals(node.name())).toList();
        return expected.isEmpty()
                ? Set.of()
                : missingFrom(LivenessPortClient.query(node, port, REQUEST), expected);
    }

    /** Returns the replicas of the VMs that could be shown as protected. */
    private Stream<ReplicaId> recordedReplicas() {
        return model.activeVms().values().stream()
                .flatMap(state ->
                        switch (state) {
                            case VmState.Running s -> Stream.of(s.replicaId());
                            case VmState.Lockstep s -> Stream.of(s.primary(), s.secondary());
                            default -> Stream.<ReplicaId>empty();
                        });
    }

    static String formatReply(List<ReplicaId> running) {
        return running.stream()
                .map(RunningReplicaCheck::token)
                .collect(joining(" ", REQUEST + " ", ""));
    }

    /** Returns an empty set if the server refused the request, as it does while it starts. */
    static Set<ReplicaId> missingFrom(String reply, List<ReplicaId> expected) {
        if (!reply.startsWith(REQUEST)) {
            return Set.of();
        }
        var tokens = Set.copyOf(List.of(reply.split(" ", -1)));
        return expected.stream().filter(id -> !tokens.contains(token(id))).collect(toSet());
    }

    private static String token(ReplicaId replica) {
        return replica.vm().value() + ":" + replica.epoch().value();
    }
}
