package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.ObservedClusterBuilder;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests what happens to an alert when its problem ({@link Concern}) is no longer reported. The
 * alert is RESOLVED if the problem was fixed, and CLOSED if the affected VM, node or schedule no
 * longer exists. If {@link #outcome} returns empty, the alert stays open.
 */
class AlertResolutionTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final VmName WEB = new VmName("web");

    private Set<ServerName> reportingNodes = Set.of(ALPHA);

    private Optional<Alert.Transition> outcome(
            ObservedClusterBuilder cluster,
            String concernId,
            Concern.Kind kind,
            BackupPlan... plans) {
        return new ResolutionChecker(
                        cluster.build(),
                        cluster.build().vmConditions(),
                        new BackupPlans(List.of(plans)),
                        DrillPlan.EMPTY,
                        reportingNodes)
                .outcome(
                        new Concern(
                                concernId,
                                kind,
                                Concern.Urgency.SOON,
                                Optional.empty(),
                                "",
                                "",
                                "",
                                List.of(),
                                List.of(WEB)));
    }

    @Test
    void alertsStayOpenWhenTheirServerIsFenced() {
        var cluster =
                new ObservedClusterBuilder()
                        .withVms(ObservedClusterBuilder.sharedDiskVm("web", ALPHA, 64, 100));
        var kindsById =
                Map.of(
                        "vm/web",
                        Concern.Kind.VM,
                        "component/alpha/DISK/sda",
                        Concern.Kind.COMPONENT,
                        "clock/alpha",
                        Concern.Kind.CLOCK,
                        "network/beta",
                        Concern.Kind.NETWORK,
                        "alerts/alpha/mail",
                        Concern.Kind.ALERTS,
                        "certificate/alpha",
                        Concern.Kind.ACCESS);
        kindsById.forEach((concernId, kind) ->
                assertThat(outcome(cluster, concernId, kind))
                        .as(concernId)
                        .contains(Alert.Transition.RESOLVED));
        cluster.withFencedServer(ALPHA);
        kindsById.forEach((concernId, kind) ->
                assertThat(outcome(cluster, concernId, kind)).as(concernId).isEmpty());
    }

    @Test
    void alertClosesWhenSubjectIsRemovedButNotWhenScheduleChanges() {
        var changedPlan =
                new BackupPlan(
                        WEB,
                        new BackupPlan.DailySchedule("/b", 0, 3, 0, "UTC"),
                        Instant.EPOCH,
                        Optional.empty(),
                        Optional.empty(),
                        0);
        assertThat(outcome(new ObservedClusterBuilder(), "vm/web", Concern.Kind.VM))
                .contains(Alert.Transition.CLOSED);
        assertThat(outcome(new ObservedClusterBuilder(), "backup/web", Concern.Kind.BACKUP))
                .contains(Alert.Transition.CLOSED);
        assertThat(
                        outcome(
                                new ObservedClusterBuilder(),
                                "backup/web",
                                Concern.Kind.BACKUP,
                                changedPlan))
                .isEmpty();
    }

    @Test
    void alertsStayOpenWhileTheirNodeSendsNoReport() {
        reportingNodes = Set.of();
        assertThat(outcome(new ObservedClusterBuilder(), "alerts/alpha/mail", Concern.Kind.ALERTS))
                .isEmpty();
        assertThat(outcome(new ObservedClusterBuilder(), "certificate/alpha", Concern.Kind.ACCESS))
                .isEmpty();
        assertThat(
                        outcome(
                                new ObservedClusterBuilder(),
                                "certificate/removed",
                                Concern.Kind.ACCESS))
                .contains(Alert.Transition.CLOSED);
    }

    @Test
    void damagedBackupIsResolvedEvenWithoutSchedule() {
        assertThat(
                        outcome(
                                new ObservedClusterBuilder(),
                                "backup-damage/web/id",
                                Concern.Kind.BACKUP))
                .contains(Alert.Transition.RESOLVED);
    }
}
