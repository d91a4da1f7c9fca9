package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARM_PERIOD;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.status.ObservedClusterBuilder.lockstepVm;
import static dev.belay.decision.status.ObservedClusterBuilder.mirroredVm;
import static dev.belay.decision.status.ObservedClusterBuilder.sharedDiskVm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.VmName;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the cluster's health summary, which consists of a sentence and a list of concerns
 * (problems), one per root cause.
 */
class HealthSummaryTest {
    private static final VmName WEB = new VmName("web");
    private static final VmName LOCKSTEP_VM = new VmName("twin");

    @Test
    void healthyClusterHasNoConcerns() {
        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(
                                        sharedDiskVm("db", ALPHA, 1024, 0),
                                        mirroredVm("web", ALPHA, BETA),
                                        lockstepVm("twin", BETA, GAMMA))
                                .build());

        assertThat(healthSummary.concerns()).isEmpty();
        assertThat(healthSummary.summary()).isEqualTo("All VMs are running and protected");
        assertThat(healthSummary.scope()).isEqualTo("3 VMs, 3 servers");
        assertThat(healthSummary.health()).isEqualTo(Health.HEALTHY);
        assertThat(healthSummary.needsAttention()).isFalse();
    }

    /**
     * One of three voters is down. Another failure would break the quorum, so no VM counts as
     * protected.
     */
    @Test
    void reportsLostServerAsOneConcernWithAllAffectedVms() {
        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(
                                        sharedDiskVm("web", BETA, 1024, 0),
                                        lockstepVm("twin", BETA, GAMMA))
                                .withFencedServer(ALPHA)
                                .build());

        assertThat(healthSummary.summary()).contains("none is protected");
        assertThat(healthSummary.health()).isEqualTo(Health.DEGRADED);
        assertThat(healthSummary.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.id()).isEqualTo("server/alpha");
                    assertThat(concern.urgency()).isEqualTo(Urgency.SOON);
                    assertThat(concern.unprotectedVms()).containsExactly(WEB, LOCKSTEP_VM);
                    assertThat(concern.downVms()).isEmpty();
                    assertThat(concern.since()).isPresent();
                    assertThat(concern.remedy()).startsWith("Repair");
                });
    }

    @Test
    void serverLossIsUrgentWhenVmCannotRestart() {
        var web = sharedDiskVm("web", ALPHA, 8000, 0);
        var waiting =
                new Waiting(
                        web.vm(),
                        List.of(new PlacementRefusal(BETA, "it has 100 MiB free", false)));

        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(
                                        waiting,
                                        sharedDiskVm("b", BETA, 4096, 0),
                                        sharedDiskVm("c", GAMMA, 4096, 0))
                                .withFencedServer(ALPHA)
                                .build());

        assertThat(healthSummary.summary()).isEqualTo("web is down");
        assertThat(healthSummary.health()).isEqualTo(Health.FAILED);
        assertThat(healthSummary.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.urgency()).isEqualTo(Urgency.NOW);
                    assertThat(concern.downVms()).containsExactly(WEB);
                });
    }

    @Test
    void capacityShortageIsReportedAsVmConcern() {
        var hugeVm = sharedDiskVm("huge", BETA, 8192, 0);

        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(hugeVm, sharedDiskVm("web", ALPHA, 8000, 0))
                                .build());

        assertThat(healthSummary.concerns())
                .allSatisfy(concern -> assertThat(concern.kind()).isEqualTo(Kind.VM));
    }

    @Test
    void deliberatelyDisarmedFailoverNeedsNoAttention() {
        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(sharedDiskVm("web", ALPHA, 1024, 0))
                                .withDisarmPeriod(DISARM_PERIOD)
                                .build());

        assertThat(healthSummary.needsAttention()).isFalse();
        assertThat(healthSummary.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.kind()).isEqualTo(Kind.DISARMED);
                    assertThat(concern.unprotectedVms()).containsExactly(WEB);
                });
    }

    /** A concern of the kind {@code VOTES} is about the quorum. */
    @Test
    void reportsVmsAsPossiblyDownWhenQuorumIsLost() {
        var healthSummary =
                HealthSummary.of(
                        new ObservedClusterBuilder()
                                .withVms(sharedDiskVm("web", ALPHA, 1024, 0))
                                .withFencedServer(BETA)
                                .withFencedServer(GAMMA)
                                .build());

        assertThat(healthSummary.summary()).contains("web", "possibly down");
        assertThat(healthSummary.concerns().getFirst().kind()).isEqualTo(Kind.VOTES);
        assertThat(healthSummary.concerns().getFirst().downVms()).containsExactly(WEB);
    }

    @Test
    void vmThatLacksMemoryIsToldHowToGetIt() {
        var refusal =
                new PlacementRefusal(BETA, RefusalReason.lackOfMemory(100, 8192, 8000), false);
        var waiting = new Waiting(sharedDiskVm("web", ALPHA, 8000, 0).vm(), List.of(refusal));

        var concerns =
                HealthSummary.of(new ObservedClusterBuilder().withVms(waiting).build()).concerns();

        assertThat(concerns)
                .singleElement()
                .extracting(Concern::remedy)
                .asString()
                .contains("vm change web --memory");
    }
}
