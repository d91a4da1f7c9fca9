package dev.belay.qemu.disk;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that no write of the real QEMU bypasses the change map (safety rule 40). */
@Tag("disks")
@Timeout(120)
class RealChangeMapTest {
    private static final int CHUNK_BYTES = 256 * 1024;
    private static final int CHUNK_COUNT = 256;

    private final QemuSettings settings;
    private final ChangeMap map;

    RealChangeMapTest(@TempDir Path directory) throws IOException {
        settings = QemuLab.settings(directory, "changes", "BELAY_QEMU");
        map =
                ChangeMap.of(
                        Files.write(
                                directory.resolve("root.raw"),
                                new byte[CHUNK_COUNT * CHUNK_BYTES]));
        map.open();
    }

    private void runQemuIo(String options, List<String> commands) {
        var input =
                commands.stream()
                        .map("qemu-io disk \"%s\"\n"::formatted)
                        .collect(joining("", "", "quit\n"));
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        input,
                        List.of(
                                "env",
                                "LD_PRELOAD=" + settings.lseekPreloadLibrary(),
                                ChangeMap.environmentVariable(List.of(map)),
                                "sh",
                                "-c",
                                "exec \"$0\" -M none -display none -monitor stdio -blockdev \"$1\" >/dev/null",
                                settings.qemuBinary().toString(),
                                "driver=file,node-name=disk,discard=unmap,filename=%s,%s"
                                        .formatted(map.diskFile(), options)));
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"aio=native,cache.direct=on", "aio=threads,cache.direct=on", "aio=threads"})
    void everyKindOfWriteMarksExactlyItsChunks(String options) throws IOException {
        var kinds =
                List.of(
                        "write %d 8k",
                        "write -f %d 8k",
                        "writev %d 4k 4k",
                        "write -z %d 8k",
                        "write -z -u %d 8k",
                        "discard %d 8k",
                        "write %d 4097");
        var commands = new ArrayList<>(List.of("read 0 1M"));
        var expected = new BitSet();
        for (int i = 0; i < kinds.size(); i++) {
            // Each request crosses the border between two chunks.
            int chunk = 10 * (i + 1);
            commands.add(kinds.get(i).formatted(chunk * CHUNK_BYTES - 4096));
            expected.set(chunk - 1, chunk + 1);
        }
        var point = map.advance();

        runQemuIo(options, commands);

        assertThat(map.access(file -> file.changesSince(point)).toBitSet()).isEqualTo(expected);
    }

    /**
     * Of the exceptions, QEMU uses the first three only on streams, and the last changes no data.
     */
    @ParameterizedTest
    @ValueSource(strings = {"qemu-storage-daemon", "qemu-system-x86_64"})
    void libraryReplacesEveryWriteFunctionThatQemuImports(String program) {
        var imported =
                symbols(
                        "--undefined-only",
                        settings.qemuBinary().resolveSibling("../usr/bin/" + program));
        imported.removeIf(name ->
                !name.matches(
                        "(p|f|aio_)?write.*|.*fallocate.*|f?truncate.*|io_submit|lio_listio.*|copy_file_range|sendfile.*|.*splice"));
        imported.removeAll(symbols("--defined-only", settings.lseekPreloadLibrary()));

        assertThat(imported).containsOnly("write", "writev", "fwrite", "posix_fallocate64");
    }

    private static Set<String> symbols(String selection, Path binary) {
        return new HashSet<>(
                Tool.run(
                                Duration.ofMinutes(1),
                                List.of(
                                        "nm",
                                        "-D",
                                        "-j",
                                        "--without-symbol-versions",
                                        selection,
                                        binary.toString()))
                        .output()
                        .lines()
                        .toList());
    }

    @Test
    void writeSucceedsDespiteDamagedHeaderAndInvalidatesMap() throws IOException {
        var point = map.advance();
        var generation = Arrays.copyOf(Files.readAllBytes(map.file()), 8);
        Files.write(map.file(), new byte[8], StandardOpenOption.WRITE);

        runQemuIo("aio=threads", List.of("write -P 7 0 4k"));
        Files.write(map.file(), generation, StandardOpenOption.WRITE);

        assertThat(Files.readAllBytes(map.diskFile())[0]).isEqualTo((byte) 7);
        assertThatThrownBy(() -> map.access(file -> file.changesSince(point)))
                .hasMessageContaining("missed a write");
    }

    @Test
    void selfTestFailsWithoutLibrary() throws IOException {
        Files.createDirectories(new DiskCopyPaths(settings).root());
        Files.delete(settings.lseekPreloadLibrary());

        assertThatThrownBy(() -> ChangeMapSelfTest.require(settings))
                .hasMessageContaining("not marked");
    }
}
