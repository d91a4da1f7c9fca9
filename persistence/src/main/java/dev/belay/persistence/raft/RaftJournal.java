package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.DurationHistogram;
import dev.belay.cluster.LeaseAuthority;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's part of the replicated journal: a voter's log and store, and the way to the leader.
 * It needs no actor system: leases and the question who founds the cluster come before there is
 * one. The node's main starts it first and closes it last.
 *
 * <p>All operations are asynchronous, end within the request time-out, and fail with a {@link
 * JournalException}. Futures are completed on virtual threads.
 */
public final class RaftJournal implements LeaseAuthority, ClusterFormation, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RaftJournal.class);
    private static final Duration MONITOR_INTERVAL = Duration.ofMillis(500);
    private static final Duration RECENT_CONTACT_WINDOW = Duration.ofSeconds(2);

    private static final int MAX_PROBE_ATTEMPTS = 3;
    private static final Duration PROBE_RETRY_DELAY = Duration.ofMillis(200);

    /**
     * How long Ratis may take to say why it closes: it does so when it has closed, after a second
     * and more.
     */
    private static final Duration FAILURE_REPORT_GRACE = Duration.ofSeconds(5);

    /** How often it is seen whether a new voter still answers while it gets the journal. */
    private static final Duration NEW_VOTER_CHECK_INTERVAL = Duration.ofSeconds(10);

    /** How this node sees the quorum: {@code sinceQuorum} is the age of the last answer. */
    public record Health(Optional<String> leader, boolean isLeader, Duration sinceQuorum) {}

    private final JournalSettings settings;
    private final Optional<VoterPeer> voter;
    private final JournalClient client;
    private final AppendNotifier appendNotifier = new AppendNotifier();
    private final DurationHistogram appendLatency = new DurationHistogram();
    private final Consumer<String> onFatal;
    private final java.util.concurrent.atomic.AtomicBoolean terminated =
            new java.util.concurrent.atomic.AtomicBoolean();

    /** The newest step to other voters; guarded by this. */
    private CompletableFuture<Void> voterChange = CompletableFuture.completedFuture(null);

    /** What a node without a copy of its own was last told. */
    private volatile JournalReply.Status lastStatus = new JournalReply.Status(0, 0, ClusterVersion.FIRST);

    private RaftJournal(
            JournalSettings settings,
            Consumer<String> onFatal,
            Consumer<String> onDataLoss,
            Runnable onRollback)
            throws IOException {
        this.settings = settings;
        this.onFatal = onFatal;
        // The peer's first news can come before there is a caller to hear them.
        var clientFuture = new CompletableFuture<JournalClient>();
        voter =
                settings.isVoter()
                        ? Optional.of(VoterPeer.start(settings, stateMachineListener(clientFuture)))
                        : Optional.empty();
        client = new JournalClient(settings, voter);
        clientFuture.complete(client);
        voter.ifPresent(peer ->
                new VoterBootstrap(
                                settings,
                                client,
                                peer,
                                reason -> terminate(reason, onDataLoss),
                                this::reportFatal,
                                onRollback)
                        .start());
        client.schedule(MONITOR_INTERVAL, this::monitor);
    }

    /**
     * Starts a voter's peer if this node is one, and the client. Returns at once; a quorum may come
     * later.
     *
     * @param onFatal called at most once, when this peer can not go on: the node must end its
     *     process, and starts clean the next time
     * @throws IOException the port is in use or the folder can not be used
     */
    public static RaftJournal start(JournalSettings settings, Consumer<String> onFatal)
            throws IOException {
        return start(settings, onFatal, onFatal, () -> {});
    }

    /**
     * The same, for those who tell apart why the process must end.
     *
     * @param onDataLoss called instead of {@code onFatal} when this node's folder is empty but its
     *     voter took part in the journal before, or when its log can not be read: it does not start
     *     again before an operator did something, and the text says what
     * @param onRollback called when this node's folder turns out to be an older copy of itself:
     *     whatever else lies on this machine may be older, too. Called again if it throws. This
     *     node joins no cluster before that is clear, see {@link #recordBoot}
     */
    public static RaftJournal start(
            JournalSettings settings,
            Consumer<String> onFatal,
            Consumer<String> onDataLoss,
            Runnable onRollback)
            throws IOException {
        try {
            return new RaftJournal(settings, onFatal, onDataLoss, onRollback);
        } catch (UnreadableLogException e) {
            onDataLoss.accept(String.valueOf(e.getMessage()));
            throw e;
        }
    }

    private JournalStateMachine.Listener stateMachineListener(CompletableFuture<JournalClient> clientFuture) {
        return new JournalStateMachine.Listener() {
            @Override
            public void onAppend() {
                appendNotifier.notifyListeners();
            }

            @Override
            public void onLeader(RaftPeerId leader) {
                var _ = clientFuture.thenAccept(readyClient -> readyClient.setLeader(leader));
            }

            @Override
            public void onRemovedFromVoters() {
                if (settings.hasDynamicVoters()) {
                    return; // Whoever follows the list of nodes ends this process in good order.
                }
                reportFatal(
                        "This node was removed from the voters because an operator readmitted it. It will ask to rejoin on its next start");
            }

            @Override
            public void onFatal(String reason, Throwable cause) {
                LOG.error(reason, cause);
                reportFatal(new JournalDiskSpace(settings.directory()).diskFullMessage(cause).orElse(reason + ": " + cause));
            }
        };
    }

    private void reportFatal(String reason) {
        terminate(reason, onFatal);
    }

    private void terminate(String reason, Consumer<String> handler) {
        if (terminated.compareAndSet(false, true)) {
            handler.accept(reason);
        }
    }

    private void monitor() {
        if (terminated.get()) {
            return;
        }
        if (voter.isPresent()) {
            if (voter.get().isAlive()) {
                try {
                    voter.get().poll();
                } finally {
                    if (activeVoter().isPresent()) {
                        client.schedule(MONITOR_INTERVAL, this::monitor);
                    } else {
                        pollStatus();
                    }
                }
            } else {
                client.schedule(FAILURE_REPORT_GRACE, () -> reportFatal("This node's Raft peer stopped unexpectedly"));
            }
            return;
        }
        pollStatus();
    }

    /**
     * This node's voter, if its copy of the journal counts as this node's. One that is to join the
     * others may have to wait for them, with nothing.
     */
    private Optional<VoterPeer> activeVoter() {
        return voter.filter(
                peer -> !settings.hasDynamicVoters() || (peer.hasJoinedGroup() && !peer.isResyncing()));
    }

    private void pollStatus() {
        var _ =
                read(new Query.Status())
                        .whenComplete((reply, _) -> {
                            if (reply instanceof JournalReply.Status status) {
                                updateStatus(status);
                            }
                            client.schedule(MONITOR_INTERVAL, this::monitor);
                        });
    }

    private void updateStatus(JournalReply.Status status) {
        boolean hasNewEvents = status.newestOffset() > lastStatus.newestOffset();
        lastStatus =
                new JournalReply.Status(
                        status.newestOffset(),
                        status.generation(),
                        Math.max(status.version(), lastStatus.version()));
        if (hasNewEvents) {
            appendNotifier.notifyListeners();
        }
    }

    // Leases and formation

    @Override
    public CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation) {
        return read(new Query.RenewLease(server.value(), incarnation.value()))
                .thenApply(reply -> expectReply(JournalReply.Lease.class, reply).verdict());
    }

    @Override
    public CompletionStage<Void> recordBoot(ServerName node, UUID runId) {
        if (voter.map(VoterPeer::isLogUnverified).orElse(false)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "this node is still verifying with the other voters that its data was not rolled back"));
        }
        return submitExpectingDone(new Command.RecordBoot(node.value(), runId));
    }

    @Override
    public CompletionStage<ClusterFormation.FoundingResult> requestFounding(ServerName node, UUID runId, boolean requireAllVoters) {
        return submit(new Command.FoundCluster(node.value(), runId, requireAllVoters))
                .thenApply(reply ->
                        switch (reply) {
                            case JournalReply.FoundingGranted(var generation) ->
                                    new ClusterFormation.FoundingResult.Granted(generation);
                            case JournalReply.FoundingRefused(var reason) ->
                                    new ClusterFormation.FoundingResult.Refused(reason);
                            default -> throw rejection(reply);
                        });
    }

    @Override
    public CompletionStage<Void> recordJoin(ServerName node, UUID runId) {
        return submitExpectingDone(new Command.RecordJoin(node.value(), runId));
    }

    @Override
    public long newestGeneration() {
        return activeVoter().map(peer -> peer.stateMachine().generation()).orElseGet(() -> lastStatus.generation());
    }

    // The cluster's version

    /** The newest one that this node knows; it never falls. */
    public int version() {
        // A voter that is to join the others has a copy that is empty yet.
        return Math.max(lastStatus.version(), activeVoter().map(peer -> peer.stateMachine().version()).orElse(0));
    }

    /**
     * Gives the cluster its next version, when all nodes understand it. Repeating is safe. Fails
     * with {@link JournalException.Refused} if it is not the next one.
     */
    public CompletionStage<Void> upgradeVersion(int version) {
        return submitExpectingDone(new Command.UpgradeVersion(version));
    }

    // Voters

    /**
     * Lets a voter that lost its data begin anew: the others no longer count it, until it is back
     * and has what they have. Needs a majority without it. Fails with {@link
     * JournalException.Refused} if it still has its data, or is no voter. Repeating is safe.
     */
    public CompletionStage<Void> readmit(String name) {
        if (settings.hasDynamicVoters()) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "in this cluster, a node that lost its data must rejoin. Run belay server add, and then on that node: belay join --instead-of "
                                    + name));
        }
        var voterId = RaftPeerId.valueOf(name);
        if (!client.voters().contains(voterId)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(name + " is not a voting node"));
        }
        return hasData(voterId, MAX_PROBE_ATTEMPTS)
                .thenCompose(hasData ->
                        hasData
                                ? CompletableFuture.failedFuture(
                                        new JournalException.Refused(
                                                name
                                                        + " still has its copy of the cluster log and does not need to be readmitted"))
                                : client.sendToLeader(VoterRequestHandler.removeVoter(name)))
                .thenCompose(_ -> submitExpectingDone(new Command.ReadmitVoter(name)));
    }

    /**
     * Whether a voter still has its data. One look without an answer says little, as a connection
     * may just be made anew.
     */
    private CompletableFuture<Boolean> hasData(RaftPeerId voterId, int attemptsLeft) {
        return client.queryLocalCopy(voterId, QueryCodec.encode(new Query.VoterRegistration(voterId.toString())))
                .handle((_, failure) -> Optional.ofNullable(failure))
                .thenCompose(failure -> {
                    if (failure.isEmpty()
                            || attemptsLeft == 1
                            || EmptyVoterCheck.isNoJournalError(failure.get())) {
                        return CompletableFuture.completedFuture(failure.isEmpty());
                    }
                    var retry = new CompletableFuture<Boolean>();
                    client.schedule(
                            PROBE_RETRY_DELAY,
                            () -> hasData(voterId, attemptsLeft - 1).thenAccept(retry::complete));
                    return retry;
                });
    }

    /**
     * Takes the next step to other voters, if this node leads and there is one to take. To be
     * called again and again: whatever interrupts it, the next leader's call goes on from there.
     *
     * @param desiredVoters the addresses of those that shall vote, by their Raft ids
     * @return completes when the step is taken, or there is none now. While it does not, no other
     *     is taken
     */
    public synchronized CompletionStage<Void> changeVoters(Map<String, String> desiredVoters) {
        if (voterChange.isDone()) {
            voterChange = nextChange(desiredVoters);
        }
        return voterChange;
    }

    private CompletableFuture<Void> nextChange(Map<String, String> desiredVoters) {
        if (!isLeader()) {
            return CompletableFuture.completedFuture(null);
        }
        try {
            var configuration = voter.orElseThrow().configuration();
            if (configuration.current().keySet().equals(desiredVoters.keySet())) {
                return CompletableFuture.completedFuture(null);
            }
            client.addPeerAddresses(desiredVoters);
            var idsToProbe = new TreeSet<>(desiredVoters.keySet());
            idsToProbe.addAll(configuration.current().keySet());
            return findResponsiveVoters(idsToProbe)
                    .thenCompose(responsiveIds ->
                            VoterChangePlanner.nextVoters(configuration, desiredVoters, responsiveIds::contains)
                                    .map(nextVoters -> applyVoterChange(configuration, nextVoters))
                                    .orElseGet(() -> CompletableFuture.completedFuture(null)));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Whether these vote, and no change is under way, as far as this node knows. */
    public boolean hasVoters(Set<String> ids) {
        try {
            var configuration = voter.orElseThrow().configuration();
            return configuration.previous().isEmpty() && configuration.current().keySet().equals(ids);
        } catch (IOException _) {
            return false;
        }
    }

    /** Whether this node has a vote that waits to be counted. */
    public boolean isAwaitingPromotion() {
        return settings.hasDynamicVoters() && voter.isPresent() && activeVoter().isEmpty();
    }

    /**
     * Whether this node voted, and Raft does without it now, by the word of a majority. One that is
     * not counted yet has lost nothing.
     */
    public CompletionStage<Boolean> wasRemovedAsVoter() {
        if (!settings.hasDynamicVoters()
                || voter.filter(peer -> peer.hasJoinedGroup() && !peer.isResyncing()).isEmpty()) {
            return CompletableFuture.completedFuture(false);
        }
        return client.resolveVoters(QueryCodec.encode(new Query.Status()))
                .thenApply(configuration -> !configuration.allVoterIds().contains(settings.node()));
    }

    /**
     * The names of the nodes whose votes count, also of those about to lose them, by the word of a
     * majority.
     */
    public CompletionStage<Set<String>> votingNodes() {
        return client.resolveVoters(QueryCodec.encode(new Query.Status()))
                .thenApply(configuration ->
                        configuration.allVoterIds().stream()
                                .map(VoterIds::nodeName)
                                .collect(Collectors.toUnmodifiableSet()));
    }

    /** Whether nobody else votes, as far as this node knows. */
    public boolean isOnlyVoter(String node) {
        return client.voterIds().stream().map(VoterIds::nodeName).allMatch(node::equals);
    }

    /** Those voters that run and have a folder for this journal. */
    private CompletableFuture<Set<String>> findResponsiveVoters(Set<String> ids) {
        Set<String> responsiveIds = ConcurrentHashMap.newKeySet();
        return CompletableFuture.allOf(
                        ids.stream()
                                .map(id ->
                                        client.ping(RaftPeerId.valueOf(id))
                                                .orTimeout(
                                                        settings.attemptTimeout().toMillis(),
                                                        TimeUnit.MILLISECONDS)
                                                .handle((_, failure) ->
                                                        (failure == null || isNotReadyError(failure))
                                                                && responsiveIds.add(id)))
                                .toArray(CompletableFuture[]::new))
                .thenApply(_ -> responsiveIds);
    }

    /** Whether a voter has a folder for the journal, and waits for the leader to count it. */
    private static boolean isNotReadyError(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .anyMatch(ServerNotReadyException.class::isInstance);
    }

    private CompletableFuture<Void> applyVoterChange(VoterConfiguration configuration, Map<String, String> nextVoters) {
        LOG.info("Voters are changing from {} to {}", configuration.allVoterIds(), nextVoters.keySet());
        var change = voter.orElseThrow().stateMachine().changeVoters(configuration, nextVoters);
        var addedVoters = new TreeSet<>(nextVoters.keySet());
        addedVoters.removeAll(configuration.current().keySet());
        monitorVoterChange(change, addedVoters);
        return change.handle((reply, failure) -> {
            if (reply instanceof VoterResponse.Applied) {
                LOG.info("Voters are now {}", nextVoters.keySet());
            } else {
                LOG.info(
                        "Voter change is not complete yet: {}", failure != null ? failure : reply);
            }
            return null;
        });
    }

    /**
     * Ratis (3.3.0) may wait without end for a new voter that died meanwhile, and refuses every
     * other change until then, a hand-over too. Then this process has to start anew.
     */
    private void monitorVoterChange(CompletableFuture<VoterResponse> change, Set<String> addedVoters) {
        client.schedule(
                NEW_VOTER_CHECK_INTERVAL,
                () -> {
                    if (change.isDone() || !isLeader()) {
                        return;
                    }
                    var _ =
                            findResponsiveVoters(addedVoters)
                                    .thenAccept(responsiveIds -> {
                                        if (responsiveIds.containsAll(addedVoters)) {
                                            monitorVoterChange(change, addedVoters);
                                        } else if (!change.isDone()) {
                                            reportFatal(
                                                    "%s stopped responding while being promoted to voter. This node is shutting down so that another leader can take over"
                                                            .formatted(String.join(", ", addedVoters)));
                                        }
                                    });
                });
    }

    /** The voters of whom a majority is needed, as far as this node's own voter knows. */
    List<String> voterIds() throws IOException {
        return voter.orElseThrow().voterIds();
    }

    /** How a voter stands, by this node's own copy, which it must have. */
    VoterTable.Registration registration(String name) {
        var reply = voter.orElseThrow().stateMachine().queryLocally(new Query.VoterRegistration(name));
        return expectReply(JournalReply.VoterRegistration.class, reply).registration();
    }

    /**
     * What keeps this node's voter from taking part, or soon will, and an operator can mend; empty:
     * nothing known.
     */
    public Optional<String> voterProblem() {
        return voter.flatMap(VoterPeer::problem);
    }

    /** Whether this entity has ever stored anything, by the word of a majority. */
    public CompletionStage<Boolean> hasEvents(String persistenceId) {
        return highestSequenceNr(persistenceId).thenApply(sequenceNr -> sequenceNr > 0);
    }

    // State of this node

    public Health health() {
        var leader =
                Optional.ofNullable(client.leader()).map(RaftPeerId::toString).map(VoterIds::nodeName);
        return new Health(leader, isLeader(), client.sinceQuorum());
    }

    /** Whether a majority answered a request of this node within the last {@code age}. */
    public boolean hasQuorumContactWithin(Duration age) {
        return client.sinceQuorum().compareTo(age) <= 0;
    }

    /** Whether this node's peer leads the voters, as far as it knows. */
    public boolean isLeader() {
        return voter.map(VoterPeer::isLeader).orElse(false);
    }

    /**
     * Voters that could lead at once: heard of a moment ago, and with what this node has. None when
     * it does not lead.
     */
    public Set<String> leaderCandidates() {
        return voter.map(VoterPeer::leaderCandidates).orElse(Set.of()).stream()
                .map(VoterIds::nodeName)
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Lets another voter lead instead of this node. All writes that come meanwhile wait: for a
     * moment, or when that voter does not take over, until this fails and a leader is elected anew.
     */
    public CompletionStage<Void> transferLeadership(String to) {
        return transferLeadership(to, settings.electionTimeoutMax());
    }

    CompletionStage<Void> transferLeadership(String to, Duration timeout) {
        var peer = voter.orElseThrow();
        var id = VoterIds.findForNode(to, peer.leaderCandidates()).orElse(to);
        return peer.transferLeadership(RaftPeerId.valueOf(id), timeout);
    }

    /** The leader's name, as far as this node knows. */
    public Optional<String> leader() {
        return health().leader();
    }

    /**
     * Whether this node's voter knows a leader now. It forgets one that is gone within the time of
     * an election. A node without a vote tells whether it ever knew one.
     */
    public boolean hasLeader() {
        return activeVoter().isPresent() ? activeVoter().get().leader() != null : client.leader() != null;
    }

    /**
     * Whether there is a quorum, for all that this node knows: its voter knows a leader, or, where
     * it has no vote, something that it asked was answered a moment ago. A server renews its lease
     * twice a second.
     */
    public boolean hasQuorumContact() {
        return activeVoter().isPresent() ? hasLeader() : hasQuorumContactWithin(RECENT_CONTACT_WINDOW);
    }

    /** Whether this node's copy follows the others', for all that it knows. */
    public boolean isCurrent() {
        return hasQuorumContact() && voter.filter(VoterPeer::isDiskStalled).isEmpty();
    }

    /** How long it took until a majority had stored what this node's entities decided. */
    public DurationHistogram.Snapshot appendLatency() {
        return appendLatency.snapshot();
    }

    // What the Pekko plugins use

    CompletionStage<JournalReply> append(Command.Append append) {
        var startNanos = TimeMark.now();
        return submit(append)
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        appendLatency.add(startNanos.elapsed());
                    }
                });
    }

    CompletionStage<Void> deleteTo(String persistenceId, long sequenceNr) {
        return submitExpectingDone(new Command.DeleteTo(persistenceId, sequenceNr));
    }

    CompletionStage<Void> saveSnapshot(Command.SaveSnapshot save) {
        return submitExpectingDone(save);
    }

    CompletionStage<Void> deleteSnapshots(String persistenceId, SnapshotRange range) {
        return submitExpectingDone(new Command.DeleteSnapshots(persistenceId, range));
    }

    CompletionStage<JournalReply> loadSnapshot(String persistenceId, SnapshotRange range) {
        return read(new Query.LoadSnapshot(persistenceId, range));
    }

    CompletionStage<List<StoredEvent>> events(Query.Events query) {
        return read(query).thenApply(reply -> expectReply(JournalReply.Events.class, reply).events());
    }

    /** The number of the newest event that an entity has stored, by the word of a majority. */
    public CompletionStage<Long> highestSequenceNr(String persistenceId) {
        return read(new Query.HighestSequenceNr(persistenceId))
                .thenApply(reply -> expectReply(JournalReply.HighestSequenceNr.class, reply).sequenceNr());
    }

    /** The offset of the newest event, by the word of a majority. */
    public CompletionStage<Long> readNewestOffset() {
        return read(new Query.Status())
                .thenApply(reply -> expectReply(JournalReply.Status.class, reply).newestOffset());
    }

    /** Entries of the global order, from this node's own copy if it has one. */
    CompletionStage<List<HistoryEntry>> history(Query.History query) {
        CompletableFuture<JournalReply> reply =
                activeVoter().map(peer ->
                                CompletableFuture.supplyAsync(
                                        () -> peer.stateMachine().queryLocally(query), client::execute))
                        .orElseGet(() -> read(query));
        return reply.thenApply(result -> expectReply(JournalReply.History.class, result).entries());
    }

    long newestOffset() {
        return activeVoter().map(peer -> peer.stateMachine().newestOffset())
                .orElseGet(() -> lastStatus.newestOffset());
    }

    Runnable addAppendListener(Runnable listener) {
        return appendNotifier.addListener(listener);
    }

    private CompletableFuture<JournalReply> submit(Command command) {
        return submit(UUID.randomUUID(), command);
    }

    /** All tries of one request share its id: it is applied once. */
    CompletableFuture<JournalReply> submit(UUID requestId, Command command) {
        return client.write(CommandCodec.encode(new CommandCodec.Request(requestId, command)))
                .thenApply(ReplyCodec::decode);
    }

    private CompletableFuture<Void> submitExpectingDone(Command command) {
        return submit(command)
                .thenApply(reply -> {
                    expectReply(JournalReply.Done.class, reply);
                    return null;
                });
    }

    private CompletableFuture<JournalReply> read(Query query) {
        return client.read(QueryCodec.encode(query)).thenApply(ReplyCodec::decode);
    }

    private static <A extends JournalReply> A expectReply(Class<A> expected, JournalReply reply) {
        if (expected.isInstance(reply)) {
            return expected.cast(reply);
        }
        throw rejection(reply);
    }

    static JournalException rejection(JournalReply reply) {
        return new JournalException.Refused("The cluster log rejected the request: " + reply);
    }

    /** Stops this node's part. Requests under way fail; what was acknowledged is kept. */
    @Override
    public void close() {
        terminated.set(true);
        appendNotifier.close();
        try {
            client.close();
        } catch (IOException e) {
            LOG.warn("Cannot close the cluster log client", e);
        }
        voter.ifPresent(peer -> {
            try {
                peer.close();
            } catch (IOException e) {
                LOG.warn("Cannot close the Raft peer", e);
            }
        });
    }
}
