package dev.belay.judge;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class AlertsAreTrueRuleTest {
    private static final String OUTAGE =
            """
            1 chaos begin id=1 kind=power on=alpha about=web
            2 chaos on id=1
            """;
    private static final String OPENED =
            " alerts alert id=server/alpha occasion=OPENED text=Down\n";
    private static final String RESOLVED =
            " alerts alert id=server/alpha occasion=RESOLVED text=Down\n";
    private static final String REPAIR = "70 chaos off id=1\n";
    private static final String END = "200 alerts problems ids=none\n";

    /** The times are in seconds. */
    private static List<String> check(String history) {
        var lines =
                history.lines()
                        .map(line -> HistoryLine.parse(line.replaceFirst(" ", "000000000 ")));
        return new AlertsAreTrueRule()
                .check(ChaosHistory.of(lines)).stream().map(Violation::description).toList();
    }

    @Test
    void acceptsOneAlertAndOneResolution() {
        assertThat(check(OUTAGE + 20 + OPENED + REPAIR + 90 + RESOLVED + END)).isEmpty();
    }

    @Test
    void findsMissingAlert() {
        assertThat(check(OUTAGE + REPAIR + END)).singleElement().asString().contains("no alert");
    }

    @Test
    void findsMissingResolution() {
        assertThat(check(OUTAGE + 20 + OPENED + REPAIR + END))
                .singleElement()
                .asString()
                .contains("never resolved");
        assertThat(check(OUTAGE + 20 + OPENED + REPAIR + END.replace("none", "server/alpha")))
                .isEmpty();
    }

    @Test
    void findsFlappingAlert() {
        assertThat(
                        check(
                                OUTAGE + 20 + OPENED + 40 + RESOLVED + 60 + OPENED + REPAIR + 90
                                        + RESOLVED + END))
                .singleElement()
                .asString()
                .contains("sent again");
    }
}
