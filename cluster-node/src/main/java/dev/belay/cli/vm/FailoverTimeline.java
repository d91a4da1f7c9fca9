package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.common.Table;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** A VM's failovers, one line for each step: when, where, what, and how long it took. */
final class FailoverTimeline {
    private FailoverTimeline() {}

    static void print(PrintWriter out, String vm, JsonNode failovers) {
        if (failovers.isEmpty()) {
            out.println("VM '%s' has had no failovers.".formatted(vm));
        }
        var gap = "";
        for (var failover : failovers) {
            out.print(gap);
            print(out, failover);
            gap = System.lineSeparator();
        }
    }

    private static void print(PrintWriter out, JsonNode failover) {
        var end = failover.path("totalMs");
        out.println(
                "%s: %s, %s"
                        .formatted(
                                failover.path("planned").asBoolean()
                                        ? "Planned migration"
                                        : "Failover " + failover.path("number").asInt(),
                                servers(failover),
                                end.isNull()
                                        ? "in progress"
                                        : seconds(end.asLong()) + " in total"));
        out.println("  start  " + millis(failover.path("startedAt").asText()));
        out.println("  cause  " + failover.path("cause").asText());
        var steps = failover.path("steps");
        int width = 0;
        for (var step : steps) {
            width = Math.max(width, step.path("where").asText().length());
        }
        for (var step : steps) {
            var where = step.path("where").asText();
            var took = step.path("tookMs");
            out.println(
                    "  %11s  %s%s  %s%s"
                            .formatted(
                                    "+" + seconds(step.path("afterMs").asLong()),
                                    where,
                                    " ".repeat(width - where.length()),
                                    step.path("what").asText(),
                                    took.isNull() ? "" : " (took " + seconds(took.asLong()) + ")"));
        }
    }

    private static String servers(JsonNode failover) {
        var from = failover.path("from").asText();
        return failover.path("to").asText().equals(from)
                ? "stays on " + from
                : "from %s to %s".formatted(from, Table.text(failover.path("to")));
    }

    /** Drops what is finer than a millisecond: no node's clock is that exact. */
    private static Instant millis(String time) {
        return Instant.parse(time).truncatedTo(ChronoUnit.MILLIS);
    }

    private static String seconds(long millis) {
        return "%.3f s".formatted(millis / 1000.0);
    }
}
