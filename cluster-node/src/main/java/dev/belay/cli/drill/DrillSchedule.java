package dev.belay.cli.drill;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import java.io.PrintWriter;
import java.time.ZoneId;

/** What {@code belay drill} says without a server: about the drills that Belay begins by itself. */
final class DrillSchedule {
    private DrillSchedule() {}

    static void show(Session session) throws InterruptedException {
        tell(session, session.client().get("/drills"));
    }

    /**
     * @param at the time of day where the command runs
     */
    static void plan(Session session, String at, boolean switchOff) throws InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        body.put("at", at);
        body.put("zone", ZoneId.systemDefault().getId());
        body.put("switchOff", switchOff);
        tell(session, session.client().post("/drills", body));
    }

    static void end(Session session) throws InterruptedException {
        tell(session, session.client().change("DELETE", "/drills"));
    }

    private static void tell(Session session, Answer answer) {
        session.print(answer, () -> print(session.out(), answer.body()));
    }

    private static void print(PrintWriter out, JsonNode plan) {
        out.println(
                plan.path("at").isNull()
                        ? "No drills are scheduled."
                        : "Drills run once a month at %s (%s), on a different day for each server."
                                .formatted(plan.path("at").asText(), plan.path("zone").asText()));
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var drill : plan.path("last")) {
            rows.addObject()
                    .put("server", drill.path("server").asText())
                    .put("last drill", drill.path("at").asText())
                    .put("result", result(drill));
        }
        if (!rows.isEmpty()) {
            Table.print(out, rows, "server", "last drill", "result");
        }
    }

    private static String result(JsonNode drill) {
        return switch (drill.path("course").asText()) {
            case "UNKNOWN" -> "in progress, or result unknown";
            case "REFUSED" -> "refused. " + drill.path("result").asText();
            default -> drill.path("result").asText();
        };
    }
}
