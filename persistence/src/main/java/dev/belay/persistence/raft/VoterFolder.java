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
final class VoterFolder {
    private static final Logger LOG = LoggerFactory.getLogger(VoterFolder.class);

    private final Path folder;
    private final VoterAges ages;

    VoterFolder(Path folder) {
        this.folder = folder;
        ages = new VoterAges(folder.resolve("voters-ages"));
    }

    VoterAges ages() {
        return ages;
    }

    Path store() {
        return folder.resolve("store");
    }

    private Path raft() {
        return raft(RatisConfig.GROUP);
    }

    private Path raft(RaftGroupId group) {
        return folder.resolve("raft").resolve(group.getUuid().toString());
    }

    /** Takes over the log of an earlier version, which finds none from then on. */
    void takeOver() throws IOException {
        var earlier = raft(RatisConfig.FIRST_GROUP);
        if (Files.exists(earlier) && !Files.exists(raft())) {
            Files.move(earlier, raft(), StandardCopyOption.ATOMIC_MOVE);
            LOG.info("Migrated the cluster log in {} from an earlier version", folder);
        }
    }

    /** The folder with the files of the Raft log. */
    Path log() {
        return raft().resolve("current");
    }

    boolean hasLog() {
        return Files.exists(log().resolve("raft-meta"));
    }

    /** Takes away what a start that was cut short has left. */
    void clear() throws IOException {
        if (!hasLog() || Files.exists(obsolete())) {
            // A store without its log belongs to another history, and a log that was never begun
            // to none.
            Directories.delete(store());
            Directories.delete(raft());
            Files.deleteIfExists(setBack());
            Files.deleteIfExists(obsolete());
        }
        // Parts of snapshots that never became whole; nobody else takes them away.
        Directories.delete(raft().resolve("tmp"));
    }

    /** Gives up what another voter stored here: this node has a new vote, under a new id. */
    void belongTo(String id) throws IOException {
        var owner = folder.resolve("voter-id");
        if (Files.exists(owner) && !Files.readString(owner).strip().equals(id)) {
            giveUpLog();
            clear();
            forgetThatItBeganAnew();
        }
        DurableFile.write(owner, id);
    }

    /** Whether the folder was found to be set back, and the others still count this voter. */
    boolean wasSetBack() {
        return Files.exists(setBack());
    }

    /** Remembers it, as the voter may be older at its next start than the others know. */
    void rememberThatItWasSetBack() throws IOException {
        DurableFile.write(setBack(), "");
    }

    private Path setBack() {
        return folder.resolve("was-set-back");
    }

    /** Gives up the log: the next start finds none. The others must have let this voter go. */
    void giveUpLog() throws IOException {
        DurableFile.write(obsolete(), "");
    }

    private Path obsolete() {
        return folder.resolve("log-is-obsolete");
    }

    /** Whether this voter forgot what it stored, and is not counted again yet. */
    boolean beginsAnew() {
        return Files.exists(anew());
    }

    void rememberThatItBeginsAnew() throws IOException {
        Files.createDirectories(folder);
        Files.writeString(anew(), "");
    }

    void forgetThatItBeganAnew() throws IOException {
        Files.deleteIfExists(anew());
    }

    private Path anew() {
        return folder.resolve("begins-anew");
    }

    /**
     * Gives this voter more time before it stands for election at its next start. An operator has
     * readmitted it though it has its data. It asks to be counted again when it starts, but whoever
     * stands for election and is not counted is closed.
     */
    void rememberThatItWasNotCounted() {
        try {
            Files.writeString(uncounted(), "");
        } catch (IOException e) {
            LOG.warn("Cannot record that this node was removed from the voters", e);
        }
    }

    /** Whether nobody counted this voter when it ran last. Only the first call says so. */
    boolean wasNotCounted() throws IOException {
        return Files.deleteIfExists(uncounted());
    }

    private Path uncounted() {
        return folder.resolve("was-not-counted");
    }
}
