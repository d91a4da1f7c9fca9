package dev.belay.decision.backup;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.backup.BackupPlanEvent.BackupTried;
import dev.belay.decision.backup.BackupPlanEvent.BackupsPlanned;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlanInput.TellBackup;
import java.time.Instant;
import java.util.List;

/**
 * Keeps the plans of daily backups, and what came of them. Only a backup's end is stored: if the
 * node that makes it dies, it is still due, and the next node begins it anew.
 */
public final class BackupPlanLife {
    /** All plans go from node to node in one message. */
    static final int MOST = 200;

    private BackupPlanLife() {}

    public static Decision<BackupPlanEvent, Void> decide(
            BackupPlans state, Instant at, BackupPlanInput input) {
        return switch (input) {
            case PlanBackups(var vm, var daily)
                    when daily.equals(state.of(vm).map(BackupPlan::daily)) ->
                    new Ignored<>("schedule unchanged");
            case PlanBackups(_, var daily) when daily.filter(time -> !time.exists()).isPresent() ->
                    new Rejected<>(
                            Reason.UNSUPPORTED,
                            "Invalid time of day or unknown time zone '%s'. Use a time zone such as Europe/Berlin or UTC"
                                    .formatted(daily.get().zone()));
            case PlanBackups(var vm, _) when state.of(vm).isEmpty() && state.all().size() >= MOST ->
                    new Rejected<>(
                            Reason.CONFLICT,
                            "At most %d VMs can have scheduled backups. Remove another VM's schedule first"
                                    .formatted(MOST));
            case PlanBackups(var vm, var daily) -> accepted(new BackupsPlanned(at, vm, daily));
            case BackupPlanInput.RecordBackup(var vm, var backup) ->
                    accepted(new BackupPlanEvent.BackupStored(at, vm, backup));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) when snapshot.pending() ->
                    accepted(new BackupPlanEvent.SnapshotStarted(at, vm, snapshot));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) when snapshot.failed() ->
                    accepted(new BackupPlanEvent.SnapshotFailed(at, vm, snapshot));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) ->
                    accepted(new BackupPlanEvent.SnapshotSaved(at, vm, snapshot));
            case BackupPlanInput.RemoveBackup(var vm, var id, var name, var folder) ->
                    accepted(new BackupPlanEvent.BackupRemoved(at, vm, id, name, folder));
            case BackupPlanInput.RestartSchedule(var vm, var planned) ->
                    state.of(vm).filter(plan -> plan.since().equals(planned)).isPresent()
                            ? accepted(
                                    new BackupsPlanned(at, vm, state.of(vm).map(BackupPlan::daily)))
                            : new Ignored<>("the schedule has changed");
            case TellBackup told ->
                    told.isNewTo(state)
                            ? accepted(new BackupTried(at, told.vm(), told.tried()))
                            : new Ignored<>("already recorded, or the schedule was removed");
        };
    }

    private static Decision<BackupPlanEvent, Void> accepted(BackupPlanEvent event) {
        return new Accepted<>(List.of(event), List.of());
    }

    /** Exhaustive over events and free of rules. */
    public static BackupPlans apply(BackupPlans state, BackupPlanEvent event) {
        return switch (event) {
            case BackupsPlanned(var at, var vm, var daily) ->
                    state.with(vm, daily.map(wish -> BackupPlan.of(vm, wish, at)));
            case BackupPlanEvent.BackupStored _,
                    BackupPlanEvent.SnapshotEvent _,
                    BackupPlanEvent.BackupRemoved _ ->
                    state;
            case BackupTried(_, var vm, var tried) ->
                    state.with(vm, state.of(vm).map(plan -> plan.after(tried)));
        };
    }
}
