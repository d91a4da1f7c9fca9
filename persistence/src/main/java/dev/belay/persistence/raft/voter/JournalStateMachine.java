package dev.belay.persistence.raft.voter;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.CachingSnapshotStorage;
import dev.belay.persistence.raft.store.JournalLogic;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.JournalStore;
import dev.belay.persistence.raft.store.SnapshotExport;
import dev.belay.persistence.raft.store.StoreDirectory;
import dev.belay.persistence.raft.store.UnknownCommandException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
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
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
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
 * The Raft state machine of a voter. It applies committed entries to the {@link JournalStore} in
 * order, and serves queries.
 *
 * <p>Ratis replays the log from its latest snapshot, which may be older than the store. This class
 * skips the replayed entries that the store already contains.
 *
 * <p>A failure to apply an entry is fatal: Ratis closes the group, and the node exits.
 */
public final class JournalStateMachine extends BaseStateMachine {
    private static final Logger LOG = LoggerFactory.getLogger(JournalStateMachine.class);
    private static final int ENTRIES_PER_STORE_COMMIT = 256;
    private static final int BYTES_PER_STORE_COMMIT = 1 << 20;

    /** Receives this voter's events on Ratis threads. Methods must return immediately. */
    public interface Listener {
        void onAppend();

        void onLeader(RaftPeerId leader);

        /**
         * Reports that Ratis closed the group because this voter is not in the leader's
         * configuration.
         */
        void onRemovedFromVoters();

        void onFatal(String reason, Throwable cause);
    }

    private final VoterDirectory voterDirectory;
    private final VotingPermit votingPermit;
    private final StoreDirectory storeDirectory;
    private final StoreScrub scrub;
    private final JournalSettings settings;
    private final Listener listener;
    private final CachingSnapshotStorage snapshotStorage = new CachingSnapshotStorage();
    private final SnapshotExport snapshotExport;

    /** The store and its related state change only under the write lock. */
    private final ReadWriteLock lock = new ReentrantReadWriteLock();

    private @Nullable JournalStore store;
    private @Nullable JournalLogic logic;
    private boolean isStoreBroken;

    /** This field and the next are used only by the thread that applies entries. */
    private int entriesSinceStoreCommit;

    private int bytesSinceStoreCommit;

    private long trimmedTo;

    private volatile @Nullable VoterRequestHandler requestHandler;
    private volatile @Nullable RaftStorage storage;
    private volatile long newestOffset;
    private volatile long generation;
    private volatile int clusterVersion = ClusterVersion.FIRST;

    JournalStateMachine(
            VoterDirectory voterDirectory,
            VotingPermit votingPermit,
            JournalSettings settings,
            Listener listener) {
        this.voterDirectory = voterDirectory;
        this.votingPermit = votingPermit;
        this.storeDirectory = new StoreDirectory(voterDirectory.storeDirectory());
        this.scrub = new StoreScrub(storeDirectory);
        this.settings = settings;
        this.listener = listener;
        snapshotExport =
                new SnapshotExport(
                        snapshotStorage, voterDirectory.spareSnapshot(), this::onCorruption);
    }

    @Override
    public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage)
            throws IOException {
        super.initialize(server, group, storage);
        this.storage = storage;
        requestHandler =
                new VoterRequestHandler(
                        server,
                        query -> JournalLogic.answer(query, this::queryLocally),
                        () -> getLastAppliedTermIndex().getIndex(),
                        () -> !votingPermit.isGranted() || voterDirectory.isResyncing(),
                        voterDirectory.freshnessCounters());
        getLifeCycle()
                .startAndTransition(() -> {
                    var _ = voterDirectory.spareSnapshot().repair();
                    snapshotStorage.init(storage);
                    reloadStore();
                });
    }

    /**
     * Prepares for a snapshot installation. Ratis calls this after receiving a complete snapshot,
     * and deletes the log afterward.
     */
    @Override
    public void pause() {
        syncReceivedSnapshot();
        getLifeCycle().transition(LifeCycle.State.PAUSING);
        getLifeCycle().transition(LifeCycle.State.PAUSED);
    }

    /**
     * Flushes the received snapshot to disk. Ratis itself flushes only the snapshot's checksum
     * file.
     */
    private void syncReceivedSnapshot() {
        try {
            RaftFileSync.syncRecursively(receivedSnapshotDirectory());
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot sync the snapshot in %s to disk".formatted(receivedSnapshotDirectory()),
                    e);
        }
    }

    private Path receivedSnapshotDirectory() {
        return Objects.requireNonNull(storage).getStorageDir().getTmpDir().toPath();
    }

    @Override
    public void reinitialize() throws IOException {
        reloadStore();
        if (getLifeCycleState() == LifeCycle.State.PAUSED) {
            getLifeCycle().transition(LifeCycle.State.STARTING);
            getLifeCycle().transition(LifeCycle.State.RUNNING);
        }
        snapshotExport.onSnapshotInstalled();
        LOG.info("Installed a snapshot, applied up to {}", getLastAppliedTermIndex());
        listener.onAppend();
    }

    private void reloadStore() throws IOException {
        lock.writeLock().lock();
        try {
            if (store != null) {
                store.close();
            }
            var newStore =
                    storeDirectory.open(Optional.ofNullable(snapshotStorage.loadLatestSnapshot()));
            store = newStore;
            logic = new JournalLogic(newStore, settings.voters().keySet());
            scrub.onStoreOpened();
            if (logic.clusterVersion() > ClusterVersion.NEWEST) {
                throw new IOException(
                        "the cluster is at version %d, but this build of Belay supports only cluster versions %d and %d. Install the same build as on the other nodes"
                                .formatted(
                                        logic.clusterVersion(),
                                        ClusterVersion.OLDEST,
                                        ClusterVersion.NEWEST));
            }
            entriesSinceStoreCommit = 0;
            bytesSinceStoreCommit = 0;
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
        return CompletableFuture.completedFuture(toMessage(reply));
    }

    private byte[] apply(TermIndex termIndex, LogEntryProto entry) {
        var command = entry.getStateMachineLogEntry().getLogData().toByteArray();
        long trimmedBefore = trimmedTo;
        var reply =
                withWriteLock(openStore -> {
                    var result = Objects.requireNonNull(logic).apply(termIndex.getIndex(), command);
                    openStore.setLastApplied(termIndex);
                    publishCounters();
                    return result;
                });
        entriesSinceStoreCommit++;
        bytesSinceStoreCommit += command.length;
        // A trim is a small command that changes many pages.
        if (trimmedTo != trimmedBefore
                || entriesSinceStoreCommit >= ENTRIES_PER_STORE_COMMIT
                || bytesSinceStoreCommit >= BYTES_PER_STORE_COMMIT) {
            commitStore();
            entriesSinceStoreCommit = 0;
            bytesSinceStoreCommit = 0;
        }
        return reply;
    }

    /** Records an internal Raft entry, such as a leader or configuration change, as applied. */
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

    /**
     * Records new voters. Ratis calls this for each configuration entry before reporting that entry
     * as applied.
     */
    @Override
    public void notifyConfigurationChanged(
            long term, long index, RaftConfigurationProto configuration) {
        if (settings.hasDynamicVoters() && index > getLastAppliedTermIndex().getIndex()) {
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
        var extent = Objects.requireNonNull(logic).extent();
        trimmedTo = extent.trimmedTo();
        scrub.onApplied(extent);
        newestOffset = extent.newestOffset();
        generation = Objects.requireNonNull(logic).generation();
        clusterVersion = Objects.requireNonNull(logic).clusterVersion();
    }

    /**
     * Runs a change under the write lock. If the change fails, the store is discarded, because the
     * change may be partly applied.
     */
    private <T> T withWriteLock(Function<JournalStore, T> change) {
        lock.writeLock().lock();
        try {
            return change.apply(requireOpenStore());
        } catch (UnknownCommandException e) {
            // The store is intact, because nothing has changed.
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
     * Commits under the read lock, which suffices because the calling thread is the only writer.
     * With the write lock, a stalled disk would block all reads, including lease renewals. If the
     * commit fails, the exception is rethrown inside {@link #withWriteLock}, so that the store is
     * discarded.
     */
    private void commitStore() {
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
        if (store == null || isStoreBroken) {
            throw new IllegalStateException("The cluster log store is not open");
        }
        return store;
    }

    private void discardStore(RuntimeException cause) {
        if (isStoreBroken || store == null) {
            return;
        }
        isStoreBroken = true;
        try {
            store.closeWithoutCommit();
        } catch (RuntimeException e) {
            cause.addSuppressed(e);
        }
        try {
            storeDirectory.discard("store operation failed: " + cause);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
        listener.onFatal("The cluster log store failed", cause);
    }

    /**
     * Handles a request from another node, which arrives as a Ratis stale read. See {@link
     * VoterRequestHandler}.
     */
    @Override
    public CompletableFuture<Message> queryStale(Message request, long minIndex) {
        return handleRequest(request.getContent()).thenApply(reply -> toMessage(reply.toBytes()));
    }

    /**
     * Handles a request. This node's own journal client calls this method directly, bypassing
     * Ratis.
     */
    CompletableFuture<VoterResponse> handleRequest(ByteString request) {
        try {
            return Objects.requireNonNull(requestHandler).handle(request);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    public CompletableFuture<VoterResponse> changeVoters(
            VoterConfiguration from, Map<String, String> to) {
        return Objects.requireNonNull(requestHandler).changeVoters(from, to);
    }

    /** Reads this voter's own copy of the journal, which may lag behind the leader's. */
    public JournalReply queryLocally(Query query) {
        return query instanceof Query.Archive archive
                ? ArchiveDirectory.in(settings.directory()).find(archive)
                : withReadLock(journalLogic -> journalLogic.query(query));
    }

    private <T> T withReadLock(Function<JournalLogic, T> reader) {
        lock.readLock().lock();
        try {
            requireOpenStore();
            return reader.apply(Objects.requireNonNull(logic));
        } catch (MVStoreException e) {
            // A read lock cannot be upgraded, so another thread discards the store.
            onCorruption(e);
            throw e;
        } finally {
            lock.readLock().unlock();
        }
    }

    /** Discards a store with an unreadable page, so that it is rebuilt at the next start. */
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

    private static Message toMessage(byte[] bytes) {
        return Message.valueOf(ByteString.copyFrom(bytes));
    }

    /**
     * Starts writing a snapshot in the background, so that lease renewals are not delayed. While a
     * snapshot is due, Ratis calls this method after every entry. The first call after the file is
     * complete returns the snapshot's index.
     */
    @Override
    public long takeSnapshot() {
        var finishedIndex = snapshotExport.registerFinishedSnapshot();
        if (finishedIndex.isPresent()) {
            if (scrub.hasNewStore()) {
                switchToScrubbedStore();
            }
            return finishedIndex.get();
        }
        if (snapshotExport.canStart()) {
            var newStore = scrub.onSnapshotBeginning();
            withWriteLock(openStore -> {
                if (newStore.isEmpty()) {
                    openStore.compact();
                }
                snapshotExport.start(openStore.openView(), getLastAppliedTermIndex(), newStore);
                return openStore;
            });
        }
        return RaftLog.INVALID_LOG_INDEX;
    }

    private void switchToScrubbedStore() {
        try {
            scrub.catchUp(
                    getServer().join().getDivision(getGroupId()).getRaftLog(),
                    getLastAppliedTermIndex(),
                    settings);
            withWriteLock(oldStore -> {
                oldStore.closeWithoutCommit();
                try {
                    var newStore = storeDirectory.switchToRewritten();
                    store = newStore;
                    logic = new JournalLogic(newStore, settings.voters().keySet());
                    return newStore;
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
            snapshotStorage.cleanupOldSnapshots(
                    new SnapshotRetentionPolicy() {
                        @Override
                        public int getNumSnapshotsRetained() {
                            return 1;
                        }
                    });
            scrub.finish();
        } catch (IOException | MVStoreException e) {
            LOG.warn("Cannot erase the trimmed events from this node's disk; will retry", e);
        }
    }

    boolean needsScrub() {
        return scrub.isDue();
    }

    /**
     * Returns whether a snapshot should be taken now, however short the Raft log is. Call this
     * periodically.
     */
    boolean pollSnapshot() {
        snapshotExport.verifyIfDue();
        return scrub.isDue() || snapshotExport.isSnapshotDamaged();
    }

    @Override
    public StateMachineStorage getStateMachineStorage() {
        return snapshotStorage;
    }

    @Override
    public void notifyLeaderChanged(RaftGroupMemberId group, RaftPeerId leader) {
        if (leader != null) {
            listener.onLeader(leader);
        }
    }

    /**
     * Detects that this voter was removed.
     *
     * @param allGroups true if the whole Ratis server is closing; false if this voter started an
     *     election and the leader replied that the voter is not a member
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

    public long newestOffset() {
        return newestOffset;
    }

    public int clusterVersion() {
        return clusterVersion;
    }

    /** Returns a counter that increases whenever a new Pekko cluster is formed. */
    public long generation() {
        return generation;
    }

    @Override
    public void close() throws IOException {
        snapshotExport.close();
        lock.writeLock().lock();
        try {
            if (store != null && !isStoreBroken && !store.isClosed()) {
                store.sync();
                store.close();
                storeDirectory.markClosedCleanly();
            }
        } finally {
            lock.writeLock().unlock();
        }
    }
}
