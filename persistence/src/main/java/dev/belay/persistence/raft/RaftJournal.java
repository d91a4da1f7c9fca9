package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterFormation;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.DurationTally;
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
    private static final Duration WATCH_INTERVAL = Duration.ofMillis(500);
    private static final Duration A_MOMENT = Duration.ofSeconds(2);

    private static final int LOOKS = 3;
    private static final Duration BETWEEN_LOOKS = Duration.ofMillis(200);

    /**
     * How long Ratis may take to say why it closes: it does so when it has closed, after a second
     * and more.
     */
    private static final Duration LAST_WORD = Duration.ofSeconds(5);

    /** How often it is seen whether a new voter still answers while it gets the journal. */
    private static final Duration LONGEST_SILENCE = Duration.ofSeconds(10);

    /** How this node sees the quorum: {@code sinceQuorum} is the age of the last answer. */
    public record Health(Optional<String> leader, boolean isLeader, Duration sinceQuorum) {}

    private final JournalSettings settings;
    private final Optional<VoterPeer> voter;
    private final RaftCaller caller;
    private final NewsOfAppends news = new NewsOfAppends();
    private final DurationTally appends = new DurationTally();
    private final Consumer<String> onFatal;
    private final java.util.concurrent.atomic.AtomicBoolean ended =
            new java.util.concurrent.atomic.AtomicBoolean();

    /** The newest step to other voters; guarded by this. */
    private CompletableFuture<Void> change = CompletableFuture.completedFuture(null);

    /** What a node without a copy of its own was last told. */
    private volatile Reply.Status seen = new Reply.Status(0, 0, ClusterVersion.FIRST);

    private RaftJournal(
            JournalSettings settings,
            Consumer<String> onFatal,
            Consumer<String> onForgotten,
            Runnable onSetBack)
            throws IOException {
        this.settings = settings;
        this.onFatal = onFatal;
        // The peer's first news can come before there is a caller to hear them.
        var callerReady = new CompletableFuture<RaftCaller>();
        voter =
                settings.isVoter()
                        ? Optional.of(VoterPeer.start(settings, listener(callerReady)))
                        : Optional.empty();
        caller = new RaftCaller(settings, voter);
        callerReady.complete(caller);
        voter.ifPresent(peer ->
                new VoterClaims(
                                settings,
                                caller,
                                peer,
                                why -> end(why, onForgotten),
                                this::fatal,
                                onSetBack)
                        .start());
        caller.later(WATCH_INTERVAL, this::watch);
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
     * @param onForgotten called instead of {@code onFatal} when this node's folder is empty but its
     *     voter took part in the journal before, or when its log can not be read: it does not start
     *     again before an operator did something, and the text says what
     * @param onSetBack called when this node's folder turns out to be an older copy of itself:
     *     whatever else lies on this machine may be older, too. Called again if it throws. This
     *     node joins no cluster before that is clear, see {@link #booted}
     */
    public static RaftJournal start(
            JournalSettings settings,
            Consumer<String> onFatal,
            Consumer<String> onForgotten,
            Runnable onSetBack)
            throws IOException {
        try {
            return new RaftJournal(settings, onFatal, onForgotten, onSetBack);
        } catch (UnreadableLogException e) {
            onForgotten.accept(String.valueOf(e.getMessage()));
            throw e;
        }
    }

    private JournalStateMachine.Listener listener(CompletableFuture<RaftCaller> callerReady) {
        return new JournalStateMachine.Listener() {
            @Override
            public void onAppend() {
                news.tell();
            }

            @Override
            public void onLeader(RaftPeerId leader) {
                var _ = callerReady.thenAccept(ready -> ready.leaderIs(leader));
            }

            @Override
            public void onUncounted() {
                if (settings.isChanging()) {
                    return; // Whoever follows the list of nodes ends this process in good order.
                }
                fatal(
                        "This node was removed from the voters because an operator readmitted it. It will ask to rejoin on its next start");
            }

            @Override
            public void onFatal(String why, Throwable cause) {
                LOG.error(why, cause);
                fatal(new JournalRoom(settings.folder()).told(cause).orElse(why + ": " + cause));
            }
        };
    }

    private void fatal(String why) {
        end(why, onFatal);
    }

    private void end(String why, Consumer<String> how) {
        if (ended.compareAndSet(false, true)) {
            how.accept(why);
        }
    }

    private void watch() {
        if (ended.get()) {
            return;
        }
        if (voter.isPresent()) {
            if (voter.get().isAlive()) {
                try {
                    voter.get().watch();
                } finally {
                    if (copy().isPresent()) {
                        caller.later(WATCH_INTERVAL, this::watch);
                    } else {
                        askForNews();
                    }
                }
            } else {
                caller.later(LAST_WORD, () -> fatal("This node's Raft peer stopped unexpectedly"));
            }
            return;
        }
        askForNews();
    }

    /**
     * This node's voter, if its copy of the journal counts as this node's. One that is to join the
     * others may have to wait for them, with nothing.
     */
    private Optional<VoterPeer> copy() {
        return voter.filter(
                peer -> !settings.isChanging() || (peer.takesPart() && !peer.beginsAnew()));
    }

    private void askForNews() {
        var _ =
                ask(new Query.Status())
                        .whenComplete((answer, _) -> {
                            if (answer instanceof Reply.Status status) {
                                update(status);
                            }
                            caller.later(WATCH_INTERVAL, this::watch);
                        });
    }

    private void update(Reply.Status status) {
        boolean isNews = status.newestOffset() > seen.newestOffset();
        seen =
                new Reply.Status(
                        status.newestOffset(),
                        status.generation(),
                        Math.max(status.version(), seen.version()));
        if (isNews) {
            news.tell();
        }
    }

    // Leases and formation

    @Override
    public CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation) {
        return ask(new Query.Renew(server.value(), incarnation.value()))
                .thenApply(answer -> as(Reply.Lease.class, answer).verdict());
    }

    @Override
    public CompletionStage<Void> booted(ServerName node, UUID run) {
        if (voter.map(VoterPeer::isUnsure).orElse(false)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "this node is still verifying with the other voters that its data was not rolled back"));
        }
        return done(new Command.Booted(node.value(), run));
    }

    @Override
    public CompletionStage<ClusterFormation.Answer> found(ServerName node, UUID run, boolean all) {
        return tell(new Command.Found(node.value(), run, all))
                .thenApply(answer ->
                        switch (answer) {
                            case Reply.FoundGranted(var generation) ->
                                    new ClusterFormation.Answer.Granted(generation);
                            case Reply.FoundRefused(var why) ->
                                    new ClusterFormation.Answer.Refused(why);
                            default -> throw refused(answer);
                        });
    }

    @Override
    public CompletionStage<Void> joined(ServerName node, UUID run) {
        return done(new Command.Joined(node.value(), run));
    }

    @Override
    public long newestGeneration() {
        return copy().map(peer -> peer.machine().generation()).orElseGet(() -> seen.generation());
    }

    // The cluster's version

    /** The newest one that this node knows; it never falls. */
    public int version() {
        // A voter that is to join the others has a copy that is empty yet.
        return Math.max(seen.version(), copy().map(peer -> peer.machine().version()).orElse(0));
    }

    /**
     * Gives the cluster its next version, when all nodes understand it. Repeating is safe. Fails
     * with {@link JournalException.Refused} if it is not the next one.
     */
    public CompletionStage<Void> raise(int to) {
        return done(new Command.RaiseVersion(to));
    }

    // Voters

    /**
     * Lets a voter that lost its data begin anew: the others no longer count it, until it is back
     * and has what they have. Needs a majority without it. Fails with {@link
     * JournalException.Refused} if it still has its data, or is no voter. Repeating is safe.
     */
    public CompletionStage<Void> readmit(String name) {
        if (settings.isChanging()) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(
                            "in this cluster, a node that lost its data must rejoin. Run belay server add, and then on that node: belay join --instead-of "
                                    + name));
        }
        var lost = RaftPeerId.valueOf(name);
        if (!caller.voters().contains(lost)) {
            return CompletableFuture.failedFuture(
                    new JournalException.Refused(name + " is not a voting node"));
        }
        return hasData(lost, LOOKS)
                .thenCompose(hasData ->
                        hasData
                                ? CompletableFuture.failedFuture(
                                        new JournalException.Refused(
                                                name
                                                        + " still has its copy of the cluster log and does not need to be readmitted"))
                                : caller.change(VoterDesk.discount(name)))
                .thenCompose(_ -> done(new Command.Readmits(name)));
    }

    /**
     * Whether a voter still has its data. One look without an answer says little, as a connection
     * may just be made anew.
     */
    private CompletableFuture<Boolean> hasData(RaftPeerId voter, int looks) {
        return caller.look(voter, QueryCodec.encode(new Query.Standing(voter.toString())))
                .handle((_, failure) -> Optional.ofNullable(failure))
                .thenCompose(failure -> {
                    if (failure.isEmpty()
                            || looks == 1
                            || VoterGuard.knowsNoJournal(failure.get())) {
                        return CompletableFuture.completedFuture(failure.isEmpty());
                    }
                    var later = new CompletableFuture<Boolean>();
                    caller.later(
                            BETWEEN_LOOKS,
                            () -> hasData(voter, looks - 1).thenAccept(later::complete));
                    return later;
                });
    }

    /**
     * Takes the next step to other voters, if this node leads and there is one to take. To be
     * called again and again: whatever interrupts it, the next leader's call goes on from there.
     *
     * @param shall the addresses of those that shall vote, by their Raft ids
     * @return completes when the step is taken, or there is none now. While it does not, no other
     *     is taken
     */
    public synchronized CompletionStage<Void> changeVoters(Map<String, String> shall) {
        if (change.isDone()) {
            change = nextChange(shall);
        }
        return change;
    }

    private CompletableFuture<Void> nextChange(Map<String, String> shall) {
        if (!isLeader()) {
            return CompletableFuture.completedFuture(null);
        }
        try {
            var now = voter.orElseThrow().electorate();
            if (now.present().keySet().equals(shall.keySet())) {
                return CompletableFuture.completedFuture(null);
            }
            caller.meet(shall);
            var asked = new TreeSet<>(shall.keySet());
            asked.addAll(now.present().keySet());
            return answering(asked)
                    .thenCompose(answering ->
                            VoterStep.next(now, shall, answering::contains)
                                    .map(next -> take(now, next))
                                    .orElseGet(() -> CompletableFuture.completedFuture(null)));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Whether these vote, and no change is under way, as far as this node knows. */
    public boolean hasVoters(Set<String> ids) {
        try {
            var now = voter.orElseThrow().electorate();
            return now.former().isEmpty() && now.present().keySet().equals(ids);
        } catch (IOException _) {
            return false;
        }
    }

    /** Whether this node has a vote that waits to be counted. */
    public boolean waitsToVote() {
        return settings.isChanging() && voter.isPresent() && copy().isEmpty();
    }

    /**
     * Whether this node voted, and Raft does without it now, by the word of a majority. One that is
     * not counted yet has lost nothing.
     */
    public CompletionStage<Boolean> hasLostVote() {
        if (!settings.isChanging()
                || voter.filter(peer -> peer.takesPart() && !peer.beginsAnew()).isEmpty()) {
            return CompletableFuture.completedFuture(false);
        }
        return caller.voters(QueryCodec.encode(new Query.Status()))
                .thenApply(now -> !now.all().contains(settings.node()));
    }

    /**
     * The names of the nodes whose votes count, also of those about to lose them, by the word of a
     * majority.
     */
    public CompletionStage<Set<String>> voting() {
        return caller.voters(QueryCodec.encode(new Query.Status()))
                .thenApply(now ->
                        now.all().stream()
                                .map(VoterIds::node)
                                .collect(Collectors.toUnmodifiableSet()));
    }

    /** Whether nobody else votes, as far as this node knows. */
    public boolean isOnlyVoter(String node) {
        return caller.counted().stream().map(VoterIds::node).allMatch(node::equals);
    }

    /** Those voters that run and have a folder for this journal. */
    private CompletableFuture<Set<String>> answering(Set<String> ids) {
        Set<String> answering = ConcurrentHashMap.newKeySet();
        return CompletableFuture.allOf(
                        ids.stream()
                                .map(id ->
                                        caller.greet(RaftPeerId.valueOf(id))
                                                .orTimeout(
                                                        settings.attemptTimeout().toMillis(),
                                                        TimeUnit.MILLISECONDS)
                                                .handle((_, failure) ->
                                                        (failure == null || isWaiting(failure))
                                                                && answering.add(id)))
                                .toArray(CompletableFuture[]::new))
                .thenApply(_ -> answering);
    }

    /** Whether a voter has a folder for the journal, and waits for the leader to count it. */
    private static boolean isWaiting(Throwable why) {
        return Stream.iterate(why, Objects::nonNull, Throwable::getCause)
                .anyMatch(ServerNotReadyException.class::isInstance);
    }

    private CompletableFuture<Void> take(Electorate now, Map<String, String> next) {
        LOG.info("Voters are changing from {} to {}", now.all(), next.keySet());
        var change = voter.orElseThrow().machine().count(now, next);
        var fresh = new TreeSet<>(next.keySet());
        fresh.removeAll(now.present().keySet());
        watchOver(change, fresh);
        return change.handle((answer, failure) -> {
            if (answer instanceof VoterAnswer.Applied) {
                LOG.info("Voters are now {}", next.keySet());
            } else {
                LOG.info(
                        "Voter change is not complete yet: {}", failure != null ? failure : answer);
            }
            return null;
        });
    }

    /**
     * Ratis (3.3.0) may wait without end for a new voter that died meanwhile, and refuses every
     * other change until then, a hand-over too. Then this process has to start anew.
     */
    private void watchOver(CompletableFuture<VoterAnswer> change, Set<String> fresh) {
        caller.later(
                LONGEST_SILENCE,
                () -> {
                    if (change.isDone() || !isLeader()) {
                        return;
                    }
                    var _ =
                            answering(fresh)
                                    .thenAccept(answering -> {
                                        if (answering.containsAll(fresh)) {
                                            watchOver(change, fresh);
                                        } else if (!change.isDone()) {
                                            fatal(
                                                    "%s stopped responding while being promoted to voter. This node is shutting down so that another leader can take over"
                                                            .formatted(String.join(", ", fresh)));
                                        }
                                    });
                });
    }

    /** The voters of whom a majority is needed, as far as this node's own voter knows. */
    List<String> counted() throws IOException {
        return voter.orElseThrow().counted();
    }

    /** How a voter stands, by this node's own copy, which it must have. */
    VoterRegister.Standing standing(String name) {
        var answer = voter.orElseThrow().machine().queryLocally(new Query.Standing(name));
        return as(Reply.Standing.class, answer).standing();
    }

    /**
     * What keeps this node's voter from taking part, or soon will, and an operator can mend; empty:
     * nothing known.
     */
    public Optional<String> obstacle() {
        return voter.flatMap(VoterPeer::obstacle);
    }

    /** Whether this entity has ever stored anything, by the word of a majority. */
    public CompletionStage<Boolean> knows(String persistenceId) {
        return highest(persistenceId).thenApply(newest -> newest > 0);
    }

    // State of this node

    public Health health() {
        var leader =
                Optional.ofNullable(caller.leader()).map(RaftPeerId::toString).map(VoterIds::node);
        return new Health(leader, isLeader(), caller.sinceQuorum());
    }

    /** Whether a majority answered a request of this node within the last {@code age}. */
    public boolean quorumSeenWithin(Duration age) {
        return caller.sinceQuorum().compareTo(age) <= 0;
    }

    /** Whether this node's peer leads the voters, as far as it knows. */
    public boolean isLeader() {
        return voter.map(VoterPeer::isLeader).orElse(false);
    }

    /**
     * Voters that could lead at once: heard of a moment ago, and with what this node has. None when
     * it does not lead.
     */
    public Set<String> readyToLead() {
        return voter.map(VoterPeer::readyToLead).orElse(Set.of()).stream()
                .map(VoterIds::node)
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Lets another voter lead instead of this node. All writes that come meanwhile wait: for a
     * moment, or when that voter does not take over, until this fails and a leader is elected anew.
     */
    public CompletionStage<Void> leadElsewhere(String to) {
        return leadElsewhere(to, settings.electionTimeoutMax());
    }

    CompletionStage<Void> leadElsewhere(String to, Duration limit) {
        var peer = voter.orElseThrow();
        var id = VoterIds.of(to, peer.readyToLead()).orElse(to);
        return peer.leadElsewhere(RaftPeerId.valueOf(id), limit);
    }

    /** The leader's name, as far as this node knows. */
    public Optional<String> leader() {
        return health().leader();
    }

    /**
     * Whether this node's voter knows a leader now. It forgets one that is gone within the time of
     * an election. A node without a vote tells whether it ever knew one.
     */
    public boolean isLed() {
        return copy().isPresent() ? copy().get().leader() != null : caller.leader() != null;
    }

    /**
     * Whether there is a quorum, for all that this node knows: its voter knows a leader, or, where
     * it has no vote, something that it asked was answered a moment ago. A server renews its lease
     * twice a second.
     */
    public boolean hearsQuorum() {
        return copy().isPresent() ? isLed() : quorumSeenWithin(A_MOMENT);
    }

    /** Whether this node's copy follows the others', for all that it knows. */
    public boolean isCurrent() {
        return hearsQuorum() && voter.filter(VoterPeer::standsStill).isEmpty();
    }

    /** How long it took until a majority had stored what this node's entities decided. */
    public DurationTally.Counted appends() {
        return appends.counted();
    }

    // What the Pekko plugins use

    CompletionStage<Reply> append(Command.Append append) {
        var began = TimeMark.now();
        return tell(append)
                .whenComplete((_, failure) -> {
                    if (failure == null) {
                        appends.add(began.elapsed());
                    }
                });
    }

    CompletionStage<Void> deleteTo(String persistenceId, long sequenceNr) {
        return done(new Command.DeleteTo(persistenceId, sequenceNr));
    }

    CompletionStage<Void> saveSnapshot(Command.SaveSnapshot save) {
        return done(save);
    }

    CompletionStage<Void> deleteSnapshots(String persistenceId, SnapshotRange range) {
        return done(new Command.DeleteSnapshots(persistenceId, range));
    }

    CompletionStage<Reply> loadSnapshot(String persistenceId, SnapshotRange range) {
        return ask(new Query.LoadSnapshot(persistenceId, range));
    }

    CompletionStage<List<StoredEvent>> events(Query.Events query) {
        return ask(query).thenApply(answer -> as(Reply.Events.class, answer).events());
    }

    /** The number of the newest event that an entity has stored, by the word of a majority. */
    public CompletionStage<Long> highest(String persistenceId) {
        return ask(new Query.Highest(persistenceId))
                .thenApply(answer -> as(Reply.Highest.class, answer).sequenceNr());
    }

    /** The offset of the newest event, by the word of a majority. */
    public CompletionStage<Long> newest() {
        return ask(new Query.Status())
                .thenApply(answer -> as(Reply.Status.class, answer).newestOffset());
    }

    /** Entries of the global order, from this node's own copy if it has one. */
    CompletionStage<List<HistoryEntry>> history(Query.History query) {
        CompletableFuture<Reply> answer =
                copy().map(peer ->
                                CompletableFuture.supplyAsync(
                                        () -> peer.machine().queryLocally(query), caller::soon))
                        .orElseGet(() -> ask(query));
        return answer.thenApply(found -> as(Reply.History.class, found).entries());
    }

    long newestOffset() {
        return copy().map(peer -> peer.machine().newestOffset())
                .orElseGet(() -> seen.newestOffset());
    }

    Runnable onAppend(Runnable listener) {
        return news.add(listener);
    }

    private CompletableFuture<Reply> tell(Command command) {
        return tell(UUID.randomUUID(), command);
    }

    /** All tries of one request share its id: it is applied once. */
    CompletableFuture<Reply> tell(UUID requestId, Command command) {
        return caller.write(CommandCodec.encode(new CommandCodec.Request(requestId, command)))
                .thenApply(ReplyCodec::decode);
    }

    private CompletableFuture<Void> done(Command command) {
        return tell(command)
                .thenApply(answer -> {
                    as(Reply.Done.class, answer);
                    return null;
                });
    }

    private CompletableFuture<Reply> ask(Query query) {
        return caller.read(QueryCodec.encode(query)).thenApply(ReplyCodec::decode);
    }

    private static <A extends Reply> A as(Class<A> expected, Reply answer) {
        if (expected.isInstance(answer)) {
            return expected.cast(answer);
        }
        throw refused(answer);
    }

    static JournalException refused(Reply answer) {
        return new JournalException.Refused("The cluster log rejected the request: " + answer);
    }

    /** Stops this node's part. Requests under way fail; what was acknowledged is kept. */
    @Override
    public void close() {
        ended.set(true);
        news.close();
        try {
            caller.close();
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
