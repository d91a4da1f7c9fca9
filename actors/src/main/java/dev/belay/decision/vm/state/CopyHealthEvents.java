package dev.belay.decision.vm.state;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/** Applies a VM's events to its {@link CopyHealth}. */
final class CopyHealthEvents {
    private CopyHealthEvents() {}

    static CopyHealth apply(Present before, VmEvent event) {
        var health = before.vm().copyHealth();
        // A mirror becomes a secondary or a migration target without a sync of the disks.
        boolean syncsDisks = before.vm().mirror().isEmpty();
        return switch (event) {
            case VmEvent.CopyChecked(var at, var replica, var sequence, var check) ->
                    health.afterCheck(at, replica, sequence, check);
            case VmEvent.CopyKept(_, var server) -> health.keeping(server);
            case VmEvent.CopiesCompared(var at, var primary, var peer, var result) ->
                    health.afterComparison(at, List.of(primary, peer), result);
            case VmEvent.CopyIncidentRecorded(var at, var id, var server, var description) ->
                    health.withIncident(
                            new CopyHealth.Incident(id, at, server, description, false));

            case VmEvent.MirrorReached reached -> health.afterSync(reached.mirror().server());
            case VmEvent.LockstepReached reached when syncsDisks ->
                    health.afterSync(reached.secondary().server());
            case VmEvent.SoloGranted solo when syncsDisks && before instanceof Syncing ->
                    health.afterSync(solo.winner().server());
            case VmEvent.OutdatedCopyChosen(var at, var server, _, var acceptsAsIs, var damage) ->
                    damage.map(reason -> health.afterAccepting(at, server, reason))
                            .orElse(health)
                            .afterChoice(server, acceptsAsIs);
            case VmEvent.DataConfirmed _ -> health.afterConfirmation();
            case VmEvent.ComparisonCanceled _ -> health.withResumeAt(Optional.empty());
            case VmEvent.CopiesClosed _, VmEvent.LocalDisksOutdated _ ->
                    health.afterOrderlySplit(before.vm().upToDateServers());
            case VmEvent.DiskGrowthBegan _, VmEvent.HotplugBegan _
                    when ReplicaIds.syncedPair(before).isPresent() ->
                    health.afterOrderlySplit(before.vm().upToDateServers());
            // Writes may have been in flight, and the next guest's map does not show this one's.
            case VmEvent.ReplicaEnded _, VmEvent.LossProved _ -> health.withEqual(List.of());
            // A disk that was detached may be outdated on one server.
            case VmEvent.SpecChanged(_, var spec)
                    when !diskNames(before.spec()).containsAll(diskNames(spec)) ->
                    health.withEqual(List.of());
            case VmEvent.VmReverted _ -> health.withoutCopies();
            case VmEvent.RenameCompleted completed ->
                    completed.handover().copyHealth().afterRename();
            case VmEvent.VmStarted _ -> health.withChosen(Optional.empty());
            default -> health;
        };
    }

    private static List<String> diskNames(VmSpec spec) {
        return spec.disks().stream().map(DiskSpec::name).toList();
    }
}
