package dev.belay.cli.vm;

import dev.belay.cli.common.TextTable;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import tools.jackson.databind.JsonNode;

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
                                failover.path("planned").asBoolean(false)
                                        ? "Planned migration"
                                        : "Failover " + failover.path("number").asInt(0),
                                describeServers(failover),
                                switch (failover.path("guest").asString("")) {
                                    case "BOOTING" -> "its guest is booting";
                                    case "FAILING" -> "its guest did not pass its health check";
                                    case "UNKNOWN" ->
                                            "its guest was not seen to pass its health check";
                                    default ->
                                            totalMillis.isNull()
                                                    ? "in progress"
                                                    : formatSeconds(totalMillis.asLong(0))
                                                            + " in total";
                                }));
        out.println("  start  " + parseTimestamp(failover.path("startedAt").asString("")));
        out.println("  cause  " + failover.path("cause").asString(""));
        var steps = failover.path("steps");
        int locationWidth = 0;
        for (var step : steps) {
            locationWidth = Math.max(locationWidth, step.path("where").asString("").length());
        }
        for (var step : steps) {
            var location = step.path("where").asString("");
            var durationMillis = step.path("tookMs");
            out.println(
                    "  %11s  %s%s  %s%s"
                            .formatted(
                                    "+" + formatSeconds(step.path("afterMs").asLong(0)),
                                    location,
                                    " ".repeat(locationWidth - location.length()),
                                    step.path("what").asString(""),
                                    durationMillis.isNull()
                                            ? ""
                                            : " (took "
                                                    + formatSeconds(durationMillis.asLong(0))
                                                    + ")"));
        }
    }

    private static String describeServers(JsonNode failover) {
        var from = failover.path("from").asString("");
        return failover.path("to").asString("").equals(from)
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
