package dev.belay.cli.drill;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.io.PrintWriter;
import java.time.ZoneId;
import tools.jackson.databind.JsonNode;

/** Shows and changes the schedule of automatic failover tests (drills). */
final class DrillScheduleEditor {
    private DrillScheduleEditor() {}

    static void show(Session session) throws InterruptedException {
        printResponse(session, session.client().get("/drills"));
    }

    /** Schedules monthly drills at a time of day in this machine's time zone. */
    static void enable(Session session, String timeOfDay, boolean allowPowerOff)
            throws InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        body.put("at", timeOfDay);
        body.put("zone", ZoneId.systemDefault().getId());
        body.put("switchOff", allowPowerOff);
        printResponse(session, session.client().post("/drills", body));
    }

    static void disable(Session session) throws InterruptedException {
        printResponse(session, session.client().sendWithoutBody("DELETE", "/drills"));
    }

    private static void printResponse(Session session, Response response) {
        session.print(response, () -> printSchedule(session.out(), response.body()));
    }

    private static void printSchedule(PrintWriter out, JsonNode schedule) {
        out.println(
                schedule.path("at").isNull()
                        ? "No drills are scheduled."
                        : "Drills run once a month at %s (%s), on a different day for each server."
                                .formatted(
                                        schedule.path("at").asString(""),
                                        schedule.path("zone").asString("")));
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var drill : schedule.path("last")) {
            rows.addObject()
                    .put("server", drill.path("server").asString(""))
                    .put("last drill", drill.path("at").asString(""))
                    .put("result", describeResult(drill));
        }
        if (!rows.isEmpty()) {
            TextTable.print(out, rows, "server", "last drill", "result");
        }
    }

    /** The API field {@code course} holds the drill's verdict. */
    private static String describeResult(JsonNode drill) {
        return switch (drill.path("course").asString("")) {
            case "UNKNOWN" -> "in progress, or result unknown";
            case "REFUSED" -> "refused. " + drill.path("result").asString("");
            default -> drill.path("result").asString("");
        };
    }
}
