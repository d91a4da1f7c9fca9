package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.status.ObservedClusterBuilder.lockstepVm;
import static dev.belay.decision.status.ObservedClusterBuilder.mirroredVm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopySamples;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests what the operator is told about a server that has a VM's only usable disk copy. */
class FaultyDiskStatusTest {
    private static final List<Component> DEAD_DISK =
            List.of(
                    new Component(
                            Component.Kind.DISK, "/srv", Component.Health.FAILED, "not writable"));

    private final ObservedClusterBuilder builder =
            new ObservedClusterBuilder()
                    .withVms(mirroredVm("web", ALPHA, BETA), lockstepVm("twin", ALPHA, BETA));

    @Test
    void forecastDoesNotCountOnADeadDisk() {
        var forecast = FailureForecaster.forecast(builder.node(BETA), cluster(DEAD_DISK), NOW);

        assertThat(forecast.vmForecasts())
                .hasSize(2)
                .allSatisfy(vm -> {
                    assertThat(vm.outcome()).isEqualTo(VmForecast.Outcome.STAYS_DOWN);
                    assertThat(vm.explanation()).contains("the disk on server alpha has failed");
                });
    }

    @Test
    void forecastSaysThatAHungDiskMayRespondAgain() {
        var hung =
                new Component(
                        Component.Kind.DISK, "/srv", Component.Health.FAILED, Component.DISK_HUNG);

        var forecast = FailureForecaster.forecast(builder.node(BETA), cluster(List.of(hung)), NOW);

        assertThat(forecast.vmForecasts())
                .extracting(VmForecast::explanation)
                .hasSize(2)
                .containsOnly("It would hang until the disk on server alpha responds again.");
    }

    @Test
    void forecastCountsOnARepairedDisk() {
        var web = mirroredVm("web", ALPHA, BETA);
        var detached =
                CopySamples.afterEvents(
                        web,
                        new VmEvent.CopyChecked(
                                NOW,
                                ReplicaIds.current(web).orElseThrow(),
                                1,
                                CopyCheck.sound(1).detached()));
        var repaired = new ObservedClusterBuilder().withVms(detached);

        var forecast = FailureForecaster.forecast(repaired.node(BETA), repaired.build(), NOW);

        assertThat(forecast.vmForecasts())
                .singleElement()
                .satisfies(vm -> {
                    assertThat(vm.outcome()).isEqualTo(VmForecast.Outcome.RESTARTS);
                    assertThat(vm.server()).contains(ALPHA);
                });
    }

    @Test
    void maintenanceNoticeWarnsOfABlockedEvacuation() {
        assertThat(maintenanceRemedy(DEAD_DISK)).startsWith("Do not power it off yet");
        assertThat(maintenanceRemedy(List.of())).startsWith("When you are done");
    }

    private String maintenanceRemedy(List<Component> alphaComponents) {
        var beta =
                new ObservedNode(
                        BETA,
                        true,
                        ObservedNode.Status.MAINTENANCE,
                        builder.node(BETA).state(),
                        "It is up.",
                        List.of(),
                        Optional.empty(),
                        false,
                        Optional.empty(),
                        Optional.empty());
        return NodeConcerns.findRootCauses(beta, cluster(alphaComponents)).getFirst().remedy();
    }

    /** Beta is in maintenance. */
    private ObservedCluster cluster(List<Component> alphaComponents) {
        var plain = builder.build();
        var view = plain.view();
        return new ObservedCluster(
                view.withServer(view.server(ALPHA).orElseThrow().withComponents(alphaComponents))
                        .withServer(
                                view.server(BETA)
                                        .orElseThrow()
                                        .withMaintenance(Optional.of(new Maintenance(NOW, false)))),
                plain.vms(),
                plain.nodes(),
                true,
                List.of(),
                List.of());
    }
}
