package dev.belay.persistence.raft;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.retry.RetryPolicies;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Takes requests to the leader, whoever that is, within a bounded time.
 *
 * <p>Why not Ratis' own retry: it stays with a silent leader for its whole time-out and keeps
 * requests in one ordered window so that one stuck request holds up all. Here every request goes
 * its own way, a voter's own knowledge of a new leader moves all waiting requests over at once, and
 * the state machine knows a request's twins by their id.
 */
final class JournalClient implements AutoCloseable {
    private static final Duration MIN_RECONNECT_INTERVAL = Duration.ofMillis(200);

    private final RaftClient ratisClient;
    private final Optional<VoterPeer> localVoter;
    private final RaftPeerId self;
    private final VoterConfiguration configuredVoters;

    /** What the newest leader told that this node heard: whom Raft has for voters. */
    private volatile VoterConfiguration configuration;

    /** Whom to ask: the voters of the settings, and those that Raft has. */
    private volatile List<RaftPeerId> voters;

    private final JournalSettings settings;
    private final AtomicLong callIds = new AtomicLong();
    private final Set<PendingWrite> pendingWrites = ConcurrentHashMap.newKeySet();
    private final Set<QuorumRead> pendingReads = ConcurrentHashMap.newKeySet();
    private final Map<RaftPeerId, Long> lastReconnectNanos = new ConcurrentHashMap<>();
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(
                    1, Thread.ofPlatform().name("journal-timer").daemon().factory());

    /** Never shut down: it holds nothing while nothing runs, and late answers still need it. */
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    private volatile @Nullable RaftPeerId leader;

    /** The newest term in which somebody was said to lead. Only a node without a vote needs it. */
    private volatile long leaderTerm;

    private volatile long lastQuorumContactNanos = System.nanoTime() - Duration.ofDays(1).toNanos();

    JournalClient(JournalSettings settings, Optional<VoterPeer> localVoter) {
        this.settings = settings;
        this.localVoter = localVoter;
        timer.setRemoveOnCancelPolicy(true);
        var group = RatisConfig.group(settings);
        self = RaftPeerId.valueOf(settings.node());
        configuredVoters = VoterConfiguration.of(settings.voters());
        configuration = configuredVoters;
        voters = resolveVoters(configuredVoters);
        ratisClient =
                RaftClient.newBuilder()
                        .setRaftGroup(group)
                        .setProperties(RatisConfig.clientProperties(settings))
                        .setRetryPolicy(RetryPolicies.noRetry())
                        .build();
    }

    /** Fails with {@link JournalException.OutcomeUnknown} after the request time-out. */
    CompletableFuture<byte[]> write(byte[] command) {
        if (command.length > RatisConfig.MAX_COMMAND_BYTES) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "Write too large: the limit is %d bytes, got %d"
                                    .formatted(RatisConfig.MAX_COMMAND_BYTES, command.length)));
        }
        return sendToLeader(VoterRequestHandler.write(command));
    }

    /**
     * Takes a request of {@link VoterRequestHandler} to the leader that changes something. Fails with {@link
     * JournalException.OutcomeUnknown} after the request time-out.
     */
    CompletableFuture<byte[]> sendToLeader(byte[] request) {
        return startWrite(request)
                .exceptionally(cause -> {
                    throw new JournalException.OutcomeUnknown(
                            "No quorum within %s; the write may or may not have been committed"
                                    .formatted(settings.requestTimeout()),
                            cause);
                });
    }

    /**
     * Reads what every write holds that was acknowledged before. Fails with {@link
     * JournalException.Unavailable} after the request time-out.
     */
    CompletableFuture<byte[]> read(byte[] query) {
        var read = new QuorumRead(this, query, settings.requestTimeout());
        pendingReads.add(read);
        read.start();
        return read.result()
                .whenCompleteAsync((_, _) -> pendingReads.remove(read), executor)
                .exceptionally(cause -> {
                    throw new JournalException.Unavailable(
                            "No quorum within " + settings.requestTimeout(), cause);
                });
    }

    /** Whom Raft has for voters, by the leader that a majority confirmed. */
    CompletableFuture<VoterConfiguration> resolveVoters(byte[] query) {
        var read = new QuorumRead(this, query, settings.requestTimeout());
        pendingReads.add(read);
        read.start();
        return read.configuration().whenCompleteAsync((_, _) -> pendingReads.remove(read), executor);
    }

    private CompletableFuture<byte[]> startWrite(byte[] request) {
        var write = new PendingWrite(this, request, settings.requestTimeout());
        pendingWrites.add(write);
        write.start();
        return write.result().whenCompleteAsync((_, _) -> pendingWrites.remove(write), executor);
    }

    /** A new leader: requests that wait for another one ask it now. */
    void setLeader(RaftPeerId newLeader) {
        if (!newLeader.equals(leader)) {
            leader = newLeader;
            pendingWrites.forEach(PendingWrite::onLeaderChanged);
            pendingReads.forEach(read -> read.onLeaderChanged(newLeader));
        }
    }

    @Nullable RaftPeerId leader() {
        return leader;
    }

    /** Whom to ask first, or after {@code failedVoter} did not help. */
    RaftPeerId chooseTarget(@Nullable RaftPeerId failedVoter) {
        var currentLeader = knownLeader();
        if (currentLeader != null && !currentLeader.equals(failedVoter)) {
            return currentLeader;
        }
        if (failedVoter == null) {
            return localVoter.isPresent() ? self : voters.getFirst();
        }
        var candidates = voters;
        return candidates.get((candidates.indexOf(failedVoter) + 1) % candidates.size());
    }

    /**
     * The leader, as far as this node knows. A voter whose disk stands still does not hear who
     * leads after itself, so it does not count as the leader any more.
     */
    private @Nullable RaftPeerId knownLeader() {
        boolean isStalled = localVoter.map(VoterPeer::isDiskStalled).orElse(false);
        return isStalled && self.equals(leader) ? null : leader;
    }

    /**
     * Whom to ask after a voter could not take a write: the leader again if this node's own voter
     * knows of one, which may be too new to be ready. Going round the voters instead would end in
     * waiting for the one that is lost.
     */
    RaftPeerId chooseTargetAfterRefusal(RaftPeerId refusingVoter) {
        var currentLeader = knownLeader();
        return localVoter.isPresent() && currentLeader != null ? currentLeader : chooseTarget(refusingVoter);
    }

    /**
     * What a voter said to a read.
     *
     * @param term the newest that it knows of
     * @param leaderTerm the term in which it led; 0: it did not
     * @param configuration if it led: whom Raft had for voters at that time
     * @param reply if it led: out of its copy
     */
    @SuppressWarnings("ArrayRecordComponent")
    record ReadResult(long term, long leaderTerm, VoterConfiguration configuration, byte[] reply) {}

    /** Asks a voter what it has to say to a query, once. */
    CompletableFuture<ReadResult> readResult(RaftPeerId voter, byte[] query) {
        return requestRead(voter, ReadWithVotersCodec.encodeRequest(query))
                .thenCompose(read -> {
                    if (read.leaderTerm() == 0) {
                        return CompletableFuture.completedFuture(readResult(read, configuredVoters));
                    }
                    var decoded = ReadWithVotersCodec.decodeResponse(read.reply());
                    if (decoded.voters().isEmpty()) {
                        return requestRead(voter, query).thenApply(plainRead -> readResult(plainRead, configuredVoters));
                    }
                    var leaderConfiguration = decoded.voters().get();
                    updateConfiguration(leaderConfiguration);
                    return CompletableFuture.completedFuture(
                            new ReadResult(read.term(), read.leaderTerm(), leaderConfiguration, decoded.reply()));
                });
    }

    private static ReadResult readResult(VoterResponse.Read read, VoterConfiguration configuration) {
        return new ReadResult(read.term(), read.leaderTerm(), configuration, read.reply());
    }

    private CompletableFuture<VoterResponse.Read> requestRead(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.read(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.Read read) {
                        updateLeaderFrom(voter, read);
                        return read;
                    }
                    throw new IllegalStateException("Unexpected response to a read: " + response);
                });
    }

    /** Hears whom Raft has for voters, so that the next requests go to them, too. */
    synchronized void updateConfiguration(VoterConfiguration newConfiguration) {
        if (newConfiguration.logIndex() >= configuration.logIndex() && !newConfiguration.current().isEmpty()) {
            configuration = newConfiguration;
            ratisClient.getClientRpc().addRaftPeers(RatisConfig.peers(newConfiguration));
            voters = resolveVoters(configuredVoters, newConfiguration);
        }
    }

    private static List<RaftPeerId> resolveVoters(VoterConfiguration... configurations) {
        return Stream.of(configurations)
                .flatMap(voterSet -> voterSet.allVoterIds().stream())
                .distinct()
                .sorted()
                .map(RaftPeerId::valueOf)
                .toList();
    }

    /** A node without a vote learns who leads from those who have one. */
    private void updateLeaderFrom(RaftPeerId voter, VoterResponse.Read read) {
        if ((localVoter.isEmpty() || settings.hasDynamicVoters())
                && read.term() >= leaderTerm
                && !read.leader().isEmpty()) {
            leaderTerm = read.term();
            var reportedLeader = RaftPeerId.valueOf(read.leader());
            if (settings.hasDynamicVoters() && !voters.contains(reportedLeader)) {
                // Its address comes with the voters that this one knows.
                var _ = fetchConfiguration(voter).thenRun(() -> setLeader(reportedLeader));
            } else {
                setLeader(reportedLeader);
            }
        }
    }

    /** Asks another voter whom it knows to vote, where that changes. */
    CompletableFuture<Void> fetchConfiguration(RaftPeerId voter) {
        return send(voter, VoterRequestHandler.configuration())
                .thenAccept(response -> {
                    if (response instanceof VoterResponse.LocalRead(var content)) {
                        updateConfiguration(VoterConfiguration.read(new WireReader(content)));
                    }
                });
    }

    /** Fails unless a voter with just this id runs at its address. */
    CompletableFuture<VoterResponse> ping(RaftPeerId voter) {
        return send(voter, VoterRequestHandler.configuration(voter.toString()));
    }

    /** Makes addresses known under which voters answer that are none yet. */
    void addPeerAddresses(Map<String, String> addresses) {
        ratisClient.getClientRpc().addRaftPeers(RatisConfig.peers(VoterConfiguration.of(addresses)));
    }

    /**
     * Whether those others and this node's voter are a majority of the voters, as far as this node
     * knows them.
     */
    boolean isMajorityWithSelf(Set<RaftPeerId> otherVoters) {
        return settings.hasDynamicVoters()
                ? isMajorityWithSelf(configuration, otherVoters)
                        // A journal may be older than the list of nodes beside it.
                        && isMajorityWithSelf(configuredVoters, otherVoters)
                : otherVoters.size() >= voters.size() / 2;
    }

    private boolean isMajorityWithSelf(VoterConfiguration voterSet, Set<RaftPeerId> otherVoters) {
        return voterSet.isMajority(
                id -> id.equals(self.toString()) || otherVoters.contains(RaftPeerId.valueOf(id)));
    }

    /** What a voter's own copy says to a query, whether or not it leads. */
    CompletableFuture<byte[]> queryLocalCopy(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.localRead(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.LocalRead(var content)) {
                        return content;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a local read: " + response);
                });
    }

    /** The same, and how much of what that voter stored is in its copy. */
    CompletableFuture<VoterResponse.LogState> queryWithLogState(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.logState(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.LogState logState) {
                        return logState;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a participation query: " + response);
                });
    }

    /**
     * Tells a voter how old another one is, and hears how old it was remembered to be. One that has
     * no journal remembers nothing, nor does one of an earlier version.
     */
    CompletableFuture<Long> exchangeAge(RaftPeerId recipient, String reportedVoter, long age) {
        return send(recipient, VoterRequestHandler.reportAge(reportedVoter, age))
                .handle((response, failure) -> {
                    if (response instanceof VoterResponse.Age(var recordedAge)) {
                        return recordedAge;
                    }
                    if (failure != null
                            && (EmptyVoterCheck.isNoJournalError(failure)
                                    || VoterRequestHandler.isUnknownRequestError(failure))) {
                        return 0L;
                    }
                    throw new CompletionException(
                            failure != null
                                    ? failure
                                    : new IllegalStateException(
                                            "Unexpected response to a rollback check: " + response));
                });
    }

    /** Puts a request to a voter, once; the answer may be that somebody else is the leader. */
    CompletableFuture<VoterResponse> send(RaftPeerId voter, byte[] bytes) {
        var content = ByteString.copyFrom(bytes);
        if (localVoter.isPresent() && voter.equals(self)) {
            return localVoter.get().stateMachine().handle(content);
        }
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(ratisClient.getId())
                        .setServerId(voter)
                        .setGroupId(RatisConfig.GROUP)
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(content))
                        .setType(RaftClientRequest.staleReadRequestType(RaftLog.INVALID_LOG_INDEX))
                        .build();
        var reply = ratisClient.getClientRpc().sendRequestAsyncUnordered(request);
        var _ =
                reply.whenComplete((_, failure) -> {
                    // A voter that has no journal yet says so on a connection that works.
                    if (failure != null && !EmptyVoterCheck.isNoJournalError(failure)) {
                        execute(() -> reconnect(voter, failure));
                    }
                });
        return reply.thenApply(JournalClient::decodeResponse);
    }

    private static VoterResponse decodeResponse(RaftClientReply reply) {
        if (!reply.isSuccess()) {
            throw new CompletionException(reply.getException());
        }
        return VoterResponse.decode(reply.getMessage().getContent().toByteArray());
    }

    /**
     * Gives up a connection that is dead, or was silent for the time of an attempt, so that the
     * next try opens a new one. Ratis has the new one ready at once, but returns only when the old
     * one is closed, which takes seconds when the other side is silent; and all that was under way
     * on the old one fails, too.
     */
    private void reconnect(RaftPeerId voter, Throwable cause) {
        long now = System.nanoTime();
        var previousNanos = lastReconnectNanos.get(voter);
        boolean isDue = previousNanos == null || now - previousNanos > MIN_RECONNECT_INTERVAL.toNanos();
        boolean wonRace =
                previousNanos == null
                        ? lastReconnectNanos.putIfAbsent(voter, now) == null
                        : isDue && lastReconnectNanos.replace(voter, previousNanos, now);
        if (isDue && wonRace) {
            ratisClient.getClientRpc().handleException(voter, cause, true);
        }
    }

    void recordQuorumContact() {
        lastQuorumContactNanos = System.nanoTime();
    }

    List<RaftPeerId> voters() {
        return voters;
    }

    List<RaftPeerId> otherVoters() {
        return voters.stream().filter(voter -> !voter.equals(self)).toList();
    }

    /** The ids of all whose votes count, as far as this node knows. */
    Set<String> voterIds() {
        return configuration.allVoterIds();
    }

    /** How long ago a majority last answered a request of this node. */
    Duration sinceQuorum() {
        return Duration.ofNanos(System.nanoTime() - lastQuorumContactNanos);
    }

    Duration attemptTimeout() {
        return settings.attemptTimeout();
    }

    /** Runs a task after a while, but never once this is closed. */
    Future<?> schedule(Duration delay, Runnable task) {
        try {
            return timer.schedule(() -> execute(task), delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    void execute(Runnable task) {
        executor.execute(task);
    }

    @Override
    public void close() throws IOException {
        var cause = new IOException("The cluster log is shutting down");
        pendingWrites.forEach(write -> write.fail(cause));
        pendingReads.forEach(read -> read.fail(cause));
        timer.shutdownNow();
        ratisClient.close();
    }
}
