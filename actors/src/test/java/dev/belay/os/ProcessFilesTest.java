package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessFilesTest {
    private static final String NAME = "process-files.raw";

    private static ProcessFiles ownFiles() throws IOException {
        return ProcessFiles.of(ProcessHandle.current().pid());
    }

    @Test
    void tellsOpenFileFromItsNamesake(@TempDir Path detached, @TempDir Path mounted)
            throws IOException {
        var old = Files.createFile(detached.resolve(NAME));
        var current = Files.createFile(mounted.resolve(NAME));
        assertThat(ownFiles().hasOnlyNamesakeOf(current)).as("neither is open").isFalse();

        try (var _ = FileChannel.open(old)) {
            assertThat(ownFiles().contains(old)).isTrue();
            assertThat(ownFiles().contains(current)).isFalse();
            assertThat(ownFiles().hasOnlyNamesakeOf(old)).isFalse();
            assertThat(ownFiles().hasOnlyNamesakeOf(current)).isTrue();
            try (var _ = FileChannel.open(current)) {
                assertThat(ownFiles().hasOnlyNamesakeOf(current)).as("both are open").isFalse();
            }
        }
    }
}
