package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.os.DurableFile;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.persistence.raft.voter.RaftLogCopy;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftLogCopyTest {
    /** The second recovery reads a snapshot and the entries after it. */
    @Test
    void eventsSurviveRepeatedAndInterruptedRecoveries(@TempDir Path directory) throws IOException {
        var voters = Map.of("alpha", "127.0.0.1:" + TestVoters.freePorts(1).getFirst());
        var settings = JournalSettings.of("alpha", voters, directory);
        for (long highest = 0; highest <= 4; highest += 2) {
            try (var journal = RaftJournal.start(settings, _ -> {})) {
                await().atMost(Duration.ofSeconds(60)).until(journal::isLeader);
                assertThat(journal.highestSequenceNr("vm|web").toCompletableFuture().join())
                        .isEqualTo(highest);
                journal.append(event(highest + 1)).toCompletableFuture().join();
            }
            try (var abandoned = RaftLogCopy.read(settings)) {
                abandoned.apply(event(100));
                abandoned.saveAs(newGroup(voters, directory));
            }
            DurableFile.write(
                    settings.directory().resolve("recovery.tmp/journal.mv"), "half written");
            try (var copy = RaftLogCopy.read(settings)) {
                copy.apply(event(highest + 2));
                settings = newGroup(voters, directory);
                copy.saveAs(settings);
            }
        }
    }

    private static JournalSettings newGroup(Map<String, String> voters, Path directory) {
        var id = UUID.randomUUID();
        return JournalSettings.of("alpha", voters, directory.resolve(id.toString()))
                .withBootstrapMode(JournalSettings.BootstrapMode.JOIN)
                .withRecoveryId(Optional.of(id));
    }

    private static Command.Append event(long sequenceNr) {
        return new Command.Append(
                "vm|web",
                "test",
                true,
                List.of(new StoredEvent(sequenceNr, new byte[1])),
                List.of());
    }
}
