package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessPriorityTest {
    @Test
    void writesNiceValueToAutogroupFile(@TempDir Path dir) throws IOException {
        var autogroupFile = Files.writeString(dir.resolve("autogroup"), "/autogroup-7 nice 0\n");

        assertThat(ProcessPriority.raise(autogroupFile)).isTrue();

        assertThat(autogroupFile).hasContent("-15");
    }

    @Test
    void skipsWriteWhenNiceValueIsAlreadySet(@TempDir Path dir) throws IOException {
        var autogroupFile = Files.writeString(dir.resolve("autogroup"), "/autogroup-7 nice -15\n");

        assertThat(ProcessPriority.raise(autogroupFile)).isTrue();

        assertThat(autogroupFile).hasContent("/autogroup-7 nice -15");
    }

    @Test
    void toleratesKernelWithoutAutogroups(@TempDir Path dir) {
        assertThat(ProcessPriority.raise(dir.resolve("none"))).isFalse();
    }
}
