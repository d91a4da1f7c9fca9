package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests when a {@link Concern} (a problem in the cluster) causes an alert. Only one node, the
 * sender, sends alerts. A FOLLOWER assumes that due alerts were sent; a STANDBY does not.
 */
class AlertTrackerTest {
    private static final Instant START = Instant.parse("2026-12-23T03:00:00Z");
    private static final Concern SERVER_LOST =
            concern("server/alpha", Urgency.SOON, Optional.empty());

    /** A node that updates its tracker once per simulated second. */
    private static final class SimulatedNode {
        private AlertTracker tracker = AlertTracker.restore(List.of());
        private AlertTracker.SenderRole nonSenderRole = AlertTracker.SenderRole.FOLLOWER;
        private Optional<Alert.Transition> outcomeOfVanishedConcern =
                Optional.of(Alert.Transition.RESOLVED);
        private Instant now = START;
        private List<ServerName> reachable = List.of();
        private final List<String> sentTitles = new ArrayList<>();
        private final List<String> sentIncidentKeys = new ArrayList<>();

        private void runFor(Duration duration, boolean isSender, Concern... concerns) {
            for (long second = 0; second < duration.toSeconds(); second++) {
                now = now.plusSeconds(1);
                var update =
                        tracker.update(
                                List.of(concerns),
                                _ -> outcomeOfVanishedConcern,
                                now,
                                isSender ? AlertTracker.SenderRole.SENDER : nonSenderRole,
                                new AlertTracker.Nodes(new ServerName("self"), reachable));
                tracker = update.next();
                update.alerts().forEach(alert -> sentTitles.add(alert.title()));
                update.alerts()
                        .forEach(alert ->
                                sentIncidentKeys.add(
                                        alert.concern().id() + " " + alert.startedAt()));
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
                "The server is not responding.",
                "Repair it.",
                List.of(),
                List.of(new VmName("web")));
    }

    @Test
    void alertsOnceAfterDelayAndOnceWhenResolved() {
        var node = new SimulatedNode();

        node.runFor(Duration.ofSeconds(10), true, SERVER_LOST);
        assertThat(node.sentTitles).isEmpty();
        node.runFor(Duration.ofHours(2), true, SERVER_LOST);
        node.runFor(Duration.ofHours(2), true);

        assertThat(node.sentTitles)
                .containsExactly("server/alpha is lost", "Resolved: server/alpha is lost");
    }

    @Test
    void suppressesBriefAndFlappingProblems() {
        var node = new SimulatedNode();
        node.runFor(Duration.ofSeconds(5), true, SERVER_LOST);
        node.runFor(Duration.ofMinutes(5), true);
        assertThat(node.sentTitles).isEmpty();

        node.runFor(Duration.ofMinutes(1), true, SERVER_LOST);
        for (int round = 0; round < 20; round++) {
            node.runFor(Duration.ofSeconds(5), true);
            node.runFor(Duration.ofSeconds(5), true, SERVER_LOST);
        }

        assertThat(node.sentTitles).hasSize(1);
    }

    @Test
    void reportsSelfHealingProblemOnlyIfItPersists() {
        var selfHealingConcern = concern("vm/web", Urgency.NONE, Optional.empty());
        var node = new SimulatedNode();

        node.runFor(Duration.ofMinutes(9), true, selfHealingConcern);
        assertThat(node.sentTitles).isEmpty();
        node.runFor(Duration.ofMinutes(2), true, selfHealingConcern);

        assertThat(node.sentTitles).hasSize(1);
    }

    /** The previous sender may have failed before it could send the most recent alerts. */
    @Test
    void newSenderSendsRecentAlertsButNotOldAlerts() {
        var node = new SimulatedNode();
        node.runFor(
                Duration.ofMinutes(5),
                false,
                concern("node/witness", Urgency.SOON, Optional.empty()));
        node.runFor(
                Duration.ofSeconds(20),
                false,
                concern("node/witness", Urgency.SOON, Optional.empty()),
                SERVER_LOST);

        node.runFor(
                Duration.ofSeconds(5),
                true,
                concern("node/witness", Urgency.SOON, Optional.empty()),
                SERVER_LOST);

        assertThat(node.sentTitles).containsExactly("server/alpha is lost");
    }

    /** Mail clients detect duplicate alerts by an ID that includes the start time. */
    @Test
    void allNodesIdentifyIncidentBySameStartTime() {
        var concernWithStartTime = concern("server/bravo", Urgency.SOON, Optional.of(START));
        var node = new SimulatedNode();
        var otherNode = new SimulatedNode();
        for (int round = 0; round < 3; round++) {
            for (var observer : List.of(node, otherNode)) {
                observer.runFor(
                        Duration.ofSeconds(16),
                        observer == node,
                        SERVER_LOST,
                        concernWithStartTime);
                observer.runFor(Duration.ofSeconds(3), true, SERVER_LOST, concernWithStartTime);
                observer.runFor(Duration.ofSeconds(16), true);
            }
        }

        assertThat(otherNode.sentIncidentKeys).isEqualTo(node.sentIncidentKeys).hasSize(12);
        assertThat(node.sentIncidentKeys.stream().distinct())
                .hasSize(6)
                .contains("server/bravo " + START);
    }

    /**
     * Two VMs share one concern, whose ID contains the first VM's name. Once that VM is repaired,
     * the ID contains the second VM's name.
     */
    @Test
    void alertsAgainWhenConcernIdChanges() {
        var node = new SimulatedNode();
        node.runFor(Duration.ofMinutes(30), true, concern("vm/a", Urgency.NOW, Optional.of(START)));

        node.runFor(Duration.ofMinutes(1), true, concern("vm/b", Urgency.NOW, Optional.of(START)));

        assertThat(node.sentTitles)
                .containsExactlyInAnyOrder(
                        "vm/a is lost", "vm/b is lost", "Resolved: vm/a is lost");
    }

    @Test
    void restartedNodeDoesNotRepeatDeliveredAlert() {
        var oldConcern =
                concern("server/alpha", Urgency.SOON, Optional.of(START.minusSeconds(3600)));
        var node = new SimulatedNode();

        node.tracker =
                AlertTracker.restore(
                        List.of(new Alert(Alert.Transition.OPENED, oldConcern, START)));
        node.runFor(Duration.ofMinutes(5), true, oldConcern);
        assertThat(node.sentTitles).isEmpty();
        node.runFor(Duration.ofMinutes(1), true);

        assertThat(node.sentTitles).containsExactly("Resolved: server/alpha is lost");
    }

    @Test
    void standbyThatBecomesSenderSendsOldUndeliveredAlert() {
        var oldConcern =
                concern("server/alpha", Urgency.SOON, Optional.of(START.minusSeconds(3600)));
        var node = new SimulatedNode();
        node.nonSenderRole = AlertTracker.SenderRole.STANDBY;
        node.runFor(Duration.ofHours(1), false, oldConcern);
        node.runFor(Duration.ofSeconds(1), true, oldConcern);
        assertThat(node.sentTitles).containsExactly("server/alpha is lost");
    }

    @Test
    void alertStaysOpenWhileOutcomeIsUnknownAndRepeatsOnEscalation() {
        var node = new SimulatedNode();
        node.runFor(Duration.ofMinutes(1), true, SERVER_LOST);
        node.outcomeOfVanishedConcern = Optional.empty();
        node.runFor(Duration.ofHours(1), true);
        node.runFor(Duration.ofMinutes(1), true, SERVER_LOST);
        assertThat(node.sentTitles).hasSize(1);
        node.runFor(
                Duration.ofHours(1),
                true,
                concern(SERVER_LOST.id(), Urgency.NOW, Optional.empty()));
        assertThat(node.sentTitles).containsExactly(SERVER_LOST.title(), SERVER_LOST.title());
    }

    @Test
    void alertsEachTimeProblemBecomesUrgent() {
        var urgent = concern(SERVER_LOST.id(), Urgency.NOW, Optional.empty());
        var node = new SimulatedNode();
        List.of(urgent, SERVER_LOST, urgent)
                .forEach(concern -> node.runFor(Duration.ofHours(1), true, concern));
        assertThat(node.sentTitles).hasSize(2);
    }

    @Test
    void resolvesOutageAlertEvenIfVmIsStillUnprotected() {
        var web = List.of(new VmName("web"));
        var node = new SimulatedNode();
        node.outcomeOfVanishedConcern = Optional.empty();
        node.runFor(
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
        node.outcomeOfVanishedConcern = Optional.of(Alert.Transition.RESOLVED);
        node.runFor(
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
        assertThat(node.sentTitles).containsExactly("down", "Resolved: down");
    }

    @Test
    void senderResolvesItsAlertAfterLosingThatRole() {
        var node = new SimulatedNode();
        node.runFor(Duration.ofMinutes(1), true, SERVER_LOST);
        node.runFor(Duration.ofMinutes(1), false);

        assertThat(node.sentTitles)
                .containsExactly("server/alpha is lost", "Resolved: server/alpha is lost");
    }

    @Test
    void noticeAboutVmIsSentOnce() {
        var notice = Concern.notice("restarted/web", Kind.VM, "web was restarted", "", "");
        var node = new SimulatedNode();
        node.runFor(Duration.ofMinutes(15), true, notice);
        node.runFor(Duration.ofMinutes(1), true);

        assertThat(node.sentTitles)
                .containsExactly("web was restarted", "Resolved: web was restarted");
    }

    @Test
    void plannedWorkAlertsOnlyIfServerStaysAway() {
        var node = new SimulatedNode();
        node.runFor(Duration.ofHours(5), true, SERVER_LOST.asPlanned(Urgency.NONE));
        node.runFor(Duration.ofMinutes(9), true, SERVER_LOST.asPlanned(Urgency.SOON));
        assertThat(node.sentTitles).isEmpty();

        node.runFor(Duration.ofMinutes(2), true, SERVER_LOST.asPlanned(Urgency.SOON));
        assertThat(node.sentTitles).hasSize(1);
    }

    @Test
    void momentOfUrgencyAfterLongSyncIsNoAlert() {
        var node = new SimulatedNode();
        node.runFor(
                Duration.ofMinutes(1),
                true,
                concern("server/alpha", Urgency.NONE, Optional.empty()));
        node.runFor(Duration.ofSeconds(2), true, SERVER_LOST);
        node.runFor(Duration.ofMinutes(1), true);

        assertThat(node.sentTitles).isEmpty();
    }

    @Test
    void resyncBelongsToServersFailure() {
        var node = new SimulatedNode();
        node.outcomeOfVanishedConcern = Optional.empty();
        node.runFor(Duration.ofMinutes(1), true, SERVER_LOST);
        node.runFor(
                Duration.ofHours(3),
                true,
                new Concern(
                        "vm/web",
                        Kind.VM,
                        Urgency.NONE,
                        Optional.empty(),
                        "web is syncing",
                        "",
                        "",
                        List.of(),
                        SERVER_LOST.unprotectedVms()));

        assertThat(node.sentTitles).containsExactly("server/alpha is lost");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void nextSenderResolvesAnAlertOnlyIfItsSenderIsGone(boolean isGone) {
        var sender = new ServerName("witness");
        var node = new SimulatedNode();
        node.runFor(Duration.ofMinutes(5), false, SERVER_LOST);
        node.tracker = node.tracker.withSender(sender, Set.of(SERVER_LOST.id()));
        node.reachable = isGone ? List.of() : List.of(sender);

        node.runFor(Duration.ofMinutes(5), true);

        assertThat(node.sentTitles).hasSize(isGone ? 1 : 0);
        assertThat(node.tracker.trackedIds()).isEmpty();
    }

    @Test
    void guestThatStaysDownAfterItsRestartIsOneIncident() {
        var notice = Concern.notice("restarted/web", Kind.VM, "restarted", "", "");
        var down =
                new Concern(
                        "vm/web",
                        Kind.VM,
                        Urgency.NOW,
                        Optional.empty(),
                        "down",
                        "",
                        "",
                        List.of(new VmName("web")),
                        List.of());
        var node = new SimulatedNode();
        node.outcomeOfVanishedConcern = Optional.empty();
        node.runFor(Duration.ofMinutes(1), true, notice);
        node.runFor(Duration.ofMinutes(14), true, notice, down);
        node.runFor(Duration.ofHours(1), true, down);
        node.outcomeOfVanishedConcern = Optional.of(Alert.Transition.RESOLVED);
        node.runFor(Duration.ofMinutes(1), true);

        assertThat(node.sentTitles).hasSize(3).startsWith("restarted").endsWith("Resolved: down");
        assertThat(Set.copyOf(node.sentIncidentKeys)).hasSize(1);
    }
}
