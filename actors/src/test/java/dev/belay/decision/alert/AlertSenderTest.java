package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.alert.Alerts.Duty;
import dev.belay.model.ServerName;
import java.util.List;
import org.junit.jupiter.api.Test;

class AlertSenderTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    @Test
    void withQuorumOnlyTheLeaderSends() {
        assertThat(AlertSender.duty(BRAVO, true, true, List.of(ALPHA), false))
                .isEqualTo(Duty.SENDS);
        assertThat(AlertSender.duty(ALPHA, true, false, List.of(BRAVO), false))
                .isEqualTo(Duty.FOLLOWS);
        assertThat(AlertSender.duty(ALPHA, true, false, List.of(BRAVO), true))
                .isEqualTo(Duty.STANDS_BY);
    }

    @Test
    void withoutQuorumTheFirstReachableNodeSends() {
        assertThat(AlertSender.duty(ALPHA, false, false, List.of(ALPHA, BRAVO), false))
                .isEqualTo(Duty.SENDS);
        assertThat(AlertSender.duty(BRAVO, false, true, List.of(ALPHA), false))
                .isEqualTo(Duty.FOLLOWS);
        assertThat(AlertSender.duty(BRAVO, false, false, List.of(), false)).isEqualTo(Duty.SENDS);
    }
}
