package dev.belay.persistence.raft.voter;

import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.codec.WireReader;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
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
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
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
 * Sends journal requests to the current Raft leader and completes them within a bounded time.
 *
 * <p>Ratis's own retry logic waits for its full timeout when the leader is unresponsive, and lets
 * one stuck request block all later ones. This class instead retries each request independently,
 * and redirects all pending requests as soon as this node's Raft server (the local voter) sees a
 * new leader. Retries are safe, because the state machine detects duplicates by request ID.
 */
public final class JournalClient implements AutoCloseable {
    private static final long MIN_RETRY_MILLIS = 30;
    private static final long MAX_VOTER_RETRY_MILLIS = 500;
    private static final long MAX_RETRY_MILLIS = 3000;
    private static final long MAX_EXPECTED_READ_MILLIS = 250;
    private static final int READS_PER_FULL_ROUND = 10;

    private final RaftClient ratisClient;
    private final Optional<VoterPeer> localVoter;
    private final RaftPeerId self;
    private final VoterConfiguration votersFromSettings;

    private volatile VoterConfiguration latestConfiguration;

    /** The voters in this node's settings, plus those in the latest Raft configuration. */
    private volatile List<RaftPeerId> votersToContact;

    private final JournalSettings settings;
    private final AtomicLong callIds = new AtomicLong();
    private final Set<PendingWrite> pendingWrites = ConcurrentHashMap.newKeySet();
    private final Set<QuorumRead> pendingReads = ConcurrentHashMap.newKeySet();
    private final Map<ByteString, QuorumRead> latestReadByQuery = new ConcurrentHashMap<>();
    private final VoterConnections connections;
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(
                    1, Thread.ofPlatform().name("journal-timer").daemon().factory());

    /**
     * This executor is never shut down: it holds no resources while idle, and responses may arrive
     * after {@link #close}.
     */
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

    private volatile @Nullable RaftPeerId leader;
    private final AtomicReference<@Nullable TimeMark> retryingSince = new AtomicReference<>();
    private volatile Set<RaftPeerId> fastestQuorum = Set.of();
    private volatile long lastReadMillis;
    private final AtomicLong readCount = new AtomicLong();

    /** The latest term for which a voter has reported a leader. */
    private volatile long reportedLeaderTerm;

    private volatile long lastQuorumContactNanos = System.nanoTime() - Duration.ofDays(1).toNanos();

    public JournalClient(JournalSettings settings, Optional<VoterPeer> localVoter) {
        this.settings = settings;
        this.localVoter = localVoter;
        timer.setRemoveOnCancelPolicy(true);
        var group = RatisConfig.group(settings);
        self = RaftPeerId.valueOf(settings.node());
        votersFromSettings = VoterConfiguration.of(settings.voters());
        latestConfiguration = votersFromSettings;
        votersToContact = mergeVoterIds(votersFromSettings);
        ratisClient =
                RaftClient.newBuilder()
                        .setRaftGroup(group)
                        .setProperties(RatisConfig.clientProperties(settings))
                        .setRetryPolicy(RetryPolicies.noRetry())
                        .build();
        connections =
                new VoterConnections(
                        ratisClient.getClientRpc(), settings.attemptTimeout(), this::schedule);
    }

    /**
     * Submits a command. Fails with {@link JournalException.OutcomeUnknown} after the request
     * timeout.
     */
    public CompletableFuture<byte[]> write(byte[] command) {
        if (command.length > RatisConfig.MAX_COMMAND_BYTES) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "Write too large: the limit is %d bytes, got %d"
                                    .formatted(RatisConfig.MAX_COMMAND_BYTES, command.length)));
        }
        return sendToLeader(VoterRequestHandler.encodeWrite(command));
    }

    /**
     * Sends a mutating {@link VoterRequestHandler} request to the leader. Fails with {@link
     * JournalException.OutcomeUnknown} after the request timeout.
     */
    public CompletableFuture<byte[]> sendToLeader(byte[] request) {
        return startWrite(request)
                .exceptionally(cause -> {
                    throw new JournalException.OutcomeUnknown(
                            "No quorum within %s; the write may or may not have been committed"
                                    .formatted(settings.requestTimeout()),
                            cause);
                });
    }

    /**
     * Performs a read that reflects all previously acknowledged writes. Fails with {@link
     * JournalException.Unavailable} after the request timeout.
     */
    public CompletableFuture<byte[]> read(byte[] query) {
        var read = new QuorumRead(this, query, settings.requestTimeout());
        var key = ByteString.copyFrom(query);
        var predecessor = latestReadByQuery.put(key, read);
        if (predecessor != null) {
            predecessor.leaveRetriesTo(read);
        }
        // No voter may be asked before this point, or the result could predate the predecessor.
        pendingReads.add(read);
        read.start();
        return read.result()
                .whenCompleteAsync(
                        (_, _) -> {
                            pendingReads.remove(read);
                            latestReadByQuery.remove(key, read);
                        },
                        executor)
                .exceptionally(cause -> {
                    throw new JournalException.Unavailable(
                            "No quorum within " + settings.requestTimeout(), cause);
                });
    }

    /** Returns the voter configuration of the leader, as confirmed by a majority. */
    public CompletableFuture<VoterConfiguration> readConfiguration(byte[] query) {
        var read = new QuorumRead(this, query, settings.requestTimeout());
        pendingReads.add(read);
        read.start();
        return read.configuration()
                .whenCompleteAsync((_, _) -> pendingReads.remove(read), executor);
    }

    private CompletableFuture<byte[]> startWrite(byte[] request) {
        var write = new PendingWrite(this, request, settings.requestTimeout());
        pendingWrites.add(write);
        write.start();
        return write.result().whenCompleteAsync((_, _) -> pendingWrites.remove(write), executor);
    }

    /** Records the leader, and redirects pending requests if it has changed. */
    public void setLeader(RaftPeerId newLeader) {
        if (!newLeader.equals(leader)) {
            leader = newLeader;
            pendingWrites.forEach(PendingWrite::onLeaderChanged);
            pendingReads.forEach(read -> read.onLeaderChanged(newLeader));
        }
    }

    public @Nullable RaftPeerId leader() {
        return leader;
    }

    /**
     * Returns the voter to try next.
     *
     * @param failedVoter the voter whose attempt has just failed, or null for the first attempt
     */
    RaftPeerId chooseTargetOtherThan(@Nullable RaftPeerId failedVoter) {
        var currentLeader = leaderUnlessStalled();
        if (currentLeader != null && !currentLeader.equals(failedVoter)) {
            return currentLeader;
        }
        if (failedVoter == null) {
            return localVoter.isPresent() ? self : votersToContact.getFirst();
        }
        var candidates = votersToContact;
        return candidates.get((candidates.indexOf(failedVoter) + 1) % candidates.size());
    }

    /**
     * Returns the last known leader, or null if the local voter is that leader and its disk is
     * stalled. A stalled leader may not have noticed that it was replaced.
     */
    private @Nullable RaftPeerId leaderUnlessStalled() {
        boolean isStalled = localVoter.map(VoterPeer::isDiskStalled).orElse(false);
        return isStalled && self.equals(leader) ? null : leader;
    }

    /**
     * Returns the voter to try after a write was refused. A leader known to the local voter is
     * chosen even if it has just refused, because a new leader refuses writes until it is ready.
     * Cycling through the voters would waste a timeout on the failed former leader.
     */
    RaftPeerId chooseTargetAfterRefusal(RaftPeerId refusingVoter) {
        var currentLeader = leaderUnlessStalled();
        return localVoter.isPresent() && currentLeader != null
                ? currentLeader
                : chooseTargetOtherThan(refusingVoter);
    }

    /**
     * One voter's response to a read.
     *
     * @param term the latest term that the voter has seen
     * @param leaderTerm the term in which the voter responded as leader, or 0 if it was not the
     *     leader
     * @param configuration the Raft configuration at that time; valid only for a leader
     * @param reply the query result; valid only for a leader
     */
    @SuppressWarnings("ArrayRecordComponent")
    record ReadResult(long term, long leaderTerm, VoterConfiguration configuration, byte[] reply) {}

    /**
     * Sends a query to one voter, combined with a request for that voter's Raft configuration. If a
     * leader returns no configuration, the query is resent without the configuration request.
     * Failures are not retried.
     */
    CompletableFuture<ReadResult> queryVoter(RaftPeerId voter, byte[] query) {
        return requestRead(voter, ReadWithVotersCodec.wrapQuery(query))
                .thenCompose(read -> {
                    if (read.leaderTerm() == 0) {
                        return CompletableFuture.completedFuture(
                                readResult(read, votersFromSettings));
                    }
                    var decoded = ReadWithVotersCodec.unwrapReply(read.reply());
                    if (decoded.voters().isEmpty()) {
                        return requestRead(voter, query)
                                .thenApply(plainRead -> readResult(plainRead, votersFromSettings));
                    }
                    var leaderConfiguration = decoded.voters().get();
                    updateConfiguration(leaderConfiguration);
                    return CompletableFuture.completedFuture(
                            new ReadResult(
                                    read.term(),
                                    read.leaderTerm(),
                                    leaderConfiguration,
                                    decoded.reply()));
                });
    }

    private static ReadResult readResult(
            VoterResponse.Read read, VoterConfiguration configuration) {
        return new ReadResult(read.term(), read.leaderTerm(), configuration, read.reply());
    }

    private CompletableFuture<VoterResponse.Read> requestRead(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.encodeRead(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.Read read) {
                        updateLeaderFrom(voter, read);
                        return read;
                    }
                    throw new IllegalStateException("Unexpected response to a read: " + response);
                });
    }

    /**
     * Records a Raft configuration unless it is outdated, so that later requests also reach its
     * voters.
     */
    synchronized void updateConfiguration(VoterConfiguration newConfiguration) {
        if (newConfiguration.logIndex() >= latestConfiguration.logIndex()
                && !newConfiguration.current().isEmpty()) {
            latestConfiguration = newConfiguration;
            ratisClient.getClientRpc().addRaftPeers(RatisConfig.peers(newConfiguration));
            votersToContact = mergeVoterIds(votersFromSettings, newConfiguration);
        }
    }

    private static List<RaftPeerId> mergeVoterIds(VoterConfiguration... configurations) {
        return Stream.of(configurations)
                .flatMap(configuration -> configuration.allVoterIds().stream())
                .distinct()
                .sorted()
                .map(RaftPeerId::valueOf)
                .toList();
    }

    /**
     * Updates the known leader from a voter's response. A non-voter has no other way to find the
     * leader.
     */
    private void updateLeaderFrom(RaftPeerId voter, VoterResponse.Read read) {
        if ((localVoter.isEmpty() || settings.hasDynamicVoters())
                && read.term() >= reportedLeaderTerm
                && !read.leader().isEmpty()) {
            reportedLeaderTerm = read.term();
            var reportedLeader = RaftPeerId.valueOf(read.leader());
            if (settings.hasDynamicVoters() && !votersToContact.contains(reportedLeader)) {
                // The new leader's address is unknown here, so fetch it from the responding voter
                // first.
                var _ = fetchConfiguration(voter).thenRun(() -> setLeader(reportedLeader));
            } else {
                setLeader(reportedLeader);
            }
        }
    }

    /**
     * Fetches another voter's Raft configuration. Used only if the voters can change at runtime.
     */
    CompletableFuture<Void> fetchConfiguration(RaftPeerId voter) {
        return send(voter, VoterRequestHandler.encodeConfigurationQuery())
                .thenAccept(response -> {
                    if (response instanceof VoterResponse.LocalRead(var content)) {
                        updateConfiguration(VoterConfiguration.read(new WireReader(content)));
                    }
                });
    }

    /** Fails unless a voter with exactly this ID is running at its address. */
    public CompletableFuture<VoterResponse> ping(RaftPeerId voter) {
        return send(voter, VoterRequestHandler.encodeConfigurationQuery(voter.toString()));
    }

    /** Registers the addresses of prospective voters, so that they can be contacted. */
    public void addPeerAddresses(Map<String, String> addresses) {
        ratisClient
                .getClientRpc()
                .addRaftPeers(RatisConfig.peers(VoterConfiguration.of(addresses)));
    }

    /**
     * Returns whether the given voters and the local voter form a majority, according to local
     * state.
     */
    boolean isMajorityWithSelf(Set<RaftPeerId> otherVoters) {
        return settings.hasDynamicVoters()
                ? isMajorityWithSelf(latestConfiguration, otherVoters)
                        // Also require a majority of the voters in the settings, because the
                        // settings may be newer than the Raft configuration.
                        && isMajorityWithSelf(votersFromSettings, otherVoters)
                : otherVoters.size() >= votersToContact.size() / 2;
    }

    private boolean isMajorityWithSelf(
            VoterConfiguration configuration, Set<RaftPeerId> otherVoters) {
        return configuration.isMajority(
                id -> id.equals(self.toString()) || otherVoters.contains(RaftPeerId.valueOf(id)));
    }

    /** Queries a voter's local copy of the journal, whether or not that voter is the leader. */
    public CompletableFuture<byte[]> queryLocalCopy(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.encodeLocalRead(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.LocalRead(var content)) {
                        return content;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a local read: " + response);
                });
    }

    /**
     * Queries a voter's local copy. The response also shows how much of its log the voter has
     * applied.
     */
    CompletableFuture<VoterResponse.LogState> queryWithLogState(RaftPeerId voter, byte[] query) {
        return send(voter, VoterRequestHandler.encodeLogStateQuery(query))
                .thenApply(response -> {
                    if (response instanceof VoterResponse.LogState logState) {
                        return logState;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a log state query: " + response);
                });
    }

    /**
     * Reports one voter's freshness counter to another voter. The counter grows while the voter
     * runs and never decreases. If the recipient has a higher value on record, the reported voter's
     * disk was restored to an earlier state (see {@link FreshnessCounters}).
     *
     * @return the value that the recipient had on record, or 0 if the recipient has no journal or
     *     runs an older version
     */
    CompletableFuture<Long> exchangeFreshnessCounter(
            RaftPeerId recipient, String reportedVoter, long counter) {
        return send(
                        recipient,
                        VoterRequestHandler.encodeFreshnessCounterReport(reportedVoter, counter))
                .handle((response, failure) -> {
                    if (response instanceof VoterResponse.FreshnessCounter(var recordedCounter)) {
                        return recordedCounter;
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
                                            "Unexpected response to a freshness counter report: "
                                                    + response));
                });
    }

    /**
     * Sends a request to one voter, without retries. The response may be a redirect to the leader.
     */
    CompletableFuture<VoterResponse> send(RaftPeerId voter, byte[] bytes) {
        var content = ByteString.copyFrom(bytes);
        if (localVoter.isPresent() && voter.equals(self)) {
            return localVoter.get().stateMachine().handleRequest(content);
        }
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(ratisClient.getId())
                        .setServerId(voter)
                        .setGroupId(RatisConfig.groupId(settings))
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(content))
                        .setType(RaftClientRequest.staleReadRequestType(RaftLog.INVALID_LOG_INDEX))
                        .build();
        return connections.send(request).thenApply(JournalClient::decodeResponse);
    }

    /** Sets the test for nodes that are known to be running and connected. */
    public void setLivenessHint(Predicate<String> isNodeAlive) {
        connections.setLivenessHint(isNodeAlive);
    }

    boolean isAlive(RaftPeerId voter) {
        return connections.isAlive(voter);
    }

    private static VoterResponse decodeResponse(RaftClientReply reply) {
        if (!reply.isSuccess()) {
            throw new CompletionException(reply.getException());
        }
        return VoterResponse.decode(reply.getMessage().getContent().toByteArray());
    }

    /**
     * Returns the quorum that answered fastest, and sometimes all voters to keep their connections
     * ready.
     */
    Collection<RaftPeerId> votersToAskFirst() {
        var quorum = fastestQuorum;
        return quorum.isEmpty() || readCount.incrementAndGet() % READS_PER_FULL_ROUND == 0
                ? votersToContact
                : quorum;
    }

    void recordFastestQuorum(Set<RaftPeerId> voters, Duration readDuration) {
        fastestQuorum = Set.copyOf(voters);
        lastReadMillis = Math.min(readDuration.toMillis(), MAX_EXPECTED_READ_MILLIS);
    }

    /** Returns how long a read can be expected to take. */
    Duration lastReadDuration() {
        return Duration.ofMillis(lastReadMillis);
    }

    /** Grows while no request succeeds, so that slow voters are not flooded with retries. */
    public Duration retryDelay() {
        var since = retryingSince.compareAndExchange(null, TimeMark.now());
        return Duration.ofMillis(
                Math.clamp(
                        since == null ? 0 : since.elapsed().toMillis() / 10,
                        MIN_RETRY_MILLIS,
                        localVoter.isPresent() ? MAX_VOTER_RETRY_MILLIS : MAX_RETRY_MILLIS));
    }

    void recordQuorumContact() {
        retryingSince.set(null);
        lastQuorumContactNanos = System.nanoTime();
    }

    public List<RaftPeerId> votersToContact() {
        return votersToContact;
    }

    public List<RaftPeerId> otherVoters() {
        return votersToContact.stream().filter(voter -> !voter.equals(self)).toList();
    }

    public Set<String> voterIds() {
        return latestConfiguration.allVoterIds();
    }

    public Duration timeSinceQuorumContact() {
        return Duration.ofNanos(System.nanoTime() - lastQuorumContactNanos);
    }

    Duration attemptTimeout() {
        return settings.attemptTimeout();
    }

    /** Runs a task after a delay, unless this client is closed by then. */
    public Future<?> schedule(Duration delay, Runnable task) {
        try {
            return timer.schedule(() -> execute(task), delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    public void execute(Runnable task) {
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
