package dev.belay.persistence.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.persistence.kryo.testing.RandomValueGenerator;
import dev.belay.persistence.kryo.testing.ReleaseClassLoader;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.store.JournalLogic;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.JournalStore;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.SnapshotFile;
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
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that this build and the previous release can be voters in the same cluster during a
 * rolling upgrade. The test loads the previous release's classes from its jars.
 */
@Tag("update")
class ReleasedVotersTest {
    // The class and method names in strings refer to the previous release, so do not update them
    // when renaming.
    private static final String RAFT_PACKAGE = "dev.belay.persistence.raft.";
    private static final int SAMPLE_COUNT = 2000;
    private static final List<String> VOTER_NAMES = List.of("alpha", "bravo", "web");
    private static final ReleaseClassLoader PREVIOUS_RELEASE =
            ReleaseClassLoader.forPreviousRelease();

    private static final Set<Class<?>> NEWEST_VERSION_TYPES =
            Set.of(
                    Command.Trim.class,
                    Command.Scrub.class,
                    Query.Extent.class,
                    Query.Entities.class,
                    Query.Archive.class,
                    JournalReply.Trimmed.class,
                    JournalReply.Extent.class,
                    JournalReply.Entities.class,
                    JournalReply.Archived.class);

    /**
     * Excludes messages that raise, report or need a newer cluster version. They are sent only once
     * all nodes run the current build.
     */
    private static final Predicate<Object> SUPPORTED_BY_PREVIOUS_RELEASE =
            value ->
                    !NEWEST_VERSION_TYPES.contains(value.getClass())
                            && !(value instanceof Command.UpgradeVersion(var next)
                                    && next > ClusterVersion.OLDEST)
                            && !(value instanceof JournalReply.Status(_, _, var version)
                                    && version > ClusterVersion.OLDEST);

    @TempDir Path directory;

    @AfterAll
    static void close() throws IOException {
        PREVIOUS_RELEASE.close();
    }

    private static Method previousReleaseMethod(
            String className, String name, Class<?>... parameterTypes)
            throws ReflectiveOperationException {
        var method =
                PREVIOUS_RELEASE
                        .loadClass(RAFT_PACKAGE + className)
                        .getDeclaredMethod(name, parameterTypes);
        method.setAccessible(true);
        return method;
    }

    private static byte[] roundTripThroughPreviousRelease(String codec, byte[] bytes)
            throws ReflectiveOperationException {
        var decode = previousReleaseMethod(codec, "decode", byte[].class);
        var decoded = decode.invoke(null, bytes);
        return (byte[])
                previousReleaseMethod(codec, "encode", decode.getReturnType())
                        .invoke(null, decoded);
    }

    @Test
    void previousReleaseDecodesMessagesOfCurrentBuild() throws Exception {
        for (var bytes : commandsFromCurrentBuild()) {
            assertThat(roundTripThroughPreviousRelease("codec.CommandCodec", bytes))
                    .isEqualTo(bytes);
        }
        var generator = new RandomValueGenerator(new Random(1));
        for (int i = 0; i < SAMPLE_COUNT; i++) {
            var query = (Query) generator.generate(Query.class);
            if (SUPPORTED_BY_PREVIOUS_RELEASE.test(query)) {
                var bytes = QueryCodec.encode(query);
                assertThat(roundTripThroughPreviousRelease("codec.QueryCodec", bytes))
                        .isEqualTo(bytes);
            }
            var reply = (JournalReply) generator.generate(JournalReply.class);
            if (SUPPORTED_BY_PREVIOUS_RELEASE.test(reply)) {
                var bytes = ReplyCodec.encode(reply);
                assertThat(roundTripThroughPreviousRelease("store.ReplyCodec", bytes))
                        .as("%s", reply)
                        .isEqualTo(bytes);
            }
        }
    }

    private static List<byte[]> commandsFromCurrentBuild() {
        var generator = new RandomValueGenerator(new Random(2));
        var commands = new ArrayList<byte[]>();
        while (commands.size() < SAMPLE_COUNT) {
            var command = (Command) generator.generate(Command.class);
            if (SUPPORTED_BY_PREVIOUS_RELEASE.test(command)) {
                var request = new CommandCodec.Request(new UUID(2, commands.size()), command);
                commands.add(CommandCodec.encode(request));
            }
        }
        return commands;
    }

    private static List<byte[]> commandsFromPreviousRelease() throws ReflectiveOperationException {
        var requestClass = PREVIOUS_RELEASE.loadClass(RAFT_PACKAGE + "codec.CommandCodec$Request");
        var constructor =
                requestClass.getDeclaredConstructor(
                        Arrays.stream(requestClass.getRecordComponents())
                                .map(RecordComponent::getType)
                                .toArray(Class<?>[]::new));
        constructor.setAccessible(true);
        var encode = previousReleaseMethod("codec.CommandCodec", "encode", requestClass);
        var generator = new RandomValueGenerator(new Random(2));
        var commands = new ArrayList<byte[]>();
        while (commands.size() < SAMPLE_COUNT) {
            var command =
                    generator.generate(PREVIOUS_RELEASE.loadClass(RAFT_PACKAGE + "codec.Command"));
            if (SUPPORTED_BY_PREVIOUS_RELEASE.test(command)) {
                commands.add(
                        (byte[])
                                encode.invoke(
                                        null,
                                        constructor.newInstance(
                                                new UUID(2, commands.size()), command)));
            }
        }
        return commands;
    }

    /** Any difference would make the voters diverge silently. */
    @Test
    void bothBuildsReachSameState() throws Exception {
        var commands = commandsFromPreviousRelease();
        commands.addAll(commandsFromCurrentBuild());

        var previousReleaseSnapshot = writeSnapshotWithPreviousRelease(commands);
        var currentSnapshot = writeSnapshotWithCurrentBuild(commands);

        assertThat(currentSnapshot).hasSameBinaryContentAs(previousReleaseSnapshot);
        assertThat(Files.size(currentSnapshot)).isGreaterThan(SAMPLE_COUNT);
        assertPreviousReleaseCanRestore(currentSnapshot);
        var store = directory.resolve("from-release.mv");
        SnapshotFile.restore(previousReleaseSnapshot, store);
        assertThat(store).exists();
    }

    private Path writeSnapshotWithCurrentBuild(List<byte[]> commands) throws IOException {
        var file = directory.resolve("current.snapshot");
        try (var store = JournalStore.open(directory.resolve("current.mv"))) {
            var logic = new JournalLogic(store, VOTER_NAMES);
            for (int i = 0; i < commands.size(); i++) {
                logic.apply(i + 1L, commands.get(i));
            }
            try (var view = store.openView()) {
                SnapshotFile.write(view, file);
            }
        }
        return file;
    }

    private Path writeSnapshotWithPreviousRelease(List<byte[]> commands) throws Exception {
        var file = directory.resolve("released.snapshot");
        var storeClass = PREVIOUS_RELEASE.loadClass(RAFT_PACKAGE + "store.JournalStore");
        try (var store =
                (AutoCloseable)
                        previousReleaseMethod("store.JournalStore", "open", Path.class)
                                .invoke(null, directory.resolve("released.mv"))) {
            var constructor =
                    PREVIOUS_RELEASE
                            .loadClass(RAFT_PACKAGE + "store.JournalLogic")
                            .getDeclaredConstructor(storeClass, Collection.class);
            constructor.setAccessible(true);
            var logic = constructor.newInstance(store, VOTER_NAMES);
            var apply =
                    previousReleaseMethod("store.JournalLogic", "apply", long.class, byte[].class);
            for (int i = 0; i < commands.size(); i++) {
                apply.invoke(logic, i + 1L, commands.get(i));
            }
            try (var view =
                    (AutoCloseable)
                            previousReleaseMethod("store.JournalStore", "openView").invoke(store)) {
                previousReleaseMethod("store.SnapshotFile", "write", view.getClass(), Path.class)
                        .invoke(null, view, file);
            }
        }
        return file;
    }

    /** Fails if the snapshot contains a table that the previous release does not support. */
    private void assertPreviousReleaseCanRestore(Path snapshot) throws Exception {
        var store = directory.resolve("restored.mv");
        previousReleaseMethod("store.SnapshotFile", "restore", Path.class, Path.class)
                .invoke(null, snapshot, store);
        assertThat(store).exists();
    }
}
