package dev.belay.cli.common;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class TextTableTest {
    @Test
    void printsEachFieldOfLargeNestedObjectOnItsOwnLine() {
        var text = new StringWriter();
        try (var out = new PrintWriter(text)) {
            TextTable.printFields(
                    out,
                    Mappers.PLAIN.readTree(
                            """
                            {"name": "web", "progress": {"stage": "DISKS", "percent": 40},
                             "lockstep": {"vm": "web", "diverged": 3, "perSecond": 2.4, "pauseMillis": null,
                                          "budgetMillis": 400},
                             "epoch": 2}
                            """));
        }
        assertThat(text.toString().lines())
                .containsExactly(
                        "name      web",
                        "progress  stage=DISKS percent=40",
                        "lockstep  vm            web",
                        "          diverged      3",
                        "          perSecond     2.4",
                        "          pauseMillis   -",
                        "          budgetMillis  400",
                        "epoch     2");
    }
}
