package dev.belay.link;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.link.LinkReport.LinkPath;
import dev.belay.decision.link.LinkReport.State;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LinkProberTest {
    private static final LinkPlan PLAN =
            new LinkPlan(
                    "10.0.0.1",
                    List.of(
                            new LinkPlan.PeerRoute(
                                    new ServerName("bravo"),
                                    "10.0.0.2",
                                    "10.1.0.0/24",
                                    "10.1.0.2")));

    private static List<LinkPath> parse(String status) {
        return LinkProber.parseStatus(status, new ServerName("alpha"), PLAN);
    }

    @ParameterizedTest
    @CsvSource({
        "1, 1999, 1, UP",
        "1, 0, 2, LOSSY",
        "1, 2000, 0, DOWN",
        "0, 4999, 0, UNKNOWN",
        "0, 5000, 0, DOWN"
    })
    void stateFollowsSilenceAndLoss(int hasAnswered, int silentMillis, int loss, State expected) {
        assertThat(
                        parse(
                                "10.0.0.2 10.1.0.2 1 %d %d %d 80 3 0\n"
                                        .formatted(hasAnswered, silentMillis, loss)))
                .extracting(LinkPath::state)
                .containsExactly(expected);
    }

    @Test
    void damagedLineDoesNotHideTheNextOne() {
        var line = "10.0.0.2 10.1.0.2 1 1 0 0 80 3 500\n";
        var random = new Random(78);
        for (int i = 0; i < 2000; i++) {
            var damaged = new StringBuilder(line);
            damaged.insert(
                    random.nextInt(line.length()),
                    String.valueOf("09-. x\n".charAt(random.nextInt(7)))
                            .repeat(1 + random.nextInt(25)));
            assertThat(parse(damaged + line).getLast())
                    .isEqualTo(
                            new LinkPath("alpha", "bravo", "10.1.0.0/24", State.UP, true, 0, 80));
            assertThat(LinkProber.parseReceivingDevices(damaged + line)).containsKey("10.1.0.2");
        }
    }
}
