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
final class RaftCaller implements AutoCloseable {
    private static final Duration BETWEEN_CONNECTIONS = Duration.ofMillis(200);

    private final RaftClient client;
    private final Optional<VoterPeer> local;
    private final RaftPeerId self;
    private final Electorate configured;

    /** What the newest leader told that this node heard: whom Raft has for voters. */
    private volatile Electorate electorate;

    /** Whom to ask: the voters of the settings, and those that Raft has. */
    private volatile List<RaftPeerId> voters;

    private final JournalSettings settings;
    private final AtomicLong callIds = new AtomicLong();
    private final Set<RaftCall> waiting = ConcurrentHashMap.newKeySet();
    private final Set<QuorumRead> reads = ConcurrentHashMap.newKeySet();
    private final Map<RaftPeerId, Long> reconnected = new ConcurrentHashMap<>();
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(
                    1, Thread.ofPlatform().name("journal-timer").daemon().factory());

    /** Never shut down: it holds nothing while nothing runs, and late answers still need it. */
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    private volatile @Nullable RaftPeerId leader;

    /** The newest term in which somebody was said to lead. Only a node without a vote needs it. */
    private volatile long leaderTerm;

    private volatile long quorumSeen = System.nanoTime() - Duration.ofDays(1).toNanos();

    RaftCaller(JournalSettings settings, Optional<VoterPeer> local) {
        this.settings = settings;
        this.local = local;
        timer.setRemoveOnCancelPolicy(true);
        var group = RatisConfig.group(settings);
        self = RaftPeerId.valueOf(settings.node());
        configured = Electorate.of(settings.voters());
        electorate = configured;
        voters = voters(configured);
        client =
                RaftClient.newBuilder()
                        .setRaftGroup(group)
                        .setProperties(RatisConfig.client(settings))
                        .setRetryPolicy(RetryPolicies.noRetry())
                        .build();
    }

    /** Fails with {@link JournalException.OutcomeUnknown} after the request time-out. */
    CompletableFuture<byte[]> write(byte[] command) {
        if (command.length > RatisConfig.MAX_COMMAND) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "Write too large: the limit is %d bytes, got %d"
                                    .formatted(RatisConfig.MAX_COMMAND, command.length)));
        }
        return change(VoterDesk.write(command));
    }

    /**
     * Takes a request of {@link VoterDesk} to the leader that changes something. Fails with {@link
     * JournalException.OutcomeUnknown} after the request time-out.
     */
    CompletableFuture<byte[]> change(byte[] request) {
        return call(request)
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
        reads.add(read);
        read.start();
        return read.result()
                .whenCompleteAsync((_, _) -> reads.remove(read), threads)
                .exceptionally(cause -> {
                    throw new JournalException.Unavailable(
                            "No quorum within " + settings.requestTimeout(), cause);
                });
    }

    /** Whom Raft has for voters, by the leader that a majority confirmed. */
    CompletableFuture<Electorate> voters(byte[] query) {
        var read = new QuorumRead(this, query, settings.requestTimeout());
        reads.add(read);
        read.start();
        return read.electorate().whenCompleteAsync((_, _) -> reads.remove(read), threads);
    }

    private CompletableFuture<byte[]> call(byte[] request) {
        var call = new RaftCall(this, request, settings.requestTimeout());
        waiting.add(call);
        call.start();
        return call.result().whenCompleteAsync((_, _) -> waiting.remove(call), threads);
    }

    /** A new leader: requests that wait for another one ask it now. */
    void leaderIs(RaftPeerId newLeader) {
        if (!newLeader.equals(leader)) {
            leader = newLeader;
            waiting.forEach(RaftCall::leaderChanged);
            reads.forEach(read -> read.leaderChanged(newLeader));
        }
    }

    @Nullable RaftPeerId leader() {
        return leader;
    }

    /** Whom to ask first, or after {@code unanswered} did not help. */
    RaftPeerId target(@Nullable RaftPeerId unanswered) {
        var known = knownLeader();
        if (known != null && !known.equals(unanswered)) {
            return known;
        }
        if (unanswered == null) {
            return local.isPresent() ? self : voters.getFirst();
        }
        var all = voters;
        return all.get((all.indexOf(unanswered) + 1) % all.size());
    }

    /**
     * The leader, as far as this node knows. A voter whose disk stands still does not hear who
     * leads after itself, so it does not count as the leader any more.
     */
    private @Nullable RaftPeerId knownLeader() {
        boolean isDeaf = local.map(VoterPeer::standsStill).orElse(false);
        return isDeaf && self.equals(leader) ? null : leader;
    }

    /**
     * Whom to ask after a voter could not take a write: the leader again if this node's own voter
     * knows of one, which may be too new to be ready. Going round the voters instead would end in
     * waiting for the one that is lost.
     */
    RaftPeerId afterRefusal(RaftPeerId refused) {
        var known = knownLeader();
        return local.isPresent() && known != null ? known : target(refused);
    }

    /**
     * What a voter said to a read.
     *
     * @param term the newest that it knows of
     * @param ledTerm the term in which it led; 0: it did not
     * @param electorate if it led: whom Raft had for voters at that time
     * @param answer if it led: out of its copy
     */
    @SuppressWarnings("ArrayRecordComponent")
    record Word(long term, long ledTerm, Electorate electorate, byte[] answer) {}

    /** Asks a voter what it has to say to a query, once. */
    CompletableFuture<Word> word(RaftPeerId voter, byte[] query) {
        return view(voter, CountedRead.question(query))
                .thenCompose(view -> {
                    if (view.ledTerm() == 0) {
                        return CompletableFuture.completedFuture(word(view, configured));
                    }
                    var told = CountedRead.told(view.answer());
                    if (told.electorate().isEmpty()) {
                        return view(voter, query).thenApply(again -> word(again, configured));
                    }
                    var counted = told.electorate().get();
                    learn(counted);
                    return CompletableFuture.completedFuture(
                            new Word(view.term(), view.ledTerm(), counted, told.answer()));
                });
    }

    private static Word word(VoterAnswer.View view, Electorate electorate) {
        return new Word(view.term(), view.ledTerm(), electorate, view.answer());
    }

    private CompletableFuture<VoterAnswer.View> view(RaftPeerId voter, byte[] query) {
        return put(voter, VoterDesk.read(query))
                .thenApply(answer -> {
                    if (answer instanceof VoterAnswer.View view) {
                        heard(voter, view);
                        return view;
                    }
                    throw new IllegalStateException("Unexpected response to a read: " + answer);
                });
    }

    /** Hears whom Raft has for voters, so that the next requests go to them, too. */
    synchronized void learn(Electorate told) {
        if (told.since() >= electorate.since() && !told.present().isEmpty()) {
            electorate = told;
            client.getClientRpc().addRaftPeers(RatisConfig.peers(told));
            voters = voters(configured, told);
        }
    }

    private static List<RaftPeerId> voters(Electorate... electorates) {
        return Stream.of(electorates)
                .flatMap(one -> one.all().stream())
                .distinct()
                .sorted()
                .map(RaftPeerId::valueOf)
                .toList();
    }

    /** A node without a vote learns who leads from those who have one. */
    private void heard(RaftPeerId voter, VoterAnswer.View view) {
        if ((local.isEmpty() || settings.isChanging())
                && view.term() >= leaderTerm
                && !view.leader().isEmpty()) {
            leaderTerm = view.term();
            var other = RaftPeerId.valueOf(view.leader());
            if (settings.isChanging() && !voters.contains(other)) {
                // Its address comes with the voters that this one knows.
                var _ = learnFrom(voter).thenRun(() -> leaderIs(other));
            } else {
                leaderIs(other);
            }
        }
    }

    /** Asks another voter whom it knows to vote, where that changes. */
    CompletableFuture<Void> learnFrom(RaftPeerId voter) {
        return put(voter, VoterDesk.electorate())
                .thenAccept(answer -> {
                    if (answer instanceof VoterAnswer.Copy(var content)) {
                        learn(Electorate.read(new WireReader(content)));
                    }
                });
    }

    /** Fails unless a voter with just this id runs at its address. */
    CompletableFuture<VoterAnswer> greet(RaftPeerId voter) {
        return put(voter, VoterDesk.electorate(voter.toString()));
    }

    /** Makes addresses known under which voters answer that are none yet. */
    void meet(Map<String, String> addresses) {
        client.getClientRpc().addRaftPeers(RatisConfig.peers(Electorate.of(addresses)));
    }

    /**
     * Whether those others and this node's voter are a majority of the voters, as far as this node
     * knows them.
     */
    boolean isMajorityWithThisOne(Set<RaftPeerId> others) {
        return settings.isChanging()
                ? isMajorityWithThisOne(electorate, others)
                        // A journal may be older than the list of nodes beside it.
                        && isMajorityWithThisOne(configured, others)
                : others.size() >= voters.size() / 2;
    }

    private boolean isMajorityWithThisOne(Electorate all, Set<RaftPeerId> others) {
        return all.isMajority(
                id -> id.equals(self.toString()) || others.contains(RaftPeerId.valueOf(id)));
    }

    /** What a voter's own copy says to a query, whether or not it leads. */
    CompletableFuture<byte[]> look(RaftPeerId voter, byte[] query) {
        return put(voter, VoterDesk.look(query))
                .thenApply(answer -> {
                    if (answer instanceof VoterAnswer.Copy(var content)) {
                        return content;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a local read: " + answer);
                });
    }

    /** The same, and how much of what that voter stored is in its copy. */
    CompletableFuture<VoterAnswer.Testimony> testimony(RaftPeerId voter, byte[] query) {
        return put(voter, VoterDesk.testify(query))
                .thenApply(answer -> {
                    if (answer instanceof VoterAnswer.Testimony testimony) {
                        return testimony;
                    }
                    throw new IllegalStateException(
                            "Unexpected response to a participation query: " + answer);
                });
    }

    /**
     * Tells a voter how old another one is, and hears how old it was remembered to be. One that has
     * no journal remembers nothing, nor does one of an earlier version.
     */
    CompletableFuture<Long> rememberedAge(RaftPeerId voter, String of, long age) {
        return put(voter, VoterDesk.age(of, age))
                .handle((answer, failure) -> {
                    if (answer instanceof VoterAnswer.Age(var remembered)) {
                        return remembered;
                    }
                    if (failure != null
                            && (VoterGuard.knowsNoJournal(failure)
                                    || VoterDesk.isUnknown(failure))) {
                        return 0L;
                    }
                    throw new CompletionException(
                            failure != null
                                    ? failure
                                    : new IllegalStateException(
                                            "Unexpected response to a rollback check: " + answer));
                });
    }

    /** Puts a request to a voter, once; the answer may be that somebody else is the leader. */
    CompletableFuture<VoterAnswer> put(RaftPeerId voter, byte[] bytes) {
        var content = ByteString.copyFrom(bytes);
        if (local.isPresent() && voter.equals(self)) {
            return local.get().machine().handle(content);
        }
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(client.getId())
                        .setServerId(voter)
                        .setGroupId(RatisConfig.GROUP)
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(content))
                        .setType(RaftClientRequest.staleReadRequestType(RaftLog.INVALID_LOG_INDEX))
                        .build();
        var reply = client.getClientRpc().sendRequestAsyncUnordered(request);
        var _ =
                reply.whenComplete((_, failure) -> {
                    // A voter that has no journal yet says so on a connection that works.
                    if (failure != null && !VoterGuard.knowsNoJournal(failure)) {
                        soon(() -> reconnect(voter, failure));
                    }
                });
        return reply.thenApply(RaftCaller::answer);
    }

    private static VoterAnswer answer(RaftClientReply reply) {
        if (!reply.isSuccess()) {
            throw new CompletionException(reply.getException());
        }
        return VoterAnswer.of(reply.getMessage().getContent().toByteArray());
    }

    /**
     * Gives up a connection that is dead, or was silent for the time of an attempt, so that the
     * next try opens a new one. Ratis has the new one ready at once, but returns only when the old
     * one is closed, which takes seconds when the other side is silent; and all that was under way
     * on the old one fails, too.
     */
    private void reconnect(RaftPeerId voter, Throwable why) {
        long now = System.nanoTime();
        var before = reconnected.get(voter);
        boolean isDue = before == null || now - before > BETWEEN_CONNECTIONS.toNanos();
        boolean isMine =
                before == null
                        ? reconnected.putIfAbsent(voter, now) == null
                        : isDue && reconnected.replace(voter, before, now);
        if (isDue && isMine) {
            client.getClientRpc().handleException(voter, why, true);
        }
    }

    void quorumAnswered() {
        quorumSeen = System.nanoTime();
    }

    List<RaftPeerId> voters() {
        return voters;
    }

    List<RaftPeerId> otherVoters() {
        return voters.stream().filter(voter -> !voter.equals(self)).toList();
    }

    /** The ids of all whose votes count, as far as this node knows. */
    Set<String> counted() {
        return electorate.all();
    }

    /** How long ago a majority last answered a request of this node. */
    Duration sinceQuorum() {
        return Duration.ofNanos(System.nanoTime() - quorumSeen);
    }

    Duration attemptTimeout() {
        return settings.attemptTimeout();
    }

    /** Runs a task after a while, but never once this is closed. */
    Future<?> later(Duration delay, Runnable task) {
        try {
            return timer.schedule(() -> soon(task), delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    void soon(Runnable task) {
        threads.execute(task);
    }

    @Override
    public void close() throws IOException {
        var why = new IOException("The cluster log is shutting down");
        waiting.forEach(call -> call.fail(why));
        reads.forEach(read -> read.fail(why));
        timer.shutdownNow();
        client.close();
    }
}
