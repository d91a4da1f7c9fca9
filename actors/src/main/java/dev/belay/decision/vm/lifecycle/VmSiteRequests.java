package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.Replication;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.function.Predicate;

/** Limits the ordinary requests for a VM that this site does not own, or is giving up. */
final class VmSiteRequests {
    private VmSiteRequests() {}

    static Decision<VmEvent, VmAction> decide(
            VmState.Present state, VmDecisionContext context, VmInput.Request request) {
        var replication =
                state.vm().replication().filter(known -> known.role() != Replication.Role.SOURCE);
        if (replication.isEmpty()
                && SiteRights.firstServer(state.vm()).isPresent()
                && dropsTakenOverDisk(state, request)) {
            return Decision.conflict(
                    "VM '%s' has not run since its takeover, so this would delete the only copy of a disk. Start it once first%s"
                            .formatted(
                                    state.name(),
                                    request instanceof VmInput.Delete ? ", or add --force" : ""));
        }
        if (replication.isEmpty()) {
            return VmRequests.decide(state, context, request);
        }
        var known = replication.get();
        var inner =
                request instanceof VmInput.KeepHardware(var startOrStop) ? startOrStop : request;
        boolean isStandby = known.role() == Replication.Role.STANDBY;
        boolean isAllowed =
                switch (inner) {
                    case VmInput.Stop _,
                            VmInput.CopyReport _,
                            VmInput.ReportSharedDisks _,
                            VmInput.BeginDiskJob _,
                            VmInput.Create _,
                            VmInput.CreateWithDisks _,
                            VmInput.CompleteRename _ ->
                            true;
                    case VmInput.Delete(var force) -> force;
                    case VmInput.SetProtectionLevel _, VmInput.Rename _ -> isStandby;
                    case VmInput.ChangeSpec(var spec, _) ->
                            isStandby && changesOnlyLocalSettings(state, spec);
                    case VmInput.ChangeOrDefer(var spec, _) ->
                            isStandby && changesOnlyLocalSettings(state, spec);
                    default -> false;
                };
        return isAllowed
                ? VmRequests.decide(state, context, request)
                : Decision.conflict(refusal(state.name(), known, inner));
    }

    private static boolean dropsTakenOverDisk(VmState.Present state, VmInput.Request request) {
        Predicate<VmSpec> lacksOne =
                spec ->
                        state.spec().disks().stream()
                                .filter(Replication::isTakenOverDisk)
                                .anyMatch(disk ->
                                        spec.disks().stream()
                                                .noneMatch(
                                                        kept -> kept.path().equals(disk.path())));
        return switch (request) {
            case VmInput.Delete(var force) -> !force;
            case VmInput.Revert _, VmInput.UndoRevert _ -> true;
            case VmInput.ChangeSpec(var spec, _) -> lacksOne.test(spec);
            case VmInput.ChangeOrDefer(var spec, _) -> lacksOne.test(spec);
            default -> false;
        };
    }

    private static boolean changesOnlyLocalSettings(VmState.Present state, VmSpec spec) {
        return spec.equals(state.spec().withLevel(spec.level()).withPlacement(spec.placement()));
    }

    private static String refusal(VmName vm, Replication known, VmInput.Request request) {
        if (known.role() == Replication.Role.RELEASING) {
            return "VM '%1$s' is being handed over to site %2$s. To keep it here: belay site takeover %1$s --cancel"
                    .formatted(vm, known.site());
        }
        var advice =
                switch (request) {
                    case VmInput.Delete _ ->
                            "Deleting it also deletes its disks, and needs --force";
                    case VmInput.Start _, VmInput.StartFromCd _, VmInput.StartFromOutdatedCopy _ ->
                            "To run it here: belay site takeover " + vm;
                    default -> "Only its level and placement can be changed here";
                };
        return "VM '%s' is the standby of a VM at site %s. %s".formatted(vm, known.site(), advice);
    }
}
