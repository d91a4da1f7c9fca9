package dev.belay.model;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class NameSanitizerTest {
    @Test
    void replacesTerminalControlCharacters() {
        assertThat(NameSanitizer.sanitize("a\u001b\u009b\n\u202a\u202e\u2066\u2069é"))
                .isEqualTo("a???????é");
    }
}
