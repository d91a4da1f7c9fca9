package dev.belay.persistence.raft.voter;

import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.DamageNotice;
import dev.belay.persistence.raft.store.SpareSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.Optional;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages a Raft voter's directory, which contains the log, the store (the state built from the
 * log), and marker files that affect the voter's next start.
 */
final class VoterDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(VoterDirectory.class);

    private final Path directory;
    private final RaftGroupId groupId;
    private final FreshnessCounters freshnessCounters;

    VoterDirectory(JournalSettings settings) {
        directory = settings.directory();
        groupId = RatisConfig.groupId(settings);
        freshnessCounters = new FreshnessCounters(directory.resolve("voters-ages"));
    }

    /** Returns the per-voter counters that reveal a rollback of a voter's data. */
    FreshnessCounters freshnessCounters() {
        return freshnessCounters;
    }

    Path storeDirectory() {
        return directory.resolve("store");
    }

    private Path raftDirectory() {
        return raftDirectory(groupId);
    }

    private Path raftDirectory(RaftGroupId group) {
        return directory.resolve("raft").resolve(group.getUuid().toString());
    }

    /**
     * Moves an older Belay version's log into the directory of the current Raft group ID. The older
     * version cannot use the log afterward.
     */
    void migrateLegacyLog() throws IOException {
        var legacyDirectory = raftDirectory(RatisConfig.LEGACY_GROUP_ID);
        if (Files.exists(legacyDirectory) && !Files.exists(raftDirectory())) {
            Files.move(legacyDirectory, raftDirectory(), StandardCopyOption.ATOMIC_MOVE);
            LOG.info("Migrated the cluster log in {} from an earlier version", directory);
        }
    }

    Path logDirectory() {
        return raftDirectory().resolve("current");
    }

    Path snapshotDirectory() {
        return raftDirectory().resolve("sm");
    }

    SpareSnapshot spareSnapshot() {
        return new SpareSnapshot(snapshotDirectory(), DamageNotice.in(directory));
    }

    Optional<SingleFileSnapshotInfo> latestSnapshot() throws IOException {
        if (!Files.exists(snapshotDirectory())) {
            return Optional.empty();
        }
        try (var files = Files.list(snapshotDirectory())) {
            return files.filter(file ->
                            SimpleStateMachineStorage.SNAPSHOT_REGEX
                                    .matcher(file.toFile().getName())
                                    .matches())
                    .map(file ->
                            new SingleFileSnapshotInfo(
                                    new FileInfo(file, null),
                                    SimpleStateMachineStorage.getTermIndexFromSnapshotFile(
                                            file.toFile())))
                    .max(Comparator.comparingLong(SingleFileSnapshotInfo::getIndex));
        }
    }

    Path receivedSnapshotDirectory() {
        return raftDirectory().resolve("tmp");
    }

    boolean hasLog() {
        return Files.exists(logDirectory().resolve("raft-meta"));
    }

    /** Deletes an obsolete log and the remnants of an interrupted start. */
    void deleteLeftovers() throws IOException {
        if (!hasLog() || Files.exists(obsoleteMarker())) {
            // A store is invalid without its log, and a partly initialized log holds no entries.
            Directories.delete(storeDirectory());
            Directories.delete(ArchiveDirectory.in(directory).path());
            Directories.delete(raftDirectory());
            Files.deleteIfExists(rollbackMarker());
            Files.deleteIfExists(obsoleteMarker());
        }
        Directories.delete(receivedSnapshotDirectory());
        // Ratis would prefer the first voters that it stored to the settings and to a resync.
        Files.deleteIfExists(logDirectory().resolve("raft-meta.bootstrap"));
    }

    /** Assigns the directory to a voter ID, discarding any data stored under a different ID. */
    void assignTo(String id) throws IOException {
        var ownerFile = directory.resolve("voter-id");
        if (Files.exists(ownerFile) && !Files.readString(ownerFile).strip().equals(id)) {
            markLogObsolete();
            deleteLeftovers();
            clearResyncMarker();
        }
        DurableFile.write(ownerFile, id);
    }

    /**
     * Returns whether a rollback (a restore of this directory from an older copy) has been
     * detected, and the log has not been discarded yet.
     */
    boolean wasRolledBack() {
        return Files.exists(rollbackMarker());
    }

    /** Records a rollback durably, because it might not be detected again after a restart. */
    void markRolledBack() throws IOException {
        DurableFile.write(rollbackMarker(), "");
    }

    private Path rollbackMarker() {
        return directory.resolve("was-set-back");
    }

    /**
     * Marks the log for deletion at the next start. The voter must already have been removed from
     * the Raft configuration.
     */
    void markLogObsolete() throws IOException {
        DurableFile.write(obsoleteMarker(), "");
    }

    private Path obsoleteMarker() {
        return directory.resolve("log-is-obsolete");
    }

    /**
     * Returns whether this voter started with an empty log and is waiting to be added to the Raft
     * configuration.
     */
    boolean isResyncing() {
        return Files.exists(resyncMarker());
    }

    void markResyncing() throws IOException {
        DurableFile.write(resyncMarker(), "");
    }

    void clearResyncMarker() throws IOException {
        Files.deleteIfExists(resyncMarker());
    }

    private Path resyncMarker() {
        return directory.resolve("begins-anew");
    }

    /**
     * Records that a voter with intact data was removed from the Raft configuration. Ratis shuts
     * down a removed voter that starts an election. At the next start, this marker delays the
     * voter's first election, so that the voter can rejoin first.
     */
    void markRemoved() {
        try {
            Files.writeString(removedMarker(), "");
        } catch (IOException e) {
            LOG.warn("Cannot record that this node was removed from the voters", e);
        }
    }

    boolean consumeRemovedMarker() throws IOException {
        return Files.deleteIfExists(removedMarker());
    }

    private Path removedMarker() {
        return directory.resolve("was-not-counted");
    }
}
