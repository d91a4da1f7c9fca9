package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.Alert.Transition;
import dev.belay.decision.status.Concern;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/**
 * Tests the queue of unsent alerts. {@code suppressOutdated} takes the IDs of the unresolved
 * problems ("concerns"), and a predicate that tests whether an alert's ID now belongs to a
 * different problem.
 */
class AlertOutboxTest {
    private final List<String> sentTitles = new ArrayList<>();
    private Predicate<Alert> transportAccepts = _ -> false;
    private long nowNanos;
    private final AlertOutbox outbox =
            new AlertOutbox(
                    new AlertTransports.Destination(
                            "mail",
                            alert ->
                                    transportAccepts.test(alert) && sentTitles.add(alert.title())
                                            ? DeliveryResult.sent("mail")
                                            : DeliveryResult.failed("mail", "421 busy")),
                    () -> alert(Transition.OPENED, "probe"),
                    () -> nowNanos);

    private static Alert alert(Transition transition, String id) {
        return new Alert(
                transition, Concern.notice(id, Concern.Kind.VM, id, "", ""), Instant.EPOCH);
    }

    private void advanceMinutes(int count) {
        for (int minute = 0; minute < count; minute++) {
            nowNanos += Duration.ofMinutes(1).toNanos();
            outbox.sendDueMessages();
        }
    }

    @Test
    void messagesArriveInOrderAfterAWeekOfFailures() {
        outbox.add(alert(Transition.OPENED, "a"));
        advanceMinutes(7 * 24 * 60);
        assertThat(outbox.lastFailure()).contains(DeliveryResult.failed("mail", "421 busy"));
        outbox.add(alert(Transition.RESOLVED, "a"));
        outbox.suppressOutdated(Set.of(), _ -> false);
        transportAccepts = _ -> true;
        advanceMinutes(1);
        assertThat(sentTitles).containsExactly("a", "Resolved: a");
        assertThat(outbox.lastFailure()).isEmpty();
    }

    @Test
    void staleOrRefusedAlertDoesNotBlockLaterAlerts() {
        List.of("refused", "ended-elsewhere", "b")
                .forEach(id -> outbox.add(alert(Transition.OPENED, id)));
        outbox.add(alert(Transition.RESOLVED, "recurring"));
        outbox.suppressOutdated(Set.of("refused", "b", "recurring"), _ -> false);
        transportAccepts = alert -> !alert.title().equals("refused");
        advanceMinutes(5);
        assertThat(sentTitles).containsExactly("b");
        assertThat(outbox.pendingConcernIds()).containsExactly("refused");
    }

    @Test
    void probesTransportAfterTestAlertFails() {
        outbox.sendTestAlert(alert(Transition.OPENED, "test"));
        assertThat(outbox.lastFailure()).isPresent();
        transportAccepts = _ -> true;
        advanceMinutes(5);
        assertThat(sentTitles).containsExactly("probe");
    }

    @Test
    void delaysResolutionIfProblemRecursAndDropsItIfAlertReopens() {
        transportAccepts = _ -> true;
        outbox.add(alert(Transition.RESOLVED, "brief"));
        outbox.add(alert(Transition.RESOLVED, "lasting"));
        outbox.suppressOutdated(Set.of("brief", "lasting"), _ -> false);
        advanceMinutes(1);
        assertThat(sentTitles).isEmpty();

        outbox.add(alert(Transition.OPENED, "lasting"));
        outbox.suppressOutdated(Set.of("lasting"), _ -> false);
        advanceMinutes(1);
        outbox.suppressOutdated(Set.of(), _ -> false);
        advanceMinutes(1);
        assertThat(sentTitles).containsExactly("Resolved: brief", "lasting");
    }

    @Test
    void sendsResolutionEvenIfDifferentProblemReusesId() {
        outbox.add(alert(Transition.RESOLVED, "web"));
        outbox.suppressOutdated(Set.of("web"), _ -> true);
        outbox.add(alert(Transition.OPENED, "web"));
        transportAccepts = _ -> true;
        advanceMinutes(1);
        assertThat(sentTitles).containsExactly("Resolved: web", "web");
    }
}
