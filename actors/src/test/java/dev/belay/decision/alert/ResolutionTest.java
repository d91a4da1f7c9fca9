package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Sights;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ResolutionTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final VmName WEB = new VmName("web");

    private Set<ServerName> reporting = Set.of(ALPHA);

    private Optional<Alert.Occasion> outcome(
            Sights sights, String id, Concern.Kind kind, BackupPlan... plans) {
        return new Resolution(
                        sights.seen(),
                        sights.seen().conditions(),
                        new BackupPlans(List.of(plans)),
                        DrillPlan.NEW,
                        reporting)
                .of(
                        new Concern(
                                id,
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
    void theLossOfAServerResolvesNothingOnIt() {
        var sights = new Sights().with(Sights.shared("web", ALPHA, 64, 100));
        var problems =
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
        problems.forEach((id, kind) ->
                assertThat(outcome(sights, id, kind)).as(id).contains(Alert.Occasion.RESOLVED));
        sights.fenced(ALPHA);
        problems.forEach((id, kind) -> assertThat(outcome(sights, id, kind)).as(id).isEmpty());
    }

    @Test
    void removingSomethingClosesItsProblemAndChangingAScheduleDoesNot() {
        var changed =
                new BackupPlan(
                        WEB,
                        new BackupPlan.Daily("/b", 0, 3, 0, "UTC"),
                        Instant.EPOCH,
                        Optional.empty(),
                        Optional.empty(),
                        0);
        assertThat(outcome(new Sights(), "vm/web", Concern.Kind.VM))
                .contains(Alert.Occasion.CLOSED);
        assertThat(outcome(new Sights(), "backup/web", Concern.Kind.BACKUP))
                .contains(Alert.Occasion.CLOSED);
        assertThat(outcome(new Sights(), "backup/web", Concern.Kind.BACKUP, changed)).isEmpty();
    }

    @Test
    void aMissingReportResolvesNothing() {
        reporting = Set.of();
        assertThat(outcome(new Sights(), "alerts/alpha/mail", Concern.Kind.ALERTS)).isEmpty();
        assertThat(outcome(new Sights(), "certificate/alpha", Concern.Kind.ACCESS)).isEmpty();
        assertThat(outcome(new Sights(), "certificate/removed", Concern.Kind.ACCESS))
                .contains(Alert.Occasion.CLOSED);
    }
}
