package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class AlertsTest {
    private static final Instant START = Instant.parse("2026-12-23T03:00:00Z");
    private static final Concern LOST = concern("server/alpha", Urgency.SOON, Optional.empty());

    /** A node that looks each second. */
    private static final class Node {
        private Alerts alerts = Alerts.resuming(List.of());
        private Alerts.Duty otherwise = Alerts.Duty.FOLLOWS;
        private Optional<Alert.Occasion> outcome = Optional.of(Alert.Occasion.RESOLVED);
        private Instant now = START;
        private final List<String> told = new ArrayList<>();
        private final List<String> begun = new ArrayList<>();

        private void sees(Duration time, boolean speaks, Concern... concerns) {
            for (long second = 0; second < time.toSeconds(); second++) {
                now = now.plusSeconds(1);
                var step =
                        alerts.look(
                                List.of(concerns),
                                _ -> outcome,
                                now,
                                speaks ? Alerts.Duty.SENDS : otherwise);
                alerts = step.next();
                step.messages().forEach(message -> told.add(message.title()));
                step.messages()
                        .forEach(message ->
                                begun.add(message.concern().id() + " " + message.begun()));
            }
        }
    }

    private static Concern concern(String id, Urgency urgency, Optional<Instant> since) {
        return new Concern(
                id,
                Kind.SERVER,
                urgency,
                since,
                id + " is lost",
                "It does not answer.",
                "Repair it.",
                List.of(),
                List.of(new VmName("web")));
    }

    @Test
    void oneMessageWhenItHasLastedAndOneWhenItIsOver() {
        var node = new Node();

        node.sees(Duration.ofSeconds(10), true, LOST);
        assertThat(node.told).isEmpty();
        node.sees(Duration.ofHours(2), true, LOST);
        node.sees(Duration.ofHours(2), true);

        assertThat(node.told)
                .containsExactly("server/alpha is lost", "Resolved: server/alpha is lost");
    }

    @Test
    void whatIsOverAtOnceOrComesAndGoesIsNotToldAgainAndAgain() {
        var node = new Node();
        node.sees(Duration.ofSeconds(5), true, LOST);
        node.sees(Duration.ofMinutes(5), true);
        assertThat(node.told).isEmpty();

        node.sees(Duration.ofMinutes(1), true, LOST);
        for (int time = 0; time < 20; time++) {
            node.sees(Duration.ofSeconds(5), true);
            node.sees(Duration.ofSeconds(5), true, LOST);
        }

        assertThat(node.told).hasSize(1);
    }

    @Test
    void whatMendsItselfIsToldOnlyIfItDoesNot() {
        var copying = concern("vm/web", Urgency.NONE, Optional.empty());
        var node = new Node();

        node.sees(Duration.ofMinutes(9), true, copying);
        assertThat(node.told).isEmpty();
        node.sees(Duration.ofMinutes(2), true, copying);

        assertThat(node.told).hasSize(1);
    }

    /** The one that spoke died together with what there is to tell. */
    @Test
    void whoeverSpeaksNextTellsWhatWasDueShortlyBeforeAndNothingOlder() {
        var node = new Node();
        node.sees(
                Duration.ofMinutes(5),
                false,
                concern("node/witness", Urgency.SOON, Optional.empty()));
        node.sees(
                Duration.ofSeconds(20),
                false,
                concern("node/witness", Urgency.SOON, Optional.empty()),
                LOST);

        node.sees(
                Duration.ofSeconds(5),
                true,
                concern("node/witness", Urgency.SOON, Optional.empty()),
                LOST);

        assertThat(node.told).containsExactly("server/alpha is lost");
    }

    /** Otherwise a mail program would show one of two messages only, or the same one twice. */
    @Test
    void messagesOfOneTimeThatACauseWasThereAreKnownByTheirBeginning() {
        var sinceThen = concern("server/bravo", Urgency.SOON, Optional.of(START));
        var node = new Node();
        var other = new Node();
        for (int time = 0; time < 3; time++) {
            for (var each : List.of(node, other)) {
                each.sees(Duration.ofSeconds(16), each == node, LOST, sinceThen);
                each.sees(Duration.ofSeconds(3), true, LOST, sinceThen);
                each.sees(Duration.ofSeconds(16), true);
            }
        }

        assertThat(other.begun).isEqualTo(node.begun).hasSize(12);
        assertThat(node.begun.stream().distinct()).hasSize(6).contains("server/bravo " + START);
    }

    /** Two VMs were down for one cause; somebody has mended one of them. */
    @Test
    void whatIsLeftOfAnOldCauseIsToldAnew() {
        var node = new Node();
        node.sees(Duration.ofMinutes(30), true, concern("vm/a", Urgency.NOW, Optional.of(START)));

        node.sees(Duration.ofMinutes(1), true, concern("vm/b", Urgency.NOW, Optional.of(START)));

        assertThat(node.told)
                .containsExactlyInAnyOrder(
                        "vm/a is lost", "vm/b is lost", "Resolved: vm/a is lost");
    }

    @Test
    void aNodeThatHasJustStartedDoesNotRepeatOldNews() {
        var old = concern("server/alpha", Urgency.SOON, Optional.of(START.minusSeconds(3600)));
        var node = new Node();

        node.alerts = Alerts.resuming(List.of(new Alert(Alert.Occasion.OPENED, old, START)));
        node.sees(Duration.ofMinutes(5), true, old);
        assertThat(node.told).isEmpty();
        node.sees(Duration.ofMinutes(1), true);

        assertThat(node.told).containsExactly("Resolved: server/alpha is lost");
    }

    @Test
    void anOldProblemThatWasNeverDeliveredIsSentByTheNextSender() {
        var old = concern("server/alpha", Urgency.SOON, Optional.of(START.minusSeconds(3600)));
        var node = new Node();
        node.otherwise = Alerts.Duty.STANDS_BY;
        node.sees(Duration.ofHours(1), false, old);
        node.sees(Duration.ofSeconds(1), true, old);
        assertThat(node.told).containsExactly("server/alpha is lost");
    }

    @Test
    void aHiddenProblemStaysOpenAndAWorseOneIsReportedAgain() {
        var node = new Node();
        node.sees(Duration.ofMinutes(1), true, LOST);
        node.outcome = Optional.empty();
        node.sees(Duration.ofHours(1), true);
        node.sees(Duration.ofMinutes(1), true, LOST);
        assertThat(node.told).hasSize(1);
        node.sees(Duration.ofHours(1), true, concern(LOST.id(), Urgency.NOW, Optional.empty()));
        assertThat(node.told).containsExactly(LOST.title(), LOST.title());
    }

    @Test
    void aRelapseIsReported() {
        var worse = concern(LOST.id(), Urgency.NOW, Optional.empty());
        var node = new Node();
        List.of(worse, LOST, worse)
                .forEach(concern -> node.sees(Duration.ofHours(1), true, concern));
        assertThat(node.told).hasSize(2);
    }

    @Test
    void aVmThatRunsUnprotectedIsNoLongerDown() {
        var web = List.of(new VmName("web"));
        var node = new Node();
        node.outcome = Optional.empty();
        node.sees(
                Duration.ofMinutes(1),
                true,
                new Concern(
                        "vm/web",
                        Kind.VM,
                        Urgency.NOW,
                        Optional.empty(),
                        "down",
                        "",
                        "",
                        web,
                        List.of()));
        node.outcome = Optional.of(Alert.Occasion.RESOLVED);
        node.sees(
                Duration.ofMinutes(1),
                true,
                new Concern(
                        "vm/web",
                        Kind.VM,
                        Urgency.NONE,
                        Optional.empty(),
                        "unprotected",
                        "",
                        "",
                        List.of(),
                        web));
        assertThat(node.told).containsExactly("down", "Resolved: down");
    }
}
