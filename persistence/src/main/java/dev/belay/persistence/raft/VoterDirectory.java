package dev.belay.persistence.raft;

import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.apache.ratis.protocol.RaftGroupId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a voter has on its disk: log, store, and what it is to remember at its next start. */
final class VoterDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(VoterDirectory.class);

    private final Path directory;
    private final VoterAges ages;

    VoterDirectory(Path directory) {
        this.directory = directory;
        ages = new VoterAges(directory.resolve("voters-ages"));
    }

    VoterAges ages() {
        return ages;
    }

    Path storeDirectory() {
        return directory.resolve("store");
    }

    private Path raftDirectory() {
        return raftDirectory(RatisConfig.GROUP);
    }

    private Path raftDirectory(RaftGroupId group) {
        return directory.resolve("raft").resolve(group.getUuid().toString());
    }

    /** Takes over the log of an earlier version, which finds none from then on. */
    void migrateLegacyLog() throws IOException {
        var legacyDirectory = raftDirectory(RatisConfig.LEGACY_GROUP);
        if (Files.exists(legacyDirectory) && !Files.exists(raftDirectory())) {
            Files.move(legacyDirectory, raftDirectory(), StandardCopyOption.ATOMIC_MOVE);
            LOG.info("Migrated the cluster log in {} from an earlier version", directory);
        }
    }

    /** The folder with the files of the Raft log. */
    Path logDirectory() {
        return raftDirectory().resolve("current");
    }

    boolean hasLog() {
        return Files.exists(logDirectory().resolve("raft-meta"));
    }

    /** Takes away what a start that was cut short has left. */
    void deleteLeftovers() throws IOException {
        if (!hasLog() || Files.exists(obsoleteMarker())) {
            // A store without its log belongs to another history, and a log that was never begun
            // to none.
            Directories.delete(storeDirectory());
            Directories.delete(raftDirectory());
            Files.deleteIfExists(rollbackMarker());
            Files.deleteIfExists(obsoleteMarker());
        }
        // Parts of snapshots that never became whole; nobody else takes them away.
        Directories.delete(raftDirectory().resolve("tmp"));
    }

    /** Gives up what another voter stored here: this node has a new vote, under a new id. */
    void assignTo(String id) throws IOException {
        var ownerFile = directory.resolve("voter-id");
        if (Files.exists(ownerFile) && !Files.readString(ownerFile).strip().equals(id)) {
            markLogObsolete();
            deleteLeftovers();
            clearResyncMarker();
        }
        DurableFile.write(ownerFile, id);
    }

    /** Whether the folder was found to be set back, and the others still count this voter. */
    boolean wasRolledBack() {
        return Files.exists(rollbackMarker());
    }

    /** Remembers it, as the voter may be older at its next start than the others know. */
    void markRolledBack() throws IOException {
        DurableFile.write(rollbackMarker(), "");
    }

    private Path rollbackMarker() {
        return directory.resolve("was-set-back");
    }

    /** Gives up the log: the next start finds none. The others must have let this voter go. */
    void markLogObsolete() throws IOException {
        DurableFile.write(obsoleteMarker(), "");
    }

    private Path obsoleteMarker() {
        return directory.resolve("log-is-obsolete");
    }

    /** Whether this voter forgot what it stored, and is not counted again yet. */
    boolean isResyncing() {
        return Files.exists(resyncMarker());
    }

    void markResyncing() throws IOException {
        Files.createDirectories(directory);
        Files.writeString(resyncMarker(), "");
    }

    void clearResyncMarker() throws IOException {
        Files.deleteIfExists(resyncMarker());
    }

    private Path resyncMarker() {
        return directory.resolve("begins-anew");
    }

    /**
     * Gives this voter more time before it stands for election at its next start. An operator has
     * readmitted it though it has its data. It asks to be counted again when it starts, but whoever
     * stands for election and is not counted is closed.
     */
    void markRemoved() {
        try {
            Files.writeString(removedMarker(), "");
        } catch (IOException e) {
            LOG.warn("Cannot record that this node was removed from the voters", e);
        }
    }

    /** Whether nobody counted this voter when it ran last. Only the first call says so. */
    boolean consumeRemovedMarker() throws IOException {
        return Files.deleteIfExists(removedMarker());
    }

    private Path removedMarker() {
        return directory.resolve("was-not-counted");
    }
}
