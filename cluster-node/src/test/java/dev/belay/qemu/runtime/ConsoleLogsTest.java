package dev.belay.qemu.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.replica.ConsoleLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each replica (process) of a VM has its own console log. A higher epoch means a newer replica. */
class ConsoleLogsTest {
    private static final VmName WEB = new VmName("web");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private ReplicaFiles createReplicaWithLog(VmName vm, int epoch, String text)
            throws IOException {
        var files = ReplicaFiles.of(dir, vm, new Epoch(epoch));
        Files.createDirectories(files.dir());
        Files.writeString(files.serialLog(), text);
        return files;
    }

    private Optional<String> latestLog(VmName vm) throws IOException {
        return ConsoleLogs.readLatest(dir, vm).map(ConsoleLog::text);
    }

    @Test
    void readsLatestNonEmptyLog() throws IOException {
        assertThat(latestLog(WEB)).isEmpty();
        createReplicaWithLog(WEB, 9, "the first\n");
        createReplicaWithLog(WEB, 10, "the second\n");
        createReplicaWithLog(WEB, 11, "");

        assertThat(latestLog(WEB)).hasValue("the second\n");
        assertThat(latestLog(new VmName("web-2"))).isEmpty();
    }

    @Test
    void keepsLastLogAfterReplicaIsDeleted() throws IOException {
        createReplicaWithLog(WEB, 1, "old\n").delete();
        createReplicaWithLog(WEB, 2, "kernel panic\n").delete();
        createReplicaWithLog(WEB, 3, "").delete();

        assertThat(ConsoleLogs.readLatest(dir, WEB))
                .hasValue(new ConsoleLog(new Epoch(2), "kernel panic\n"));
        assertThat(ReplicaFiles.listAll(dir)).isEmpty();
        try (var savedLogs = Files.list(dir.resolve("consoles"))) {
            assertThat(savedLogs)
                    .singleElement()
                    .satisfies(file ->
                            assertThat(Files.getPosixFilePermissions(file))
                                    .isEqualTo(PosixFilePermissions.fromString("rw-------")));
        }
    }

    @Test
    void limitsSizeAndNumberOfSavedLogs() throws IOException {
        createReplicaWithLog(WEB, 1, "x".repeat(ConsoleLog.MAX_BYTES) + "the end").delete();
        assertThat(latestLog(WEB).orElseThrow()).hasSize(ConsoleLog.MAX_BYTES).endsWith("xthe end");

        for (int i = 0; i < 70; i++) {
            createReplicaWithLog(new VmName("vm-" + i), 1, "hello\n").delete();
        }
        try (var savedLogs = Files.list(dir.resolve("consoles"))) {
            assertThat(savedLogs).hasSize(64);
        }
    }

    @Test
    void includesRotatedLog() throws IOException {
        var files = createReplicaWithLog(WEB, 1, "and after\n");
        Files.writeString(ReplicaLogRotator.rotatedFile(files.serialLog()), "before ");

        assertThat(latestLog(WEB)).hasValue("before and after\n");
    }
}
