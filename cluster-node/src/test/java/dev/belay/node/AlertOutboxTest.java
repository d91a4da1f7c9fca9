package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.Delivery;
import dev.belay.decision.overview.Alert;
import dev.belay.decision.overview.Alert.Occasion;
import dev.belay.decision.overview.Concern;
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
                    new AlertWays.Way(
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
        outbox.retain(Set.of());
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
        outbox.retain(Set.of("refused", "b", "back"));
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
}
