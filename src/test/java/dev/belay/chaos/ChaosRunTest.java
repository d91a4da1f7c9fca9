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
    void aFolderWithoutAHistoryIsRefusedInWords(@TempDir Path folder) throws IOException {
        assertThatThrownBy(() -> ChaosRun.history(folder))
                .isInstanceOf(LabException.class)
                .hasMessageContaining(folder + " contains no history");

        var history = Files.createFile(folder.resolve("history"));

        assertThat(ChaosRun.history(folder)).isEqualTo(history);
    }
}
