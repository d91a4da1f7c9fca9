package dev.belay.input;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.QueryParameters;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PlainTextTest {
    @ParameterizedTest
    @CsvSource({
        "'\\e[1;32mOK\\e[0m login:', 'OK login:'",
        "'\\e]0;title\\aafter', after",
        "'\\e]52;c;ZXZpbA==\\e\\\\after', after",
        "'\\eP+q\\e\\\\after', after",
        "'\\ecafter', after",
        "'\\e(Bafter', after",
        "'half an escape \\e', 'half an escape '",
        "'be\\b\\0ll\\a', bell",
        "'Grüße 日本 \\t|', 'Grüße 日本 \\t|'",
        "'\\r\\nfirst\\r\\r\\n10 %\\r20 %', '\\nfirst\\n10 %\\n20 %'"
    })
    void stripsEscapeSequencesAndControlCharacters(String input, String expected) {
        assertThat(PlainText.sanitizedLastLines(unescape(input), 100))
                .isEqualTo(unescape(expected).stripTrailing() + "\n");
    }

    private static String unescape(String text) {
        return text.replace("\\\\", "\u0001")
                .replace("\\e", "\u001b")
                .replace("\\a", "\u0007")
                .replace("\\b", "\b")
                .replace("\\0", "\0")
                .replace("\\r", "\r")
                .replace("\\n", "\n")
                .replace("\\t", "\t")
                .replace("\u0001", "\\");
    }

    @Test
    void masksControlCharactersInErrorMessages() {
        var input = "a\u001b\u009b\u0085\n\u2066\u2069b";
        assertThat(QueryParameters.toDisplayText(input + "\u202e")).isEqualTo("a??????b?");
        assertThat(FieldReader.toDisplayText(input + "\u202e"))
                .isEqualTo("a??????b<the invisible character U+202E>");
    }

    @Test
    void returnsOnlyLastLines() {
        assertThat(PlainText.sanitizedLastLines("one\ntwo\nthree\n\n\n", 2))
                .isEqualTo("two\nthree\n");
        assertThat(PlainText.sanitizedLastLines("", 2)).isEmpty();
        assertThat(PlainText.sanitizedLastLines("\n \u001b[2J\n", 2)).isEmpty();
    }
}
