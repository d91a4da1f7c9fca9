package dev.belay.cli.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * When the CLI suggests a command, it inserts the user's connection options so that the suggestion
 * reaches the same cluster.
 */
class OptionInsertingWriterTest {
    private static String render(String text, String options, boolean isJson) {
        var out = new StringWriter();
        new OptionInsertingWriter(new PrintWriter(out), options, isJson).println(text);
        return out.toString().strip();
    }

    @Test
    void rewritesOnlyExplanationFieldOfJsonAndEscapesQuotes() {
        assertThat(
                        render(
                                "{\"reason\":\"belay vm list\",\"explanation\":\"Say \\\"on\\\": belay vm start web\"}",
                                " --ca-file \"a b\"",
                                true))
                .isEqualTo(
                        "{\"reason\":\"belay vm list\",\"explanation\":\"Say \\\"on\\\": belay vm --ca-file \\\"a b\\\" start web\"}");
    }

    @Test
    void rewritesAllSuggestionsInPlainText() {
        assertThat(render("See: belay events web", " --lab x", false))
                .isEqualTo("See: belay events --lab x web");
    }

    @Test
    void leavesOfflineCommandsUnchanged() {
        var text = "Use belay cluster set-address, belay backup offsite or belay cluster recover";
        assertThat(render(text, " --lab x", false)).isEqualTo(text);
    }

    @ParameterizedTest
    @ValueSource(strings = {"status", "what-if", "drill", "image", "cluster", "alert", "backup"})
    void insertsOptionsAfterCommandName(String command) {
        assertThat(render("Run: belay " + command, " --lab x", false))
                .endsWith(command + " --lab x");
    }

    @Test
    void leavesCommandsForAnotherSiteAlone() {
        var text = new StringWriter();
        try (var writer = new OptionInsertingWriter(new PrintWriter(text), " --api a", false)) {
            writer.println("Run this there: belay vm delete web --force. See: belay site list");
        }

        assertThat(text.toString().strip())
                .isEqualTo(
                        "Run this there: belay vm delete web --force. See: belay site --api a list");
    }
}
