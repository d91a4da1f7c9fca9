package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChaosRunTest {
    @Test
    void rejectsDirectoryWithoutHistory(@TempDir Path directory) throws IOException {
        assertThatThrownBy(() -> ChaosRun.historyFile(directory))
                .isInstanceOf(LabException.class)
                .hasMessageContaining(directory + " contains no history");

        var history = Files.createFile(directory.resolve("history"));

        assertThat(ChaosRun.historyFile(directory)).isEqualTo(history);
    }
}
