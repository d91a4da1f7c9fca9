package dev.belay.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.client.ApiClient;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class ForecastOutputTest {
    @Test
    void newCopyFollowsASentenceOrAClause() {
        var forecast =
                ApiClient.MAPPER.readTree(
                        """
                        {"sentence": "If alpha fails now, db stays down", "why": "", "fates": [
                          {"vm": "db", "outcome": "STAYS_DOWN", "explanation": "It waits.",
                           "copyOn": "gamma"},
                          {"vm": "web", "outcome": "BOOTS", "server": "beta", "afterMs": null,
                           "copyOn": "gamma"}]}
                        """);
        var out = new StringWriter();

        StatusCommands.WhatIfCommand.printForecast(new PrintWriter(out, true), forecast);

        assertThat(out.toString().lines())
                .contains(
                        "  db stays down: It waits. It then replicates to gamma",
                        "  web restarts on beta; then replicates to gamma");
    }
}
