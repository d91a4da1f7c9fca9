package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import dev.belay.model.WireNames;
import dev.belay.persistence.kryo.DecisionTypes;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.JournalLogic;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.JournalStore;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.voter.RaftLogFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.BootstrapSetup;
import org.apache.pekko.persistence.PersistentRepr;
import org.apache.pekko.serialization.SerializationExtension;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that this build can replay the Raft logs written by earlier releases. The resulting events
 * must match each release's {@code events.json}. {@code Format1DataTest} covers all of a cluster's
 * stored data, but needs QEMU.
 */
class ReleasedLogTest {
    private static final Path RELEASES_DIR = Path.of("../src/test/releases").toAbsolutePath();

    @TempDir Path directory;

    @Test
    void readsLogOfLatestRelease() throws Exception {
        appliesAllCommandsAndReadsAllEvents("0.4.0");
    }

    @Test
    void readsAccountsLogOfLatestRelease() throws Exception {
        appliesAllCommandsAndReadsAllEvents("0.4.0/accounts");
    }

    /** The first release has no version number, and is named after its commit. */
    @Tag("update")
    @ParameterizedTest
    @ValueSource(strings = {"126c844", "0.1.0", "0.2.0", "0.3.0"})
    void appliesAllCommandsAndReadsAllEvents(String release) throws Exception {
        var eventTypeMatcher =
                Pattern.compile("\"event\":\\{\"type\":\"(\\w+)\"")
                        .matcher(
                                Files.readString(
                                        RELEASES_DIR.resolve(release).resolve("events.json")));

        assertThat(replayedEventTypes(release))
                .isNotEmpty()
                .isEqualTo(
                        eventTypeMatcher
                                .results()
                                .map((MatchResult match) -> match.group(1))
                                .toList());
    }

    private List<String> replayedEventTypes(String release) throws Exception {
        var config =
                ConfigFactory.parseString("belay.kryo.types += " + DecisionTypes.class.getName())
                        .withFallback(ConfigFactory.load())
                        .resolve();
        var setup = BootstrapSetup.create(config).and(KryoSerializer.setup());
        var system = ActorSystem.create("Released", setup);
        try {
            var serialization = SerializationExtension.get(system);
            return replayLog(release).stream()
                    .map(entry -> entry.event().bytes())
                    .map(bytes -> serialization.deserialize(bytes, PersistentRepr.class).get())
                    .map(event -> WireNames.of(event.payload().getClass()))
                    .toList();
        } finally {
            system.terminate();
        }
    }

    private List<HistoryEntry> replayLog(String release) throws Exception {
        try (var store = JournalStore.open(directory.resolve("journal.mv"))) {
            var logic = new JournalLogic(store, List.of("alpha", "bravo", "witness"));
            for (var entry : readLog(release, "bravo")) {
                if (entry.hasStateMachineLogEntry()) {
                    var command = entry.getStateMachineLogEntry().getLogData().toByteArray();
                    assertThat(ReplyCodec.decode(logic.apply(entry.getIndex(), command)))
                            .isNotInstanceOf(JournalReply.Malformed.class);
                }
            }
            return ((JournalReply.History) logic.query(new Query.History(1, 1000, 1 << 24)))
                    .entries();
        }
    }

    private List<LogEntryProto> readLog(String release, String voter)
            throws IOException, InterruptedException {
        var archive = RELEASES_DIR.resolve(release).resolve("data.tar.xz").toString();
        var tar =
                new ProcessBuilder("tar", "xJf", archive, voter + "/data/journal/raft")
                        .directory(directory.toFile())
                        .inheritIO()
                        .start();
        assertThat(tar.waitFor()).isZero();
        var entries = new ArrayList<LogEntryProto>();
        try (var files = Files.walk(directory)) {
            var metaFile =
                    files.filter(file -> file.endsWith("raft-meta")).findFirst().orElseThrow();
            new RaftLogFiles(metaFile.resolveSibling("")).forEachEntry(entries::add);
        }
        return entries;
    }
}
