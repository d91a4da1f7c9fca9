package dev.belay.input;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class YamlDocumentParserTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "bindPassword: !hunter2",
                "bindPassword: *hunter2",
                "bindPassword: !hunter2!x",
                "clientSecret:hunter2",
                "url:https://example.org/hunter2",
                "password: hunter2: x"
            })
    void syntaxErrorDoesNotRevealSecret(String line) {
        assertThatThrownBy(() -> YamlDocumentParser.read("name: a\n" + line + "\nuser: b\n"))
                .hasMessageContaining("line 2")
                .hasMessageNotContaining("hunter2");
    }
}
