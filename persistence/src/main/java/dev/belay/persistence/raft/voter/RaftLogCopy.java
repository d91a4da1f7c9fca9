package dev.belay.persistence.raft.voter;

import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.JournalLogic;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.JournalStore;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.SnapshotFile;
import dev.belay.persistence.raft.store.StoreDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.util.MD5FileUtil;

/**
 * A working copy of a stopped voter's state, which can be extended and saved as the start of a new
 * Raft group. The voter's own files are only read.
 *
 * <p>The copy includes the entries that the voter had not yet marked as committed, because the
 * leader may have committed them and acted on them.
 */
public final class RaftLogCopy implements AutoCloseable {
    private static final int ENTRIES_PER_COMMIT = 256;

    private final Path workDirectory;
    private final JournalStore store;
    private final JournalLogic logic;
    private TermIndex last;
    private boolean hasOtherVoters;

    private RaftLogCopy(Path workDirectory, JournalStore store) {
        this.workDirectory = workDirectory;
        this.store = store;
        logic = new JournalLogic(store, List.of());
        last = store.lastApplied().orElse(TermIndex.valueOf(1, -1));
    }

    public static boolean hasLog(JournalSettings settings) {
        return new VoterDirectory(settings).hasLog();
    }

    /** Returns whether the voter has detected a rollback, or has not finished a resync. */
    public static boolean isKnownToLackEntries(JournalSettings settings) {
        var directory = new VoterDirectory(settings);
        return directory.wasRolledBack() || directory.isResyncing();
    }

    /** Rebuilds the state from the snapshot and the log, because a crash can damage the store. */
    public static RaftLogCopy read(JournalSettings settings) throws IOException {
        var source = new VoterDirectory(settings);
        var workDirectory = settings.directory().resolve("recovery.tmp");
        Directories.delete(workDirectory);
        var _ = source.spareSnapshot().repair();
        var copy =
                new RaftLogCopy(
                        workDirectory,
                        new StoreDirectory(workDirectory).open(source.latestSnapshot()));
        try {
            if (source.hasLog()) {
                copy.replay(source.logDirectory());
            }
            return copy;
        } catch (IOException | RuntimeException e) {
            copy.close();
            throw new IOException(
                    "Cannot read the cluster log in %s: %s"
                            .formatted(settings.directory(), e.getMessage()),
                    e);
        }
    }

    private void replay(Path logDirectory) throws IOException {
        var files = new RaftLogFiles(logDirectory);
        // Unknown voters must not keep the operator from recovering.
        hasOtherVoters = files.isConfigurationDamaged();
        files.storedConfiguration().ifPresent(this::readVoters);
        files.forEachEntry(this::replayEntry);
    }

    private void replayEntry(LogEntryProto entry) {
        if (entry.getIndex() <= last.getIndex()) {
            return;
        }
        if (entry.getIndex() != last.getIndex() + 1) {
            throw new IllegalStateException("entry %d is missing".formatted(last.getIndex() + 1));
        }
        last = TermIndex.valueOf(entry);
        if (entry.hasStateMachineLogEntry()) {
            logic.apply(
                    entry.getIndex(), entry.getStateMachineLogEntry().getLogData().toByteArray());
        } else if (entry.hasConfigurationEntry()) {
            readVoters(entry);
        }
        if (entry.getIndex() % ENTRIES_PER_COMMIT == 0) {
            store.commit();
        }
    }

    private void readVoters(LogEntryProto entry) {
        var configuration = entry.getConfigurationEntry();
        hasOtherVoters = configuration.getPeersCount() > 1 || configuration.getOldPeersCount() > 1;
    }

    /** Returns whether the latest Raft configuration has more than one voter. */
    public boolean hasOtherVoters() {
        return hasOtherVoters;
    }

    public JournalReply query(Query query) {
        return query instanceof Query.Archive read ? archive().find(read) : logic.query(query);
    }

    public DamageNotice damageNotice() {
        return DamageNotice.in(workDirectory.resolveSibling(""));
    }

    public ArchiveDirectory archive() {
        return ArchiveDirectory.in(workDirectory.resolveSibling(""));
    }

    /** Applies a command to the copy, and throws if it is rejected. */
    public void apply(Command command) throws IOException {
        last = TermIndex.valueOf(last.getTerm(), last.getIndex() + 1);
        var request = CommandCodec.encode(new CommandCodec.Request(UUID.randomUUID(), command));
        var reply = ReplyCodec.decode(logic.apply(last.getIndex(), request));
        if (last.getIndex() % ENTRIES_PER_COMMIT == 0 || command instanceof Command.Trim) {
            store.commit();
        }
        if (!(reply instanceof JournalReply.Done)) {
            throw new IOException("The cluster log rejected a change: " + reply);
        }
    }

    /**
     * Durably saves the copy as a voter's snapshot. That voter has no Raft configuration yet, and
     * takes it from its settings.
     */
    public void saveAs(JournalSettings settings) throws IOException {
        var target = new VoterDirectory(settings);
        var snapshot =
                Files.createDirectories(target.snapshotDirectory())
                        .resolve(
                                SimpleStateMachineStorage.getSnapshotFileName(
                                        last.getTerm(), last.getIndex()));
        store.setLastApplied(last);
        try (var view = store.openView()) {
            SnapshotFile.write(view, snapshot);
        }
        MD5FileUtil.saveMD5File(
                snapshot.toFile(), MD5FileUtil.computeMd5ForFile(snapshot.toFile()));
        DurableFile.write(
                target.logDirectory().resolve("raft-meta"),
                "term=" + last.getTerm() + "\nvotedFor=\n");
        archive().linkInto(ArchiveDirectory.in(settings.directory()));
        RaftFileSync.syncRecursively(settings.directory());
        DurableFile.force(settings.directory().resolve(".."));
    }

    @Override
    public void close() throws IOException {
        store.closeWithoutCommit();
        Directories.delete(workDirectory);
    }
}
