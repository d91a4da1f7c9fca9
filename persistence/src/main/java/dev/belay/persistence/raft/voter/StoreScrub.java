package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.store.JournalLogic;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.JournalStore;
import dev.belay.persistence.raft.store.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Erases trimmed data from one voter's disk (safety rule 52). Deleted rows stay in the store's
 * file, and their commands in the Raft log. The voter therefore takes a Raft snapshot, which ends
 * the log, and builds a new store from it. Only the thread that applies entries may call this
 * class, except for {@link #isDue}.
 */
final class StoreScrub {
    private final StoreDirectory directory;
    private volatile long wantedOffset;
    private volatile long doneOffset;

    /** How far the snapshot that is being written is scrubbed, if a store is built from it. */
    private OptionalLong pendingOffset = OptionalLong.empty();

    StoreScrub(StoreDirectory directory) {
        this.directory = directory;
    }

    void onStoreOpened() {
        doneOffset = directory.scrubbedTo();
        pendingOffset = OptionalLong.empty();
    }

    void onApplied(JournalReply.Extent extent) {
        wantedOffset = extent.scrubbedTo();
    }

    boolean isDue() {
        return wantedOffset > doneOffset;
    }

    /** Returns where to build a store from the snapshot that begins now. */
    Optional<Path> onSnapshotBeginning() {
        pendingOffset = isDue() ? OptionalLong.of(wantedOffset) : OptionalLong.empty();
        return Optional.of(directory.rewrittenFile()).filter(_ -> pendingOffset.isPresent());
    }

    boolean hasNewStore() {
        return pendingOffset.isPresent();
    }

    /** Applies the entries to the new store that have arrived since its snapshot began. */
    void catchUp(RaftLog log, TermIndex lastApplied, JournalSettings settings) throws IOException {
        try (var store = JournalStore.open(directory.rewrittenFile())) {
            var logic = new JournalLogic(store, settings.voters().keySet());
            for (long index = store.lastApplied().orElseThrow().getIndex() + 1;
                    index <= lastApplied.getIndex();
                    index++) {
                var entry = Objects.requireNonNull(log.get(index));
                if (entry.hasStateMachineLogEntry()) {
                    logic.apply(index, entry.getStateMachineLogEntry().getLogData().toByteArray());
                } else if (entry.hasConfigurationEntry() && settings.hasDynamicVoters()) {
                    logic.setVoters(
                            entry.getConfigurationEntry().getPeersList().stream()
                                    .map(peer -> peer.getId().toStringUtf8())
                                    .toList());
                }
            }
            store.setLastApplied(lastApplied);
            store.sync();
        }
    }

    /** Call this once the new store is in use, and the older snapshots are deleted. */
    void finish() throws IOException {
        doneOffset = pendingOffset.orElseThrow();
        pendingOffset = OptionalLong.empty();
        directory.markScrubbed(doneOffset);
    }
}
