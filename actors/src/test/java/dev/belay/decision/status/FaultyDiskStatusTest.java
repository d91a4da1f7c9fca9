package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.status.ObservedClusterBuilder.lockstepVm;
import static dev.belay.decision.status.ObservedClusterBuilder.mirroredVm;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.Component;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopySamples;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Failover;
import dev.belay.decision.Samples;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.status.VmForecast.Outcome;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests what the operator is told about a server that has a VM's only usable disk copy. */
class FaultyDiskStatusTest {
    private static final List<Component> DEAD_DISK = failedDisk("not writable");
    private static final List<Component> HUNG_DISK = failedDisk(Component.DISK_HUNG);

    private final ObservedClusterBuilder builder =
            new ObservedClusterBuilder()
                    .withVms(mirroredVm("web", ALPHA, BETA), lockstepVm("twin", ALPHA, BETA));

    @Test
    void vmWhoseWritesWaitForAHungDiskDoesNotCountAsUp() {
        var view = cluster(builder, HUNG_DISK).view();

        for (var vm :
                List.of(
                        mirroredVm("web", ALPHA, BETA),
                        mirroredVm("web", BETA, ALPHA),
                        lockstepVm("twin", ALPHA, BETA),
                        lockstepVm("twin", BETA, ALPHA))) {
            assertThat(VmCondition.of(vm, view)).isEqualTo(VmCondition.POSSIBLY_DOWN);
            assertThat(VmExplanation.of(vm, view)).contains("the hung disk on server alpha");
        }
    }

    @Test
    void vmThatCannotLeaveAHungDiskHasAnUrgentConcernOfItsOwn() {
        var stuck =
                new ObservedClusterBuilder()
                        .withVms(
                                mirroredVm("web", ALPHA, GAMMA),
                                lockstepVm("twin", GAMMA, ALPHA),
                                runningWithLocalDisk("/srv/db.raw"))
                        .withFencedServer(GAMMA);

        assertThat(vmConcernsWithHungDisk(stuck))
                .hasSize(3)
                .allSatisfy(concern -> {
                    assertThat(concern.urgency()).isEqualTo(Concern.Urgency.NOW);
                    assertThat(concern.remedy()).startsWith("Check the disk on server alpha.");
                });
    }

    @Test
    void nobodyIsToldToPowerOffAGuestThatHasAWorkingCopy() {
        builder.withVms(mirroredVm("db", BETA, ALPHA));

        assertThat(vmConcernsWithHungDisk(builder))
                .hasSize(3)
                .allSatisfy(concern -> {
                    assertThat(concern.urgency()).isNotEqualTo(Concern.Urgency.NOW);
                    assertThat(concern.remedy()).doesNotContain("power off");
                });
    }

    private static List<Concern> vmConcernsWithHungDisk(ObservedClusterBuilder builder) {
        var cluster = cluster(builder, HUNG_DISK);
        var conditions =
                cluster.vms().stream()
                        .collect(toMap(Present::name, vm -> VmCondition.of(vm, cluster.view())));
        return Concerns.of(cluster, conditions).stream()
                .filter(concern -> concern.kind() == Concern.Kind.VM)
                .toList();
    }

    /** Such a VM needs no lease (safety rule 34). */
    @Test
    void forecastDoesNotBlameQuorumForAHungOnlyCopy() {
        var twoVoters = withOnlyCopyOnAlpha().withFencedServer(GAMMA);

        var forecast = forecastOfBeta(twoVoters, HUNG_DISK);

        assertThat(forecast.explanation()).contains("gamma is not responding");
        assertThat(forecast.vmForecasts()).isEmpty();
    }

    @Test
    void forecastForAnotherNodeDoesNotClaimThatAHungVmRuns() {
        var elsewhere = new ObservedClusterBuilder().withVms(mirroredVm("web", ALPHA, GAMMA));

        assertThat(forecastOfBeta(elsewhere, HUNG_DISK).summary())
                .isEqualTo("If beta fails now, no further VMs stay down");
        assertThat(forecastOfBeta(elsewhere, HUNG_DISK).shortSummary())
                .isEqualTo("no further downtime");
        assertThat(forecastOfBeta(elsewhere, List.of()).summary())
                .isEqualTo("If beta fails now, all VMs keep running or recover");
    }

    @Test
    void forecastDependsOnlyOnTheVmsThatTheUserSees() {
        var mixed =
                new ObservedClusterBuilder()
                        .withVms(mirroredVm("web", ALPHA, GAMMA), mirroredVm("db", GAMMA, BETA));
        var cluster = cluster(mixed, HUNG_DISK);

        var ofHungVm =
                FailureForecaster.forecast(
                        mixed.node(BETA), cluster, NOW, new VmName("web")::equals);
        var ofHealthyVm =
                FailureForecaster.forecast(
                        mixed.node(BETA), cluster, NOW, new VmName("db")::equals);

        assertThat(ofHungVm.vmForecasts()).isEmpty();
        assertThat(ofHungVm.summary()).endsWith("no further VMs stay down");
        assertThat(ofHealthyVm.vmForecasts()).hasSize(1);
        assertThat(ofHealthyVm.summary()).endsWith("all VMs keep running or recover");
    }

    @Test
    void forecastWithoutQuorumSaysThatAnUnreachableOnlyCopyMayKeepRunning() {
        var twoVoters = withOnlyCopyOnAlpha().withFencedServer(ALPHA);

        assertThat(twoVoters.forecastLossOf(BETA).vmForecasts())
                .singleElement()
                .extracting(VmForecast::explanation)
                .asString()
                .contains("only on alpha, which is not responding", "keeps running there");
    }

    @Test
    void vmsWithTheSameExplanationKeepTheirOwnUrgency() {
        var pinned = runningWithLocalDisk("/srv/db.raw").spec().disks().getFirst();
        var web = mirroredVm("web", ALPHA, BETA);
        var db = mirroredVm("db", ALPHA, BETA);
        var shared = new DiskSpec("logs", DiskKind.SHARED, pinned.path(), "raw", 0);
        var stuck =
                CopySamples.afterEvents(
                        db,
                        new VmEvent.SpecChanged(
                                NOW,
                                db.spec()
                                        .withDisks(List.of(db.spec().disks().getFirst(), shared))));
        var both = new ObservedClusterBuilder().withVms(web, stuck);
        var view = cluster(both, HUNG_DISK).view();
        assertThat(VmExplanation.of(stuck, view)).isEqualTo(VmExplanation.of(web, view));

        assertThat(vmConcernsWithHungDisk(both))
                .extracting(Concern::id, concern -> concern.urgency() == Concern.Urgency.NOW)
                .containsExactlyInAnyOrder(tuple("vm/db", true), tuple("vm/web", false));
    }

    @Test
    void migrationIsNotPlannedWorkWhileItWaitsForAHungDisk() {
        var vm = mirroredVm("web", ALPHA, BETA);
        var migrating =
                new ObservedClusterBuilder()
                        .withVms(
                                CopySamples.afterEvents(
                                        vm,
                                        new VmEvent.FailoverBegan(
                                                NOW,
                                                Failover.PLANNED,
                                                "migration requested",
                                                ReplicaIds.current(vm).orElseThrow(),
                                                false)));
        var concern = vmConcernsWithHungDisk(migrating).getFirst();
        var asPlanned = concern.asPlanned(Concern.Urgency.NONE);

        assertThat(concern).isNotEqualTo(asPlanned);
        assertThat(new PlannedWork(cluster(migrating, List.of())).mark(concern))
                .isEqualTo(asPlanned);
    }

    @Test
    void summaryDoesNotClaimThatAHungVmIsDown() {
        var waiting = new VmState.Waiting(mirroredVm("db", GAMMA, BETA).vm(), List.of());
        var mixed = new ObservedClusterBuilder().withVms(mirroredVm("web", ALPHA, BETA), waiting);

        assertThat(HealthSummary.of(cluster(mixed, HUNG_DISK)).summary())
                .contains("are down or possibly down");
    }

    @Test
    void onlyADiskThatRespondsMayNeedFreeSpace() {
        assertThat(diskRemedy(HUNG_DISK)).startsWith("Check the disk and its controller");
        assertThat(diskRemedy(DEAD_DISK)).startsWith("Free up space");
    }

    private String diskRemedy(List<Component> components) {
        var report = new ServerEvent.ComponentsChanged(NOW, components);
        var alpha =
                new ObservedNode(
                        ALPHA,
                        true,
                        ObservedNode.Status.UP,
                        Samples.applyServerEvents(builder.node(ALPHA).state(), List.of(report)),
                        "It is up.",
                        List.of(),
                        Optional.empty(),
                        false,
                        Optional.empty(),
                        Optional.empty());
        return NodeConcerns.findRootCauses(alpha, cluster(builder, components)).getFirst().remedy();
    }

    @Test
    void diskOnProbationIsDescribedInThePast() {
        assertThat(
                        ServerExplanation.unhealthyReason(
                                HUNG_DISK.getFirst().onProbation(Duration.ofSeconds(30))))
                .startsWith("the disk holding /srv was faulty")
                .contains("healthy after 30 s without a fault. The fault was: not responding");
        assertThat(HUNG_DISK.getFirst().onProbation(Duration.ofMinutes(16)).reason())
                .contains("after 16 minutes");
    }

    @Test
    void localDiskHangsOnlyIfItIsInTheVmStorage() {
        var view = cluster(builder, HUNG_DISK).view();

        assertThat(VmCondition.of(runningWithLocalDisk("/srv/db.raw"), view).isUp()).isFalse();
        assertThat(VmCondition.of(runningWithLocalDisk("/srv2/db.raw"), view).isUp()).isTrue();
    }

    private static ObservedClusterBuilder withOnlyCopyOnAlpha() {
        var spec = Samples.spec(new VmName("db"), DiskKind.MIRRORED);
        var vm = Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withUpToDateDisksOn(ALPHA);
        return new ObservedClusterBuilder().withVms(new VmState.Running(vm, Samples.ALPHA_REPLICA));
    }

    private static Present runningWithLocalDisk(String path) {
        var disk = new DiskSpec("data", DiskKind.LOCAL, Optional.of(path), "raw", 0);
        var spec = VmSpec.of(new VmName("db"), 64).withDisks(List.of(disk));
        return new VmState.Running(
                Vm.create(spec, DesiredState.RUNNING, Epoch.NONE), Samples.ALPHA_REPLICA);
    }

    @Test
    void hungDiskOfASilentServerIsNotStatedAsFact() {
        var view = cluster(builder, HUNG_DISK).view();
        var silent = view.withServer(view.server(ALPHA).orElseThrow().withReachable(false));

        assertThat(VmExplanation.of(mirroredVm("web", ALPHA, BETA), silent))
                .doesNotContain("writes are waiting");
    }

    @Test
    void vmThatHasLeftAHungDiskCountsAsUp() {
        var view = cluster(builder, HUNG_DISK).view();
        var vm = mirroredVm("web", ALPHA, BETA);
        var pair = ReplicaIds.syncedPair(vm).orElseThrow();
        var borrowing =
                CopySamples.afterEvents(
                        vm, new VmEvent.LocalDisksOutdated(NOW, pair.primary(), pair.peer(), ""));

        assertThat(VmCondition.of(borrowing, view)).isEqualTo(VmCondition.UNPROTECTED);
        assertThat(VmExplanation.of(borrowing, view)).doesNotContain("writes are waiting");
    }

    @Test
    void forecastDoesNotCountOnADeadDisk() {
        var forecast = forecastOfBeta(builder, DEAD_DISK);

        assertThat(forecast.vmForecasts())
                .hasSize(2)
                .allSatisfy(vm -> {
                    assertThat(vm.outcome()).isEqualTo(Outcome.STAYS_DOWN);
                    assertThat(vm.explanation()).contains("the disk on server alpha has failed");
                });
    }

    @Test
    void forecastSaysThatAHungDiskMayRespondAgain() {
        var forecast = forecastOfBeta(builder, HUNG_DISK);

        assertThat(forecast.vmForecasts())
                .extracting(VmForecast::outcome, VmForecast::explanation)
                .hasSize(2)
                .containsOnly(
                        tuple(
                                Outcome.PAUSES,
                                "It would wait until the disk on server alpha responds again."));
        assertThat(forecast.summary())
                .isEqualTo("If beta fails now, twin and web pause on a hung disk");
        assertThat(forecast.shortSummary()).isEqualTo("2 VMs pause");
    }

    @Test
    void onlyALockstepGuestOutlastsItsServerOnAHungDisk() {
        var reversed =
                new ObservedClusterBuilder()
                        .withVms(mirroredVm("web", BETA, ALPHA), lockstepVm("twin", BETA, ALPHA));

        assertThat(forecastOfBeta(reversed, HUNG_DISK).summary())
                .isEqualTo("If beta fails now, web stays down, and twin pauses on a hung disk");
        assertThat(forecastOfBeta(reversed, DEAD_DISK).summary())
                .isEqualTo("If beta fails now, twin and web stay down");
    }

    @Test
    void forecastCountsOnFilesBesideAnUnmountedDisk() {
        var unmounted = failedDisk("/srv is not mounted" + Component.DISK_BYPASSED);

        assertThat(forecastOfBeta(builder, unmounted).vmForecasts())
                .extracting(VmForecast::outcome)
                .containsExactly(Outcome.KEEPS_RUNNING, Outcome.KEEPS_RUNNING);
    }

    @Test
    void forecastCountsOnARepairedDisk() {
        for (var vm :
                List.of(
                        mirroredVm("web", ALPHA, BETA),
                        lockstepVm("twin", ALPHA, BETA),
                        lockstepVm("twin", BETA, ALPHA))) {
            var repaired = withCheckOnAlpha(vm, CopyCheck.sound(1).detached());

            assertThat(forecastOfBeta(repaired, List.of()).vmForecasts())
                    .extracting(VmForecast::outcome, VmForecast::server)
                    .containsExactly(tuple(Outcome.RESTARTS, Optional.of(ALPHA)));
        }
    }

    @Test
    void forecastDoesNotCountOnADamagedSecondary() {
        var damaged =
                withCheckOnAlpha(
                        lockstepVm("twin", BETA, ALPHA), CopySamples.check(CopyVerdict.DAMAGED));

        assertThat(forecastOfBeta(damaged, List.of()).vmForecasts())
                .extracting(VmForecast::outcome)
                .containsExactly(Outcome.STAYS_DOWN);
    }

    @Test
    void lockstepPairWithAFaultyDiskStillWarnsOfQuorumLoss() {
        var view = cluster(builder.withFencedServer(GAMMA), DEAD_DISK).view();

        assertThat(VmExplanation.of(lockstepVm("twin", ALPHA, BETA), view))
                .contains(
                        "may have stalled",
                        "Losing alpha would break quorum",
                        "It cannot rely on its own disk copy")
                .doesNotContain("continues without a reboot");
    }

    private static ObservedClusterBuilder withCheckOnAlpha(Present vm, CopyCheck check) {
        var replica =
                ReplicaIds.all(vm).stream()
                        .filter(member -> member.server().equals(ALPHA))
                        .findFirst()
                        .orElseThrow();
        return new ObservedClusterBuilder()
                .withVms(
                        CopySamples.afterEvents(
                                vm, new VmEvent.CopyChecked(NOW, replica, 1, check)));
    }

    private static Forecast forecastOfBeta(
            ObservedClusterBuilder builder, List<Component> alphaComponents) {
        return FailureForecaster.forecast(
                builder.node(BETA), cluster(builder, alphaComponents), NOW);
    }

    private static List<Component> failedDisk(String reason) {
        return List.of(new Component(Component.Kind.DISK, "/srv", Component.Health.FAILED, reason));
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
        return NodeConcerns.findRootCauses(beta, cluster(builder, alphaComponents))
                .getFirst()
                .remedy();
    }

    /** Beta is in maintenance. */
    private static ObservedCluster cluster(
            ObservedClusterBuilder builder, List<Component> alphaComponents) {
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
