package dev.belay.cli.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

/** Tests the summary line of a failover timeline. */
class FailoverTimelineTest {
    private static String render(String targetJson, String totalMsJson) {
        var failover =
                """
                [{"number": 1, "cause": "server alpha is lost", "from": "alpha", "to": %s,
                  "startedAt": "2026-11-01T12:00:00Z", "endedAt": null, "totalMs": %s, "steps": []}]
                """
                        .formatted(targetJson, totalMsJson);
        var text = new StringWriter();
        try (var out = new PrintWriter(text)) {
            FailoverTimeline.print(out, "web", Mappers.PLAIN.readTree(failover));
        }
        return text.toString();
    }

    @Test
    void showsBothServersWhenVmMoves() {
        assertThat(render("\"beta\"", "7250"))
                .startsWith("Failover 1: from alpha to beta, 7.250 s");
    }

    @Test
    void reportsRestartOnSameServer() {
        assertThat(render("\"alpha\"", "700")).startsWith("Failover 1: stays on alpha, 0.700 s");
    }

    @Test
    void marksUnfinishedFailoverAsInProgress() {
        assertThat(render("null", "null"))
                .startsWith("Failover 1: from alpha to ")
                .contains("in progress");
    }
}
