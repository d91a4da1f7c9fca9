package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.ClusterVersion;
import dev.belay.persistence.kryo.testing.AnyValue;
import dev.belay.persistence.kryo.testing.ReleasedBuild;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Voters of the release before this one, whose own classes are at work here, work with those of
 * this build until the cluster has the next version.
 */
@Tag("update")
class ReleasedVotersTest {
    // Names in strings are those in the last release's jars. They do not follow renames.
    private static final String RAFT = "dev.belay.persistence.raft.";
    private static final int VALUES = 2000;
    private static final List<String> VOTERS = List.of("alpha", "bravo", "web");
    private static final ReleasedBuild RELEASED = ReleasedBuild.last();

    /** What is said only from the next version on, or, as for Raise, to get there. */
    private static final Predicate<Object> UNDERSTOOD =
            value ->
                    !(value instanceof Command.RaiseVersion)
                            && !(value instanceof Reply.Status(_, _, var version)
                                    && version != ClusterVersion.FIRST);

    @TempDir Path folder;

    @AfterAll
    static void close() throws IOException {
        RELEASED.close();
    }

    private static Method method(String type, String name, Class<?>... of)
            throws ReflectiveOperationException {
        var method = RELEASED.loadClass(RAFT + type).getDeclaredMethod(name, of);
        method.setAccessible(true);
        return method;
    }

    /** Reads the bytes and writes them again. */
    private static byte[] again(String codec, byte[] bytes)
            throws ReflectiveOperationException {
        var decode = method(codec, "decode", byte[].class);
        var read = decode.invoke(null, bytes);
        return (byte[]) method(codec, "encode", decode.getReturnType()).invoke(null, read);
    }

    @Test
    void votersOfTheLastReleaseReadWhatThisBuildSays() throws Exception {
        for (var bytes : currentCommands()) {
            assertThat(again("CommandCodec", bytes)).isEqualTo(bytes);
        }
        var values = new AnyValue(new Random(1));
        for (int k = 0; k < VALUES; k++) {
            var query = QueryCodec.encode((Query) values.of(Query.class));
            assertThat(again("QueryCodec", query)).isEqualTo(query);
            var reply = (Reply) values.of(Reply.class);
            if (UNDERSTOOD.test(reply)) {
                var bytes = ReplyCodec.encode(reply);
                assertThat(again("ReplyCodec", bytes)).as("%s", reply).isEqualTo(bytes);
            }
        }
    }

    private static List<byte[]> currentCommands() {
        var values = new AnyValue(new Random(2));
        var all = new ArrayList<byte[]>();
        while (all.size() < VALUES) {
            var command = (Command) values.of(Command.class);
            if (UNDERSTOOD.test(command)) {
                var request = new CommandCodec.Request(new UUID(2, all.size()), command);
                all.add(CommandCodec.encode(request));
            }
        }
        return all;
    }

    private static List<byte[]> releasedCommands() throws ReflectiveOperationException {
        var request = RELEASED.loadClass(RAFT + "CommandCodec$Request");
        var make =
                request.getDeclaredConstructor(
                        Arrays.stream(request.getRecordComponents())
                                .map(RecordComponent::getType)
                                .toArray(Class<?>[]::new));
        make.setAccessible(true);
        var encode = method("CommandCodec", "encode", request);
        var values = new AnyValue(new Random(2));
        var all = new ArrayList<byte[]>();
        while (all.size() < VALUES) {
            var command = values.of(RELEASED.loadClass(RAFT + "Command"));
            if (UNDERSTOOD.test(command)) {
                all.add(
                        (byte[])
                                encode.invoke(
                                        null, make.newInstance(new UUID(2, all.size()), command)));
            }
        }
        return all;
    }

    /** One that differed would fall apart from the others, and nobody would notice. */
    @Test
    void votersOfBothBuildsComeToTheSameState() throws Exception {
        var commands = releasedCommands();
        commands.addAll(currentCommands());

        var released = releasedSnapshot(commands);
        var present = currentSnapshot(commands);

        assertThat(present).hasSameBinaryContentAs(released);
        assertThat(Files.size(present)).isGreaterThan(VALUES);
        restored(present);
        var store = folder.resolve("from-release.mv");
        SnapshotFile.restore(released, store);
        assertThat(store).exists();
    }

    private Path currentSnapshot(List<byte[]> commands) throws IOException {
        var file = folder.resolve("current.snapshot");
        try (var store = JournalStore.open(folder.resolve("current.mv"))) {
            var logic = new JournalLogic(store, VOTERS);
            for (int k = 0; k < commands.size(); k++) {
                logic.apply(k + 1L, commands.get(k));
            }
            try (var view = store.view()) {
                SnapshotFile.write(view, file);
            }
        }
        return file;
    }

    private Path releasedSnapshot(List<byte[]> commands) throws Exception {
        var file = folder.resolve("released.snapshot");
        var type = RELEASED.loadClass(RAFT + "JournalStore");
        try (var store =
                (AutoCloseable)
                        method("JournalStore", "open", Path.class)
                                .invoke(null, folder.resolve("released.mv"))) {
            var make =
                    RELEASED.loadClass(RAFT + "JournalLogic")
                            .getDeclaredConstructor(type, Collection.class);
            make.setAccessible(true);
            var logic = make.newInstance(store, VOTERS);
            var apply = method("JournalLogic", "apply", long.class, byte[].class);
            for (int k = 0; k < commands.size(); k++) {
                apply.invoke(logic, k + 1L, commands.get(k));
            }
            try (var view = (AutoCloseable) method("JournalStore", "view").invoke(store)) {
                method("SnapshotFile", "write", view.getClass(), Path.class)
                        .invoke(null, view, file);
            }
        }
        return file;
    }

    /** Reads a snapshot, which fails where a table is not known. */
    private void restored(Path snapshot) throws Exception {
        var store = folder.resolve("restored.mv");
        method("SnapshotFile", "restore", Path.class, Path.class)
                .invoke(null, snapshot, store);
        assertThat(store).exists();
    }
}
