package dev.belay.cli.vm;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.common.TextTable;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** Prints a VM's failovers, with the time, location, description and duration of each step. */
final class FailoverTimeline {
    private FailoverTimeline() {}

    static void print(PrintWriter out, String vm, JsonNode failovers) {
        if (failovers.isEmpty()) {
            out.println("VM '%s' has had no failovers.".formatted(vm));
        }
        var separator = "";
        for (var failover : failovers) {
            out.print(separator);
            printFailover(out, failover);
            separator = System.lineSeparator();
        }
    }

    private static void printFailover(PrintWriter out, JsonNode failover) {
        var totalMillis = failover.path("totalMs");
        out.println(
                "%s: %s, %s"
                        .formatted(
                                failover.path("planned").asBoolean()
                                        ? "Planned migration"
                                        : "Failover " + failover.path("number").asInt(),
                                describeServers(failover),
                                switch (failover.path("guest").asText()) {
                                    case "BOOTING" -> "its guest is booting";
                                    case "FAILING" -> "its guest did not pass its health check";
                                    case "UNKNOWN" ->
                                            "its guest was not seen to pass its health check";
                                    default ->
                                            totalMillis.isNull()
                                                    ? "in progress"
                                                    : formatSeconds(totalMillis.asLong())
                                                            + " in total";
                                }));
        out.println("  start  " + parseTimestamp(failover.path("startedAt").asText()));
        out.println("  cause  " + failover.path("cause").asText());
        var steps = failover.path("steps");
        int locationWidth = 0;
        for (var step : steps) {
            locationWidth = Math.max(locationWidth, step.path("where").asText().length());
        }
        for (var step : steps) {
            var location = step.path("where").asText();
            var durationMillis = step.path("tookMs");
            out.println(
                    "  %11s  %s%s  %s%s"
                            .formatted(
                                    "+" + formatSeconds(step.path("afterMs").asLong()),
                                    location,
                                    " ".repeat(locationWidth - location.length()),
                                    step.path("what").asText(),
                                    durationMillis.isNull()
                                            ? ""
                                            : " (took "
                                                    + formatSeconds(durationMillis.asLong())
                                                    + ")"));
        }
    }

    private static String describeServers(JsonNode failover) {
        var from = failover.path("from").asText();
        return failover.path("to").asText().equals(from)
                ? "stays on " + from
                : "from %s to %s".formatted(from, TextTable.formatValue(failover.path("to")));
    }

    /**
     * Truncates to milliseconds, because node clocks are not synchronized more precisely than that.
     */
    private static Instant parseTimestamp(String time) {
        return Instant.parse(time).truncatedTo(ChronoUnit.MILLIS);
    }

    private static String formatSeconds(long millis) {
        return "%.3f s".formatted(millis / 1000.0);
    }
}
