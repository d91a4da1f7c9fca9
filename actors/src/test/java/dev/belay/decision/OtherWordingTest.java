package dev.belay.decision;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.StartReadiness;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.BackupOptions;
import dev.belay.model.CalendarRetention;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Gives each message other texts, including those that once had a meaning of their own. */
class OtherWordingTest {
    private static final HealthCheck CHECK =
            new HealthCheck(
                    HealthCheck.Type.AGENT, Optional.empty(), Optional.empty(), 20, 60, true, 1);
    private static final VmSpec SPEC =
            Samples.vmWithMirroredDisk().spec().withHealthCheck(Optional.of(CHECK));
    private static final VmState RUNNING =
            new VmState.Running(
                    Vm.create(SPEC, DesiredState.RUNNING, Epoch.NONE)
                            .withGrantedEpoch(ALPHA_REPLICA.epoch())
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);

    static Stream<String> texts() {
        return Stream.of(
                "",
                "Der Gast antwortet nicht",
                CHECK.hang("silent").description(),
                CHECK.doubt("silent").description(),
                RefusalReason.maintenance(BETA).text(),
                RefusalReason.lackOfMemory(1, 2, 3).text(),
                "Notice: edited",
                "other; vendor AuthenticAMD; Secure Boot in lockstep",
                "daily 1 1 1 UTC");
    }

    private static VmState after(VmState state, int seconds, VmInput input) {
        var context =
                new VmDecisionContext(NOW.plusSeconds(seconds), "witness", BOTH_SERVERS_UP.view());
        return VmStateMachine.decide(state, context, input)
                        instanceof Decision.Accepted<VmEvent, VmAction> accepted
                ? Samples.applyEvents(state, accepted.events())
                : state;
    }

    private static VmState afterTwoReports(VmState state, ReplicaId replica, GuestProblem problem) {
        var report = new VmInput.GuestHealthReported(replica, Optional.of(problem));
        return after(after(state, 0, report), 2, report);
    }

    @ParameterizedTest
    @MethodSource("texts")
    void hungGuestIsRestartedUpToItsLimit(String text) {
        var hang = new GuestProblem(text, CHECK.hang("silent").verdict());

        var state = afterTwoReports(RUNNING, ALPHA_REPLICA, hang);
        assertThat(state).isInstanceOf(VmState.Stopping.class);

        state =
                after(
                        state,
                        3,
                        new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, text));
        var restarted = ((VmState.Starting) state).replicaId();
        state = after(state, 4, new VmInput.ReplicaStarted(restarted, text, List.of()));
        assertThat(HealthRestarts.restartsSince(((VmState.Present) state).vm(), NOW)).hasSize(1);

        state =
                afterTwoReports(
                        new VmState.Running(((VmState.Present) state).vm(), restarted),
                        restarted,
                        hang);
        assertThat(state).isInstanceOf(VmState.Running.class);
    }

    @ParameterizedTest
    @MethodSource("texts")
    void otherProblemsRestartNothing(String text) {
        var doubt = new GuestProblem(text, CHECK.doubt("silent").verdict());

        var withDoubt = (VmState.Running) afterTwoReports(RUNNING, ALPHA_REPLICA, doubt);
        var withOther =
                (VmState.Running) afterTwoReports(RUNNING, ALPHA_REPLICA, GuestProblem.of(text));

        assertThat(HealthRestarts.isFailing(withDoubt.vm())).isTrue();
        assertThat(HealthRestarts.isFailing(withOther.vm())).isFalse();
    }

    @ParameterizedTest
    @MethodSource("texts")
    void refusalKeepsItsKind(String text) {
        var vm = Samples.vmThatShouldRun();
        for (var kind : RefusalReason.Kind.values()) {
            var input =
                    new VmInput.ReservationRefused(
                            BETA, vm.epoch().next(), new RefusalReason(text, kind));

            var state = (VmState.Placing) after(new VmState.Placing(vm, BETA, List.of()), 0, input);

            var refusal =
                    state.refusals().stream()
                            .filter(PlacementRefusal::reportedByServer)
                            .findFirst()
                            .orElseThrow();
            assertThat(refusal.isForMaintenance())
                    .isEqualTo(kind == RefusalReason.Kind.MAINTENANCE);
            assertThat(refusal.lacksMemory()).isEqualTo(kind == RefusalReason.Kind.MEMORY);
        }
    }

    @ParameterizedTest
    @MethodSource("texts")
    void onlyBlockedReportPreventsStart(String text) {
        var server = BOTH_SERVERS_UP.view().server(BETA).orElseThrow();

        assertThat(
                        StartReadiness.obstacle(
                                SPEC,
                                server.withStartReports(
                                        Map.of(SPEC.name(), StartReport.blockedBy(text)))))
                .isPresent();
        assertThat(
                        StartReadiness.obstacle(
                                SPEC,
                                server.withStartReports(
                                        Map.of(SPEC.name(), StartReport.passedWithNotice(text)))))
                .isEmpty();
    }

    private static boolean allowsSecureBootInLockstep(
            String cpuText, CpuIdentity cpu, boolean isOffered) {
        var qemu = Samples.QEMU;
        var reworded =
                new QemuInfo(
                        qemu.version(),
                        qemu.machine(),
                        qemu.accelerator(),
                        cpuText,
                        Optional.empty(),
                        cpu,
                        isOffered);
        return PairEligibility.refusal(
                        Vm.create(
                                SPEC.withFirmware(Firmware.UEFI_SECURE),
                                DesiredState.RUNNING,
                                Epoch.NONE),
                        PairPurpose.LOCKSTEP,
                        BOTH_SERVERS_UP.view(),
                        Samples.upServer(
                                ALPHA,
                                Samples.INCARNATION_1,
                                8192,
                                qemu.withSecureBootInLockstep()),
                        Samples.upServer(BETA, Samples.INCARNATION_1, 8192, reworded),
                        List.of())
                .isEmpty();
    }

    @ParameterizedTest
    @MethodSource("texts")
    void lockstepDependsOnTypedCpu(String text) {
        assertThat(allowsSecureBootInLockstep(text, Samples.QEMU.cpu(), true)).isTrue();
        assertThat(allowsSecureBootInLockstep(text, Samples.QEMU.cpu(), false)).isFalse();
        assertThat(allowsSecureBootInLockstep(text, CpuIdentity.ofModel("other"), true)).isFalse();
    }

    @ParameterizedTest
    @MethodSource("texts")
    void onlyTypedRetentionMakesBackupPartOfJob(String text) {
        var retention = Optional.of(new CalendarRetention(1, 2, 3, "UTC"));

        assertThat(
                        new BackupOptions(text, false, false, Optional.empty(), "job:a", retention)
                                .runsUnattended())
                .isTrue();
        assertThat(
                        new BackupOptions(
                                        text,
                                        false,
                                        false,
                                        Optional.empty(),
                                        "manual",
                                        Optional.empty())
                                .runsUnattended())
                .isFalse();
    }
}
