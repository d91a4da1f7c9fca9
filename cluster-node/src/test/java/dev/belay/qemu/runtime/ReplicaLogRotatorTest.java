package dev.belay.qemu.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplicaLogRotatorTest {
    private static final int LINE_COUNT = 400_000;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @Test
    void keepsNewestLinesWithinSizeLimit() throws IOException {
        var serialLog = dir.resolve("serial.log");
        try (var writer =
                Files.newBufferedWriter(
                        serialLog, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            for (int lineNumber = 0; lineNumber < LINE_COUNT; lineNumber++) {
                writer.write("line %08d\n".formatted(lineNumber));
                if (lineNumber % 10_000 == 0) {
                    writer.flush();
                    ReplicaLogRotator.rotateIfTooLarge(serialLog);
                }
            }
        }
        assertThat(Files.size(serialLog)).isLessThan(2 * ReplicaLogRotator.MAX_FILE_BYTES);
        assertThat(Files.size(ReplicaLogRotator.rotatedFile(serialLog)))
                .isEqualTo(ReplicaLogRotator.MAX_FILE_BYTES);
        var retainedLines =
                new ArrayList<>(Files.readAllLines(ReplicaLogRotator.rotatedFile(serialLog)));
        retainedLines.addAll(Files.readAllLines(serialLog));
        // The first line may be incomplete.
        var completeLines = retainedLines.subList(1, retainedLines.size());
        assertThat(completeLines).isEqualTo(expectedLastLines(completeLines.size()));
    }

    private static List<String> expectedLastLines(int count) {
        var lines = new ArrayList<String>();
        for (int lineNumber = LINE_COUNT - count; lineNumber < LINE_COUNT; lineNumber++) {
            lines.add("line %08d".formatted(lineNumber));
        }
        return lines;
    }

    @Test
    void ignoresSmallAndMissingLogs() throws IOException {
        var serialLog = Files.writeString(dir.resolve("serial.log"), "booted\n");
        ReplicaLogRotator.rotateIfTooLarge(serialLog);
        ReplicaLogRotator.rotateIfTooLarge(dir.resolve("none"));
        assertThat(dir).isDirectoryNotContaining(file -> !file.equals(serialLog));
    }
}
