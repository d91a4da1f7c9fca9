package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.belay.decision.status.Concern;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class NodeReportTest {
    @Test
    void roundTripsRandomTextAndToleratesTruncatedLines() {
        var random = new Random(44);
        for (int round = 0; round < 300; round++) {
            var text =
                    random.ints(random.nextInt(30), 0, 300)
                            .mapToObj(Character::toString)
                            .collect(Collectors.joining());
            var report =
                    new NodeReport(
                            text,
                            random.nextBoolean(),
                            List.of(
                                    Concern.notice(
                                            "alerts/a", Concern.Kind.ALERTS, text, text, text)));
            var line = report.toLine();
            assertThat(line).matches("[ -~]+");
            assertThat(NodeReport.parse(line)).contains(report);
            assertThatCode(() -> NodeReport.parse(line.substring(0, random.nextInt(line.length()))))
                    .doesNotThrowAnyException();
        }
        assertThat(NodeReport.parse("belay/1 refused expected 'look'")).isEmpty();
        assertThat(NodeReport.parse("belay/1 report UNKNOWN")).isEmpty();
    }

    @Test
    void carriesSentAlertsApartFromConcerns() {
        var report = new NodeReport("", false, List.of(), Set.of("server/alpha", "vm/web"));

        assertThat(NodeReport.parse(report.toLine())).contains(report);
    }
}
