package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.persistence.raft.store.StoreDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the marker files that must survive a power cut. */
class DurableMarkersTest {
    @Test
    void syncsMarkersAndTheirDirectories(@TempDir Path directory) throws IOException {
        var voter =
                new VoterDirectory(
                        JournalSettings.of("alpha", Map.of("alpha", "127.0.0.1:1"), directory));
        var store = voter.storeDirectory();
        var events = directory.resolve("events.jfr");
        try (var recording = new Recording()) {
            recording.enable("jdk.FileForce").withoutThreshold();
            recording.start();
            voter.markResyncing();
            new StoreDirectory(store).open(Optional.empty()).close();
            recording.dump(events);
        }

        assertThat(RecordingFile.readAllEvents(events))
                .map(event -> event.getString("path"))
                .contains(
                        directory.resolve("begins-anew.new").toString(),
                        directory.toString(),
                        store.resolve("opened-at-boot.new").toString(),
                        store.toString());
    }

    @Test
    void discardsStoreOfEarlierBootOnlyOnce(@TempDir Path directory) throws IOException {
        var store = new StoreDirectory(directory);
        var discarded = directory.resolve("journal.mv.damaged");
        store.open(Optional.empty()).close();
        Files.writeString(directory.resolve("opened-at-boot"), "an earlier boot");

        store.open(Optional.empty()).close();
        assertThat(Files.deleteIfExists(discarded)).isTrue();

        store.open(Optional.empty()).close();
        assertThat(discarded).doesNotExist();
    }
}
