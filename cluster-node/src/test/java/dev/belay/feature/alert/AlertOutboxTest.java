package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.Alert.Occasion;
import dev.belay.decision.status.Concern;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class AlertOutboxTest {
    private final List<String> sent = new ArrayList<>();
    private Predicate<Alert> accepts = _ -> false;
    private long now;
    private final AlertOutbox outbox =
            new AlertOutbox(
                    new AlertTransports.Way(
                            "mail",
                            alert ->
                                    accepts.test(alert) && sent.add(alert.title())
                                            ? Delivery.sent("mail")
                                            : Delivery.failed("mail", "421 busy")),
                    () -> alert(Occasion.OPENED, "probe"),
                    () -> now);

    private static Alert alert(Occasion occasion, String id) {
        return new Alert(occasion, Concern.notice(id, Concern.Kind.VM, id, "", ""), Instant.EPOCH);
    }

    private void minutes(int count) {
        for (int minute = 0; minute < count; minute++) {
            now += Duration.ofMinutes(1).toNanos();
            outbox.work();
        }
    }

    @Test
    void messagesArriveInOrderAfterAWeekOfFailures() {
        outbox.add(alert(Occasion.OPENED, "a"));
        minutes(7 * 24 * 60);
        assertThat(outbox.failure()).contains(Delivery.failed("mail", "421 busy"));
        outbox.add(alert(Occasion.RESOLVED, "a"));
        outbox.retain(Set.of(), _ -> false);
        accepts = _ -> true;
        minutes(1);
        assertThat(sent).containsExactly("a", "Resolved: a");
        assertThat(outbox.failure()).isEmpty();
    }

    @Test
    void staleMessagesAreDroppedAndARefusedOneBlocksNothing() {
        List.of("refused", "ended-elsewhere", "b")
                .forEach(id -> outbox.add(alert(Occasion.OPENED, id)));
        outbox.add(alert(Occasion.RESOLVED, "back"));
        outbox.retain(Set.of("refused", "b", "back"), _ -> false);
        accepts = alert -> !alert.title().equals("refused");
        minutes(5);
        assertThat(sent).containsExactly("b");
        assertThat(outbox.pending()).containsExactly("refused");
    }

    @Test
    void aFailedTestIsAProblemUntilTheChannelWorks() {
        outbox.test(alert(Occasion.OPENED, "test"));
        assertThat(outbox.failure()).isPresent();
        accepts = _ -> true;
        minutes(5);
        assertThat(sent).containsExactly("probe");
    }

    @Test
    void aResolutionWaitsOutABriefRelapseAndIsDroppedByALastingOne() {
        accepts = _ -> true;
        outbox.add(alert(Occasion.RESOLVED, "brief"));
        outbox.add(alert(Occasion.RESOLVED, "lasting"));
        outbox.retain(Set.of("brief", "lasting"), _ -> false);
        minutes(1);
        assertThat(sent).isEmpty();

        outbox.add(alert(Occasion.OPENED, "lasting"));
        outbox.retain(Set.of("lasting"), _ -> false);
        minutes(1);
        outbox.retain(Set.of(), _ -> false);
        minutes(1);
        assertThat(sent).containsExactly("Resolved: brief", "lasting");
    }

    @Test
    void aResolutionSurvivesAnotherProblemWithTheSameId() {
        outbox.add(alert(Occasion.RESOLVED, "web"));
        outbox.retain(Set.of("web"), _ -> true);
        outbox.add(alert(Occasion.OPENED, "web"));
        accepts = _ -> true;
        minutes(1);
        assertThat(sent).containsExactly("Resolved: web", "web");
    }
}
