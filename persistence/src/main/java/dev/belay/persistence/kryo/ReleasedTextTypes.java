package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Failover;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.entity.Reply;
import dev.belay.model.BackupOptions;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.persistence.kryo.KryoTypes.Registry;
import dev.belay.replica.EligibilityReport;
import dev.belay.server.ServerQueryHandler;
import java.util.List;

/**
 * Registers the components that replaced {@link ReleasedTexts} in cluster version 5, with the
 * values that they have in older data. Their types use class IDs 1100 to 1109.
 */
final class ReleasedTextTypes {
    private ReleasedTextTypes() {}

    static void register(Registry registry) {
        registerHealthVerdicts(registry);
        registerRefusalKinds(registry);
        registerServerReports(registry);
        registerBackupFields(registry);
        registry.derive(
                Reply.Refused.class,
                "isPremature",
                reply -> ReleasedTexts.isPrematureShutdownStep(reply.message()));
    }

    private static void registerHealthVerdicts(Registry registry) {
        registry.nested(1100, HealthVerdict.class, since(5));
        registry.nested(1101, HealthVerdict.Kind.class, since(5));
        registry.derive(
                VmInput.GuestHealthReported.class,
                "verdict",
                report -> report.problem().flatMap(ReleasedTexts::healthVerdict));
        registry.derive(
                VmEvent.ProblemBegan.class,
                "verdict",
                event -> ReleasedTexts.healthVerdict(event.description()));
        registry.derive(
                Vm.Problem.class,
                "verdict",
                problem -> ReleasedTexts.healthVerdict(problem.description()));
        registry.derive(
                VmEvent.FailoverBegan.class,
                "byHealthCheck",
                event -> ReleasedTexts.isFailedHealthCheck(event.cause()));
        registry.derive(
                Failover.class,
                "byHealthCheck",
                failover -> ReleasedTexts.isFailedHealthCheck(failover.cause()));
    }

    private static void registerRefusalKinds(Registry registry) {
        registry.nested(1102, RefusalReason.Kind.class, since(5));
        registry.derive(
                PlacementRefusal.class,
                "kind",
                refusal -> ReleasedTexts.refusalKind(refusal.server(), refusal.reason()));
        registry.derive(
                VmInput.ReservationRefused.class,
                "kind",
                refusal -> ReleasedTexts.refusalKind(refusal.server(), refusal.reason()));
        registry.derive(
                VmEvent.PairAborted.class,
                "kind",
                event -> ReleasedTexts.refusalKind(event.secondary().server(), event.reason()));
    }

    private static void registerServerReports(Registry registry) {
        registry.nested(1103, StartReport.class, since(5));
        registry.derive(
                ServerInput.MissingPrerequisitesReported.class,
                "startReports",
                input -> ReleasedTexts.startReports(input.missingPrerequisites()));
        registry.derive(
                ServerEvent.MissingPrerequisitesChanged.class,
                "startReports",
                event -> ReleasedTexts.startReports(event.missingPrerequisites()));
        registry.derive(
                ServerState.Live.class,
                "startReports",
                state -> ReleasedTexts.startReports(state.missingPrerequisites()));
        registry.derive(
                EligibilityReport.class,
                "isRunningOutsideBelay",
                report -> ReleasedTexts.isRunningOutsideBelay(report.problems()));
        registry.nested(1104, CpuIdentity.class, since(5));
        registry.nested(1105, CpuLevel.class, since(5));
        registry.derive(
                QemuInfo.class, "cpuIdentity", qemu -> ReleasedTexts.cpuIdentity(qemu.cpuText()));
        registry.derive(
                QemuInfo.class,
                "supportsSecureBootInLockstep",
                qemu -> ReleasedTexts.offersSecureBootInLockstep(qemu.cpuText()));
    }

    private static void registerBackupFields(Registry registry) {
        registry.derive(
                BackupOptions.class,
                "seriesName",
                options -> ReleasedTexts.series(options.seriesText()));
        registry.derive(
                BackupOptions.class,
                "retention",
                options -> ReleasedTexts.retention(options.seriesText()));
        registry.derive(
                ServerQueryHandler.ListBackups.class,
                "vmIds",
                query -> List.of(query.vmIdsText().split(" ", -1)));
        registry.derive(
                BackupPlan.BackupAttempt.class,
                "pruningFailed",
                attempt -> ReleasedTexts.isFailedPruning(attempt.detail()));
    }
}
