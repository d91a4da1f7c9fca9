package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Function;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.LifeCycle;
import org.h2.mvstore.MVStoreException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The voter's side of the journal: applies committed Raft entries to the {@link JournalStore}, one
 * by one, and answers queries.
 *
 * <p>Ratis starts to apply after its newest snapshot file, which may be older than the store. What
 * the store holds already is passed over. A store that fails is never passed over: the entry
 * throws, Ratis closes the group, and the node ends.
 */
final class JournalStateMachine extends BaseStateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(JournalStateMachine.class);
    private static final int ENTRIES_PER_COMMIT = 256;
    private static final int BYTES_PER_COMMIT = 1 << 20;

    /**
     * Hears what happens to this voter. It is called on Ratis' threads, and must return at once.
     */
    interface Listener {
        void onAppend();

        void onLeader(RaftPeerId leader);

        /** The leader does not count this voter, and Ratis closed the group for that. */
        void onRemovedFromVoters();

        void onFatal(String reason, Throwable cause);
    }

    private final VoterDirectory voterDirectory;
    private final VotingPermit votingPermit;
    private final StoreDirectory storeDirectory;
    private final Collection<String> configuredVoters;
    private final boolean hasDynamicVoters;
    private final Listener listener;
    private final CachingSnapshotStorage snapshots = new CachingSnapshotStorage();
    private final SnapshotExport snapshotExport = new SnapshotExport(snapshots, this::onCorruption);

    /** The store and what belongs to it are changed under the write lock. */
    private final ReadWriteLock lock = new ReentrantReadWriteLock();

    private @Nullable JournalStore store;
    private @Nullable JournalLogic logic;
    private boolean broken;

    /** What was applied since the last commit. Only the thread that applies entries uses this. */
    private int uncommittedEntries;

    private int uncommittedBytes;

    private volatile @Nullable VoterRequestHandler requestHandler;
    private volatile @Nullable RaftStorage storage;
    private volatile long newestOffset;
    private volatile long generation;
    private volatile int version = ClusterVersion.FIRST;

    /**
     * @param settings its voters are those of Raft, unless they come and go
     */
    JournalStateMachine(
            VoterDirectory voterDirectory,
            VotingPermit votingPermit,
            JournalSettings settings,
            Listener listener) {
        this.voterDirectory = voterDirectory;
        this.votingPermit = votingPermit;
        this.storeDirectory = new StoreDirectory(voterDirectory.storeDirectory());
        this.configuredVoters = settings.voters().keySet();
        this.hasDynamicVoters = settings.hasDynamicVoters();
        this.listener = listener;
    }

    @Override
    public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage)
            throws IOException {
        super.initialize(server, group, storage);
        this.storage = storage;
        requestHandler =
                new VoterRequestHandler(
                        server,
                        query -> withReadLock(journalLogic -> journalLogic.query(query)),
                        () -> getLastAppliedTermIndex().getIndex(),
                        () -> !votingPermit.isGranted() || voterDirectory.isResyncing(),
                        voterDirectory.ages());
        getLifeCycle()
                .startAndTransition(() -> {
                    snapshots.init(storage);
                    reload();
                });
    }

    /**
     * Ratis installs a snapshot only into a state machine that is paused. It calls this when it has
     * received one whole, and deletes the log afterwards.
     */
    @Override
    public void pause() {
        syncSnapshot();
        getLifeCycle().transition(LifeCycle.State.PAUSING);
        getLifeCycle().transition(LifeCycle.State.PAUSED);
    }

    /** Puts the received snapshot on the disk. Ratis itself syncs only its sum. */
    private void syncSnapshot() {
        try {
            RaftFileSync.syncRecursively(receivedSnapshotDirectory());
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot sync the snapshot in %s to disk".formatted(receivedSnapshotDirectory()), e);
        }
    }

    private Path receivedSnapshotDirectory() {
        return Objects.requireNonNull(storage).getStorageDir().getTmpDir().toPath();
    }

    @Override
    public void reinitialize() throws IOException {
        reload();
        if (getLifeCycleState() == LifeCycle.State.PAUSED) {
            getLifeCycle().transition(LifeCycle.State.STARTING);
            getLifeCycle().transition(LifeCycle.State.RUNNING);
        }
        LOG.info("Installed a snapshot, applied up to {}", getLastAppliedTermIndex());
        listener.onAppend();
    }

    private void reload() throws IOException {
        lock.writeLock().lock();
        try {
            if (store != null) {
                store.close();
            }
            var newStore = storeDirectory.open(Optional.ofNullable(snapshots.loadLatestSnapshot()));
            store = newStore;
            logic = new JournalLogic(newStore, configuredVoters);
            if (logic.version() > ClusterVersion.NEWEST) {
                throw new IOException(
                        "the cluster is at version %d, but this build of Belay supports only cluster versions %d and %d. Install the same build as on the other nodes"
                                .formatted(
                                        logic.version(),
                                        ClusterVersion.OLDEST,
                                        ClusterVersion.NEWEST));
            }
            uncommittedEntries = 0;
            uncommittedBytes = 0;
            newStore.lastApplied().ifPresent(this::setLastAppliedTermIndex);
            publishCounters();
        } finally {
            lock.writeLock().unlock();
        }
    }

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
        var entry = Objects.requireNonNull(transaction.getLogEntry());
        var termIndex = TermIndex.valueOf(entry);
        if (termIndex.getIndex() <= getLastAppliedTermIndex().getIndex()) {
            return CompletableFuture.completedFuture(Message.EMPTY);
        }
        long offsetBefore = newestOffset;
        var reply = apply(termIndex, entry);
        updateLastAppliedTermIndex(termIndex);
        if (newestOffset != offsetBefore) {
            listener.onAppend();
        }
        return CompletableFuture.completedFuture(message(reply));
    }

    private byte[] apply(TermIndex termIndex, LogEntryProto entry) {
        var command = entry.getStateMachineLogEntry().getLogData().toByteArray();
        var reply =
                withWriteLock(openStore -> {
                    var result = Objects.requireNonNull(logic).apply(termIndex.getIndex(), command);
                    openStore.setLastApplied(termIndex);
                    publishCounters();
                    return result;
                });
        uncommittedEntries++;
        uncommittedBytes += command.length;
        if (uncommittedEntries >= ENTRIES_PER_COMMIT || uncommittedBytes >= BYTES_PER_COMMIT) {
            commit();
            uncommittedEntries = 0;
            uncommittedBytes = 0;
        }
        return reply;
    }

    /** An entry that is Raft's own (a new leader, a new configuration). */
    @Override
    public void notifyTermIndexUpdated(long term, long index) {
        var termIndex = TermIndex.valueOf(term, index);
        if (termIndex.getIndex() > getLastAppliedTermIndex().getIndex()) {
            withWriteLock(openStore -> {
                openStore.setLastApplied(termIndex);
                return termIndex;
            });
            updateLastAppliedTermIndex(termIndex);
        }
    }

    /** Ratis tells this before it tells that the entry is applied, of each such entry. */
    @Override
    public void notifyConfigurationChanged(
            long term, long index, RaftConfigurationProto configuration) {
        if (hasDynamicVoters && index > getLastAppliedTermIndex().getIndex()) {
            withWriteLock(_ -> {
                Objects.requireNonNull(logic)
                        .setVoters(
                                configuration.getPeersList().stream()
                                        .map(peer -> peer.getId().toStringUtf8())
                                        .toList());
                return index;
            });
        }
    }

    private void publishCounters() {
        newestOffset = Objects.requireNonNull(logic).newestOffset();
        generation = Objects.requireNonNull(logic).generation();
        version = Objects.requireNonNull(logic).version();
    }

    /** Runs a change alone. A failure leaves half a change in memory: the store is given up. */
    private <T> T withWriteLock(Function<JournalStore, T> change) {
        lock.writeLock().lock();
        try {
            return change.apply(requireOpenStore());
        } catch (UnknownCommandException e) {
            // The store is whole: nothing has changed.
            listener.onFatal(String.valueOf(e.getMessage()), e);
            throw e;
        } catch (RuntimeException e) {
            discardStore(e);
            throw e;
        } finally {
            lock.writeLock().unlock();
        }
    }

    /**
     * Commits in the thread that applies entries, so nobody changes anything meanwhile. But all may
     * read: on a disk that stands still a commit takes as long as that, and leases are renewed by
     * reading.
     */
    private void commit() {
        RuntimeException failure;
        lock.readLock().lock();
        try {
            requireOpenStore().commit();
            return;
        } catch (RuntimeException e) {
            failure = e;
        } finally {
            lock.readLock().unlock();
        }
        withWriteLock(_ -> {
            throw failure;
        });
    }

    private JournalStore requireOpenStore() {
        if (store == null || broken) {
            throw new IllegalStateException("The cluster log store is not open");
        }
        return store;
    }

    private void discardStore(RuntimeException cause) {
        if (broken || store == null) {
            return;
        }
        broken = true;
        store.closeWithoutCommit();
        try {
            storeDirectory.discard("store operation failed: " + cause);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
        listener.onFatal("The cluster log store failed", cause);
    }

    /** Answers what other nodes ask of this voter, see {@link VoterRequestHandler}. */
    @Override
    public CompletableFuture<Message> queryStale(Message request, long minIndex) {
        return handle(request.getContent()).thenApply(reply -> message(reply.toBytes()));
    }

    /** The same for this node's own requests. */
    CompletableFuture<VoterResponse> handle(ByteString request) {
        try {
            return Objects.requireNonNull(requestHandler).handle(request);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** See {@link VoterRequestHandler#changeVoters(VoterConfiguration, Map)}. */
    CompletableFuture<VoterResponse> changeVoters(VoterConfiguration from, Map<String, String> to) {
        return Objects.requireNonNull(requestHandler).changeVoters(from, to);
    }

    /** Reads this voter's own copy, which may lag. */
    JournalReply queryLocally(Query query) {
        return withReadLock(journalLogic -> journalLogic.query(query));
    }

    private <T> T withReadLock(Function<JournalLogic, T> reader) {
        lock.readLock().lock();
        try {
            requireOpenStore();
            return reader.apply(Objects.requireNonNull(logic));
        } catch (MVStoreException e) {
            // The store can not be given up here: the write lock can not be had under the read
            // lock.
            onCorruption(e);
            throw e;
        } finally {
            lock.readLock().unlock();
        }
    }

    /** A page that can not be read: another voter's store has it, this one must be made anew. */
    private void onCorruption(MVStoreException cause) {
        Thread.ofVirtual()
                .start(() -> {
                    lock.writeLock().lock();
                    try {
                        discardStore(cause);
                    } finally {
                        lock.writeLock().unlock();
                    }
                });
    }

    private static Message message(byte[] bytes) {
        return Message.valueOf(ByteString.copyFrom(bytes));
    }

    /**
     * Ratis asks again with each entry while a snapshot is due. The file is written beside the
     * work, so that renewals do not wait for it; Ratis hears of it when it is whole.
     */
    @Override
    public long takeSnapshot() {
        var finishedIndex = snapshotExport.takeFinished();
        if (finishedIndex.isPresent()) {
            return finishedIndex.get();
        }
        if (snapshotExport.isIdle()) {
            withWriteLock(openStore -> {
                openStore.compact();
                snapshotExport.start(openStore.view(), getLastAppliedTermIndex());
                return openStore;
            });
        }
        return RaftLog.INVALID_LOG_INDEX;
    }

    @Override
    public StateMachineStorage getStateMachineStorage() {
        return snapshots;
    }

    @Override
    public void notifyLeaderChanged(RaftGroupMemberId group, RaftPeerId leader) {
        if (leader != null) {
            listener.onLeader(leader);
        }
    }

    /**
     * @param allGroups whether all groups are closed, as their server is; else a leader told this voter,
     *     which stood for election, that nobody counts it
     */
    @Override
    public void notifyServerShutdown(RoleInfoProto role, boolean allGroups) {
        if (!allGroups) {
            voterDirectory.markRemoved();
            listener.onRemovedFromVoters();
        }
    }

    @Override
    public void notifyLogFailed(Throwable cause, LogEntryProto entry) {
        listener.onFatal("Cannot write the Raft log", cause);
    }

    /** The newest offset in this copy. */
    long newestOffset() {
        return newestOffset;
    }

    /** The cluster's version in this copy. */
    int version() {
        return version;
    }

    /** The newest cluster generation in this copy. */
    long generation() {
        return generation;
    }

    @Override
    public void close() throws IOException {
        snapshotExport.close();
        lock.writeLock().lock();
        try {
            if (store != null && !broken && !store.isClosed()) {
                store.sync();
                store.close();
                storeDirectory.markClosedCleanly();
            }
        } finally {
            lock.writeLock().unlock();
        }
    }
}
