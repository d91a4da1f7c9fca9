package dev.belay.input;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.input.CheckedJson.InvalidJsonException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CheckedJsonTest {

    @Test
    void unreadableFileIsNotMistakenForDamagedOne(@TempDir Path directory) {
        assertThatThrownBy(() -> CheckedJson.read(() -> Mappers.PLAIN.readTree(directory.toFile())))
                .isInstanceOf(IOException.class)
                .isNotInstanceOf(InvalidJsonException.class);
    }

    @Test
    void truncatedStreamFailsAfterItsCompleteValues() {
        var input =
                new ByteArrayInputStream("[{\"a\": 1}, {\"a\"".getBytes(StandardCharsets.UTF_8));
        var values = new ArrayList<String>();

        assertThatThrownBy(() ->
                        CheckedJson.forEachValue(input, value -> values.add(value.toString())))
                .isInstanceOf(InvalidJsonException.class);
        assertThat(values).containsExactly("{\"a\":1}");
    }
}
