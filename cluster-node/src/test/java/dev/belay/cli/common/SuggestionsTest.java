package dev.belay.cli.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands that an answer names ask the same nodes as the one that prints it. */
class SuggestionsTest {
    private static String printed(String text, String options, boolean json) {
        var out = new StringWriter();
        new Suggestions(new PrintWriter(out), options, json).println(text);
        return out.toString().strip();
    }

    @Test
    void inJsonOnlyExplanationsAreChangedAndItStaysJson() {
        assertThat(
                        printed(
                                "{\"reason\":\"belay vm list\",\"explanation\":\"Say \\\"on\\\": belay vm start web\"}",
                                " --ca-file \"a b\"",
                                true))
                .isEqualTo(
                        "{\"reason\":\"belay vm list\",\"explanation\":\"Say \\\"on\\\": belay vm --ca-file \\\"a b\\\" start web\"}");
    }

    @Test
    void inTextAllAre() {
        assertThat(printed("See: belay events web", " --lab x", false))
                .isEqualTo("See: belay events --lab x web");
    }

    @ParameterizedTest
    @ValueSource(strings = {"status", "what-if", "drill", "image", "cluster", "alert"})
    void aSuggestionAddressesTheSameCluster(String command) {
        assertThat(printed("Run: belay " + command, " --lab x", false))
                .endsWith(command + " --lab x");
    }
}
