package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that {@code ./belay lint} finds mistakes in new files and skips exempt files. */
@Tag("tools")
class LintTest {
    private static final String CONSOLE_DIRECTORY =
            "cluster-node/src/main/resources/dev/belay/console";

    @TempDir Path checkout;

    private String lint() throws IOException {
        return Script.run("../../deployment/lint/lint.sh", checkout.toString());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    new-script | #!/bin/sh\\nrm $1\\n                  | SC2086
                    new.bash   | rm $1                               | SC2086
                    new.hook   | #!/bin/sh\\nrm $1\\n                  | SC2086
                    new.cjs    | console.log(1 == 2 + 3);            | eqeqeq
                    new.js     | export const same = 1 == 2 + 3;     | eqeqeq
                    new.js     | export const twice = (n) => 2 * n;  | TS7006
                    """)
    void failsOnMistakeInNewFile(String file, String text, String expectedRuleId)
            throws IOException {
        Files.writeString(checkout.resolve(file), text.translateEscapes());

        assertThatThrownBy(this::lint).hasMessageContaining(expectedRuleId);
    }

    /**
     * The file {@code words.js} is listed in {@code exempt.txt}, so only {@code new.js} is checked.
     */
    @Test
    void typeCheckedFileMayImportExemptFiles() throws IOException {
        var consoleDirectory = Files.createDirectories(checkout.resolve(CONSOLE_DIRECTORY));
        Files.writeString(
                consoleDirectory.resolve("words.js"), "export var twice = (n) => 2 * n;\n");
        Files.writeString(
                consoleDirectory.resolve("new.js"),
                """
                import { html } from './lit-html.js';
                import { twice } from './words.js';

                /** @param {number} n */
                export const view = (n) => html`<p>${twice(n)}</p>`;
                """);

        assertThat(lint()).contains("lint passed", "JavaScript files: 1");
    }

    @Test
    void failsOnImportsInACircle() throws IOException {
        Files.writeString(checkout.resolve("a.js"), "import './b.js';\n");
        Files.writeString(checkout.resolve("b.js"), "import './a.js';\n");

        assertThatThrownBy(this::lint).hasMessageContaining("in a circle");
    }
}
