package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.PeerHints;
import dev.belay.cluster.lease.DurationHistogram;
import dev.belay.cluster.lease.LeaseAuthority;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.codec.SnapshotRange;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.history.JournalAccess;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.VoterIds;
import dev.belay.persistence.raft.store.VoterTable;
import dev.belay.persistence.raft.voter.ElectionDamping;
import dev.belay.persistence.raft.voter.EmptyVoterCheck;
import dev.belay.persistence.raft.voter.JournalClient;
import dev.belay.persistence.raft.voter.JournalDiskSpace;
import dev.belay.persistence.raft.voter.JournalException;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.JournalStateMachine;
import dev.belay.persistence.raft.voter.UnreadableLogException;
import dev.belay.persistence.raft.voter.VoterBootstrap;
import dev.belay.persistence.raft.voter.VoterChangePlanner;
import dev.belay.persistence.raft.voter.VoterConfiguration;
import dev.belay.persistence.raft.voter.VoterPeer;
import dev.belay.persistence.raft.voter.VoterRequestHandler;
import dev.belay.persistence.raft.voter.VoterResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.ServerNotReadyException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives this node access to the journal, which is the cluster's Raft-replicated event store
 * ("cluster log" in user-facing text). Every node has a client that sends requests to the leader. A
 * voting node also runs a local voter (a Raft peer). The voters are either fixed by the
 * configuration, or dynamic: they change as nodes join and leave.
 *
 * <p>The node starts the journal first and closes it last. Leases and the founding of the Pekko
 * cluster need the journal before an actor system exists, so it must work without one.
 *
 * <p>Quorum reads and writes are asynchronous. They complete within the request timeout, on virtual
 * threads, and fail with a {@link JournalException}. Operations on the set of voters may take
 * longer or fail with other exceptions.
 */
public final class RaftJournal implements LeaseAuthority, ClusterFormation, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RaftJournal.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
    private static final Duration RECENT_CONTACT_WINDOW = Duration.ofSeconds(2);

    private static final int MAX_PROBE_ATTEMPTS = 3;
    private static final Duration PROBE_RETRY_DELAY = Duration.ofMillis(200);

    /**
     * How long to wait for Ratis to report why it stopped. It reports only after closing, which
     * takes over a second.
     */
    private static final Duration FAILURE_REPORT_GRACE = Duration.ofSeconds(5);

    private static final Duration NEW_VOTER_CHECK_INTERVAL = Duration.ofSeconds(10);

    /**
     * This node's view of the quorum.
     *
     * @param sinceQuorumContact the time since a majority last replied
     */
    public record Health(Optional<String> leader, boolean isLeader, Duration sinceQuorumContact) {}

    private final JournalSettings settings;
    private final Optional<VoterPeer> localVoter;
    private final JournalClient client;
    private final ElectionDamping damping;
    private final AppendNotifier appendNotifier = new AppendNotifier();
    private final DurationHistogram appendLatency = new DurationHistogram();
    private final Consumer<String> onFatal;
    private final java.util.concurrent.atomic.AtomicBoolean terminated =
            new java.util.concurrent.atomic.AtomicBoolean();

    /** The latest voter change. Guarded by {@code this}. */
    private CompletableFuture<Void> voterChange = CompletableFuture.completedFuture(null);

    /**
     * The last status read from the quorum, used while this node has no local copy of the journal.
     */
    private volatile JournalReply.Status lastStatus =
            new JournalReply.Status(0, 0, ClusterVersion.FIRST);

    /** The newest version in a reply from the quorum, which the local copy may not have yet. */
    private final AtomicInteger confirmedVersion = new AtomicInteger(ClusterVersion.FIRST);

    private volatile PeerHints hints = PeerHints.NONE;
    private final AtomicLong progress = new AtomicLong();

    private RaftJournal(
            JournalSettings settings,
            Consumer<String> onFatal,
            Consumer<String> onDataLoss,
            Runnable onRollback)
            throws IOException {
        this.settings = settings;
        this.onFatal = onFatal;
        damping = new ElectionDamping(settings.electionTimeoutMax(), () -> hints);
        var voterSettings =
                settings.withBeforePreVote(() -> {
                    // In this order, a switch between links happens during the first wait.
                    damping.awaitSlowLeader();
                    settings.beforePreVote().run();
                });
        // The local voter's first notifications can arrive before the client exists.
        var clientFuture = new CompletableFuture<JournalClient>();
        localVoter =
                settings.isVoter()
                        ? Optional.of(
                                VoterPeer.start(voterSettings, stateMachineListener(clientFuture)))
                        : Optional.empty();
        client = new JournalClient(settings, localVoter);
        clientFuture.complete(client);
        localVoter.ifPresent(voter ->
                new VoterBootstrap(
                                settings,
                                client,
                                voter,
                                reason -> reportTerminationOnce(reason, onDataLoss),
                                this::reportFatal,
                                onRollback)
                        .start());
        client.schedule(POLL_INTERVAL, this::pollVoterOrQuorum);
        appendNotifier.addListener(this::updateProgress);
    }

    /**
     * Starts the client and, on a voting node, the local voter. This method does not wait for a
     * quorum.
     *
     * @param onFatal called at most once, when the voter cannot continue; the node process must
     *     then exit, and recovers on its next start
     * @throws IOException if the port is in use or the directory is unusable
     */
    public static RaftJournal start(JournalSettings settings, Consumer<String> onFatal)
            throws IOException {
        return start(settings, onFatal, onFatal, () -> {});
    }

    /**
     * Starts the journal with separate handlers for data loss and rollback.
     *
     * @param onDataLoss called instead of {@code onFatal} if the log is unreadable, or if the
     *     directory is empty although this voter has participated before. The node cannot start
     *     again until an operator follows the instructions in the message.
     * @param onRollback called if the directory was restored to an older state, which suggests that
     *     other data on this machine is outdated too. The call is retried if it throws. The node
     *     does not join a cluster until the rollback check is complete (see {@link #recordBoot}).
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

    private JournalStateMachine.Listener stateMachineListener(
            CompletableFuture<JournalClient> clientFuture) {
        return new JournalStateMachine.Listener() {
            @Override
            public void onAppend() {
                appendNotifier.notifyListeners();
            }

            @Override
            public void onLeader(RaftPeerId leader) {
                damping.onLeader(leader);
                var _ = clientFuture.thenAccept(readyClient -> readyClient.setLeader(leader));
            }

            @Override
            public void onRemovedFromVoters() {
                if (settings.hasDynamicVoters()) {
                    return; // The code that tracks cluster membership shuts this process down
                    // gracefully.
                }
                reportFatal(
                        "This node was removed from the voters because an operator readmitted it. It will ask to rejoin on its next start");
            }

            @Override
            public void onFatal(String reason, Throwable cause) {
                LOG.error(reason, cause);
                reportFatal(
                        new JournalDiskSpace(settings.directory())
                                .diskFullMessage(cause)
                                .orElse(reason + ": " + cause));
            }
        };
    }

    private void reportFatal(String reason) {
        reportTerminationOnce(reason, onFatal);
    }

    private void reportTerminationOnce(String reason, Consumer<String> handler) {
        if (terminated.compareAndSet(false, true)) {
            handler.accept(reason);
        }
    }

    private void pollVoterOrQuorum() {
        if (terminated.get()) {
            return;
        }
        if (localVoter.isPresent()) {
            if (localVoter.get().isAlive()) {
                try {
                    localVoter.get().adjustElectionTimeout(damping);
                    localVoter.get().poll();
                    updateProgress();
                } finally {
                    if (activeLocalVoter().isPresent()) {
                        client.schedule(POLL_INTERVAL, this::pollVoterOrQuorum);
                    } else {
                        pollQuorumStatus();
                    }
                }
            } else {
                client.schedule(
                        FAILURE_REPORT_GRACE,
                        () ->
                                reportFatal(
                                        "This node's Raft peer stopped unexpectedly"
                                                + new JournalDiskSpace(settings.directory())
                                                        .lowSpaceProblem()
                                                        .map(": "::concat)
                                                        .orElse("")));
            }
            return;
        }
        pollQuorumStatus();
    }

    /**
     * Returns the local voter if its copy of the journal can serve reads. A voter that is waiting
     * to join may still have an empty copy.
     */
    private Optional<VoterPeer> activeLocalVoter() {
        return localVoter.filter(voter ->
                !settings.hasDynamicVoters() || (voter.hasLocalGroup() && !voter.isResyncing()));
    }

    /** Returns a number that grows with each event, generation and version. Never blocks. */
    public long progress() {
        return progress.get();
    }

    private void updateProgress() {
        progress.accumulateAndGet(
                newestOffset() + newestGeneration() + clusterVersion(), Math::max);
    }

    /** Lets the journal skip polls, and wait for slow voters instead of retrying. */
    public void setPeerHints(PeerHints newHints) {
        hints = newHints;
        client.setLivenessHint(node -> newHints.isAlive(new ServerName(node)));
    }

    private void pollQuorumStatus() {
        if (canSkipStatusPoll()) {
            client.schedule(POLL_INTERVAL, this::pollVoterOrQuorum);
            return;
        }
        var _ =
                read(new Query.Status())
                        .whenComplete((reply, _) -> {
                            if (reply instanceof JournalReply.Status status) {
                                updateStatus(status);
                            }
                            client.schedule(
                                    reply == null
                                            ? POLL_INTERVAL.plus(client.retryDelay())
                                            : POLL_INTERVAL,
                                    this::pollVoterOrQuorum);
                        });
    }

    private boolean canSkipStatusPoll() {
        return hints.logProgress().equals(OptionalLong.of(progress()))
                && hasQuorumContactWithin(RECENT_CONTACT_WINDOW.dividedBy(2));
    }

    private void updateStatus(JournalReply.Status status) {
        boolean hasNewEvents = status.newestOffset() > lastStatus.newestOffset();
        lastStatus =
                new JournalReply.Status(
                        status.newestOffset(),
                        status.generation(),
                        Math.max(status.version(), lastStatus.version()));
        updateProgress();
        if (hasNewEvents) {
            appendNotifier.notifyListeners();
        }
    }

    // Leases and Pekko cluster formation

    @Override
    public CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation) {
        return read(new Query.RenewLease(server.value(), incarnation.value()))
                .thenApply(reply -> expectReply(JournalReply.Lease.class, reply).verdict());
    }

    @Override
    public CompletionStage<Void> recordBoot(ServerName node, UUID runId) {
        if (localVoter.map(VoterPeer::isLogUnverified).orElse(false)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "this node is still verifying with the other voters that its data was not rolled back"));
        }
        return submitExpectingDone(new Command.RecordBoot(node.value(), runId));
    }

    @Override
    public CompletionStage<ClusterFormation.FoundingResult> requestFounding(
            ServerName node, UUID runId, boolean requireAllVoters) {
        return submit(new Command.FoundCluster(node.value(), runId, requireAllVoters))
                .thenApply(reply ->
                        switch (reply) {
                            case JournalReply.FoundingGranted(var generation) ->
                                    new ClusterFormation.FoundingResult.Granted(generation);
                            case JournalReply.FoundingRefused(var reason) ->
                                    new ClusterFormation.FoundingResult.Refused(reason);
                            default -> throw toException(reply);
                        });
    }

    @Override
    public CompletionStage<Void> recordJoin(ServerName node, UUID runId) {
        return submitExpectingDone(new Command.RecordJoin(node.value(), runId));
    }

    @Override
    public long newestGeneration() {
        return activeLocalVoter()
                .map(voter -> voter.stateMachine().generation())
                .orElseGet(() -> lastStatus.generation());
    }

    // Cluster version

    /** Returns the latest cluster version that this node has seen, which never decreases. */
    public int clusterVersion() {
        // A joining voter's local copy is still empty, so also consider the status read from the
        // quorum.
        return Math.max(
                Math.max(lastStatus.version(), confirmedVersion.get()),
                activeLocalVoter().map(voter -> voter.stateMachine().clusterVersion()).orElse(0));
    }

    /**
     * Upgrades the cluster to the next version, which all nodes must support. This method is
     * idempotent, and fails with {@link JournalException.Refused} if a version would be skipped.
     */
    public CompletionStage<Void> upgradeVersion(int version) {
        return submitExpectingDone(new Command.UpgradeVersion(version))
                .thenRun(() -> confirmedVersion.accumulateAndGet(version, Math::max));
    }

    // Voters

    /**
     * Allows a voter to start over after losing its data. The voter is removed from the Raft
     * configuration until it has returned and caught up. This method is idempotent, and needs the
     * other voters to form a majority. It fails with {@link JournalException.Refused} if the named
     * node still has its data or is not a voter.
     */
    public CompletionStage<Void> readmit(String name) {
        if (settings.hasDynamicVoters()) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "in this cluster, a node that lost its data must rejoin. Run belay server add, and then on that node: belay join --instead-of "
                                    + name));
        }
        var voterId = RaftPeerId.valueOf(name);
        if (!client.votersToContact().contains(voterId)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(name + " is not a voting node"));
        }
        return probeForData(voterId, MAX_PROBE_ATTEMPTS)
                .thenCompose(hasData ->
                        hasData
                                ? CompletableFuture.failedFuture(
                                        new JournalException.Refused(
                                                name
                                                        + " still has its copy of the cluster log and does not need to be readmitted"))
                                : client.sendToLeader(VoterRequestHandler.encodeRemoveVoter(name)))
                .thenCompose(_ -> submitExpectingDone(new Command.ReadmitVoter(name)));
    }

    /**
     * Returns whether a voter still has its data. Failed probes are retried, because the connection
     * may just be reopening.
     */
    private CompletableFuture<Boolean> probeForData(RaftPeerId voterId, int attemptsLeft) {
        return client.queryLocalCopy(
                        voterId, QueryCodec.encode(new Query.VoterRegistration(voterId.toString())))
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
                            () ->
                                    probeForData(voterId, attemptsLeft - 1)
                                            .thenAccept(retry::complete));
                    return retry;
                });
    }

    /**
     * If this node is the leader, moves the Raft configuration one step toward the desired voters.
     * Call this repeatedly on every node, so that a new leader continues an interrupted change.
     *
     * @param desiredVoters the desired voters' addresses, by Raft ID
     * @return a stage that completes when the step ends or no step is possible; no other step
     *     starts before then
     */
    public synchronized CompletionStage<Void> changeVoters(Map<String, String> desiredVoters) {
        if (voterChange.isDone()) {
            voterChange = startNextVoterChange(desiredVoters);
        }
        return voterChange;
    }

    private CompletableFuture<Void> startNextVoterChange(Map<String, String> desiredVoters) {
        if (!isLeader()) {
            return CompletableFuture.completedFuture(null);
        }
        try {
            var configuration = localVoter.orElseThrow().configuration();
            if (configuration.current().keySet().equals(desiredVoters.keySet())) {
                return CompletableFuture.completedFuture(null);
            }
            client.addPeerAddresses(desiredVoters);
            var idsToProbe = new TreeSet<>(desiredVoters.keySet());
            idsToProbe.addAll(configuration.current().keySet());
            return findResponsiveVoters(idsToProbe)
                    .thenCompose(responsiveIds ->
                            VoterChangePlanner.nextVoters(
                                            configuration, desiredVoters, responsiveIds::contains)
                                    .map(nextVoters -> applyVoterChange(configuration, nextVoters))
                                    .orElseGet(() -> CompletableFuture.completedFuture(null)));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Returns whether the local Raft configuration has exactly these voters and no change in
     * progress.
     */
    public boolean hasExactVoters(Set<String> ids) {
        try {
            var configuration = localVoter.orElseThrow().configuration();
            return configuration.previous().isEmpty()
                    && configuration.current().keySet().equals(ids);
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Returns whether this node runs a voter that has not been added to the Raft configuration yet.
     */
    public boolean isAwaitingPromotion() {
        return settings.hasDynamicVoters()
                && localVoter.isPresent()
                && activeLocalVoter().isEmpty();
    }

    /**
     * Asks a majority whether this node has been removed from the voters. Returns false for a node
     * that has not been added yet.
     */
    public CompletionStage<Boolean> wasRemovedAsVoter() {
        if (!settings.hasDynamicVoters()
                || localVoter
                        .filter(voter -> voter.hasLocalGroup() && !voter.isResyncing())
                        .isEmpty()) {
            return CompletableFuture.completedFuture(false);
        }
        return client.readConfiguration(QueryCodec.encode(new Query.Status()))
                .thenApply(configuration -> !configuration.allVoterIds().contains(settings.node()));
    }

    /**
     * Asks a majority for the names of the voting nodes. The result includes nodes whose removal is
     * in progress.
     */
    public CompletionStage<Set<String>> votingNodes() {
        return client.readConfiguration(QueryCodec.encode(new Query.Status()))
                .thenApply(configuration ->
                        configuration.allVoterIds().stream()
                                .map(VoterIds::nodeName)
                                .collect(Collectors.toUnmodifiableSet()));
    }

    /** Returns whether the given node is the only voter, according to local state. */
    public boolean isOnlyVoter(String node) {
        return client.voterIds().stream().map(VoterIds::nodeName).allMatch(node::equals);
    }

    /** Returns the voters that are running and have a journal directory. */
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
                                                        (failure == null
                                                                        || isWaitingToBeAddedError(
                                                                                failure))
                                                                && responsiveIds.add(id)))
                                .toArray(CompletableFuture[]::new))
                .thenApply(_ -> responsiveIds);
    }

    /**
     * Returns whether the failure comes from a voter that has a journal directory and is waiting
     * for the leader to add it.
     */
    private static boolean isWaitingToBeAddedError(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .anyMatch(ServerNotReadyException.class::isInstance);
    }

    private CompletableFuture<Void> applyVoterChange(
            VoterConfiguration configuration, Map<String, String> nextVoters) {
        LOG.info(
                "Voters are changing from {} to {}",
                configuration.allVoterIds(),
                nextVoters.keySet());
        var change =
                localVoter.orElseThrow().stateMachine().changeVoters(configuration, nextVoters);
        var addedVoters = new TreeSet<>(nextVoters.keySet());
        addedVoters.removeAll(configuration.current().keySet());
        monitorVoterChange(change, addedVoters);
        return change.handle((reply, failure) -> {
            if (reply instanceof VoterResponse.Applied) {
                LOG.info("Voters are now {}", nextVoters.keySet());
            } else {
                LOG.info("Voter change is not complete yet: {}", failure != null ? failure : reply);
            }
            return null;
        });
    }

    /**
     * Reports a fatal error if a voter stops responding while it is being added. The error makes
     * this leader restart. Without the restart, Ratis (3.3.0) could wait for that voter forever,
     * and would meanwhile reject all other voter changes and leadership transfers.
     */
    private void monitorVoterChange(
            CompletableFuture<VoterResponse> change, Set<String> addedVoters) {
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
                                                            .formatted(
                                                                    String.join(
                                                                            ", ", addedVoters)));
                                        }
                                    });
                });
    }

    List<String> voterIds() throws IOException {
        return localVoter.orElseThrow().voterIds();
    }

    /**
     * Returns a voter's registration from the local copy of the journal. This node must be a voter.
     */
    VoterTable.Registration registration(String name) {
        var reply =
                localVoter
                        .orElseThrow()
                        .stateMachine()
                        .queryLocally(new Query.VoterRegistration(name));
        return expectReply(JournalReply.VoterRegistration.class, reply).registration();
    }

    /**
     * Returns a message for the operator if the local voter cannot participate, or will soon be
     * unable to.
     */
    public Optional<String> voterProblem() {
        return localVoter.flatMap(VoterPeer::problem);
    }

    /** Returns whether the entity has ever stored an event, as confirmed by a majority. */
    public CompletionStage<Boolean> hasEvents(String persistenceId) {
        return highestSequenceNr(persistenceId).thenApply(sequenceNr -> sequenceNr > 0);
    }

    // State of this node

    public Health health() {
        var leader =
                Optional.ofNullable(client.leader())
                        .map(RaftPeerId::toString)
                        .map(VoterIds::nodeName);
        return new Health(leader, isLeader(), client.timeSinceQuorumContact());
    }

    public boolean hasQuorumContactWithin(Duration window) {
        return client.timeSinceQuorumContact().compareTo(window) <= 0;
    }

    /** Returns whether this node is the Raft leader, according to local state. */
    public boolean isLeader() {
        return localVoter.map(VoterPeer::isLeader).orElse(false);
    }

    /**
     * Returns the voters that could become leader immediately, because they responded recently and
     * are caught up. The result is empty unless this node is the leader.
     */
    public Set<String> leaderCandidates() {
        return localVoter.map(VoterPeer::leaderCandidates).orElse(Set.of()).stream()
                .map(VoterIds::nodeName)
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Transfers leadership to another voter. Writes wait during the transfer, normally briefly. If
     * the target does not take over, writes wait until the transfer fails and a new leader is
     * elected.
     */
    public CompletionStage<Void> transferLeadership(String to) {
        return transferLeadership(to, settings.electionTimeoutMax());
    }

    CompletionStage<Void> transferLeadership(String to, Duration timeout) {
        var voter = localVoter.orElseThrow();
        var id = VoterIds.findForNode(to, voter.leaderCandidates()).orElse(to);
        return voter.transferLeadership(RaftPeerId.valueOf(id), timeout);
    }

    public Optional<String> leader() {
        return health().leader();
    }

    /**
     * Returns whether a leader is known. On a voter, the result turns false within an election
     * timeout after the leader fails. On a non-voter, it stays true once any leader has been seen.
     */
    public boolean hasLeader() {
        return activeLocalVoter().isPresent()
                ? activeLocalVoter().get().leader() != null
                : client.leader() != null;
    }

    /**
     * Returns whether this node is in contact with a quorum. For a voter, that means having a
     * current leader. For a non-voter, it means having received a reply recently; lease renewals
     * provide two replies per second.
     */
    public boolean hasQuorumContact() {
        return activeLocalVoter().isPresent()
                ? hasLeader()
                : hasQuorumContactWithin(RECENT_CONTACT_WINDOW);
    }

    /**
     * Returns the newest offset that this node can know without a quorum, or empty while it is
     * still applying its own log.
     */
    public OptionalLong newestOwnOffset() {
        return activeLocalVoter()
                        .filter(voter -> voter.hasLocalGroup() && !voter.hasAppliedOwnLog())
                        .isPresent()
                ? OptionalLong.empty()
                : OptionalLong.of(newestOffset());
    }

    /** Returns whether the local copy of the journal appears to be keeping up with the quorum. */
    public boolean isCurrent() {
        return hasQuorumContact() && localVoter.filter(VoterPeer::isDiskStalled).isEmpty();
    }

    /** Returns how long this node's appends took to be stored by a majority. */
    public DurationHistogram.Snapshot appendLatency() {
        return appendLatency.snapshot();
    }

    // Operations for the Pekko plugins

    CompletionStage<JournalReply> append(Command.Append append) {
        var startedAt = TimeMark.now();
        return submit(append)
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        appendLatency.add(startedAt.elapsed());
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
        return read(query)
                .thenApply(reply -> expectReply(JournalReply.Events.class, reply).events());
    }

    /** Returns the entity's highest sequence number, as confirmed by a majority. */
    public CompletionStage<Long> highestSequenceNr(String persistenceId) {
        return read(new Query.HighestSequenceNr(persistenceId))
                .thenApply(reply ->
                        expectReply(JournalReply.HighestSequenceNr.class, reply).sequenceNr());
    }

    /** Returns the offset of the newest event, as confirmed by a majority. */
    public CompletionStage<Long> readNewestOffset() {
        return read(new Query.Status())
                .thenApply(reply -> {
                    var status = expectReply(JournalReply.Status.class, reply);
                    confirmedVersion.accumulateAndGet(status.version(), Math::max);
                    return status.newestOffset();
                });
    }

    /** Returns events in global order, from the local copy if there is one. */
    CompletionStage<List<HistoryEntry>> history(Query.History query) {
        return readOwnCopy(query)
                .thenApply(result -> expectReply(JournalReply.History.class, result).entries());
    }

    /** A node without a copy asks the quorum. */
    CompletableFuture<JournalReply> readOwnCopy(Query query) {
        return activeLocalVoter()
                .map(voter ->
                        CompletableFuture.supplyAsync(
                                () -> voter.stateMachine().queryLocally(query), client::execute))
                .orElseGet(() -> read(query));
    }

    /** Returns blocking access to this node's copy of the journal, and to those of the others. */
    JournalAccess access() {
        return new LiveJournalAccess(
                this,
                client,
                localVoter.map(_ -> ArchiveDirectory.in(settings.directory())),
                DamageNotice.in(settings.directory()));
    }

    long newestOffset() {
        return activeLocalVoter()
                .map(voter -> voter.stateMachine().newestOffset())
                .orElseGet(() -> lastStatus.newestOffset());
    }

    Runnable addAppendListener(Runnable listener) {
        return appendNotifier.addListener(listener);
    }

    private CompletableFuture<JournalReply> submit(Command command) {
        return submit(UUID.randomUUID(), command);
    }

    /** Submits a command. Retries share the request ID, so the command is applied only once. */
    CompletableFuture<JournalReply> submit(UUID requestId, Command command) {
        return client.write(CommandCodec.encode(new CommandCodec.Request(requestId, command)))
                .thenApply(ReplyCodec::decode);
    }

    CompletableFuture<Void> submitExpectingDone(Command command) {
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
        throw toException(reply);
    }

    static RuntimeException toException(JournalReply reply) {
        if (reply instanceof JournalReply.Trimmed(var offset)) {
            return new JournalFeed.TrimmedException(offset);
        }
        return new JournalException.Refused("The cluster log rejected the request: " + reply);
    }

    /**
     * Stops the client and the local voter. Pending requests fail, and acknowledged writes are
     * kept.
     */
    @Override
    public void close() {
        terminated.set(true);
        appendNotifier.close();
        try {
            client.close();
        } catch (IOException e) {
            LOG.warn("Cannot close the cluster log client", e);
        }
        localVoter.ifPresent(voter -> {
            try {
                voter.close();
            } catch (IOException e) {
                LOG.warn("Cannot close the Raft peer", e);
            }
        });
    }

    /** Returns whether trimmed events have yet to be erased from this node's disk. */
    public boolean isScrubDue() {
        return activeLocalVoter().filter(VoterPeer::isScrubDue).isPresent();
    }
}
