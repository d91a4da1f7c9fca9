package dev.belay.decision.backup;

import static dev.belay.decision.Decision.accepted;
import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.backup.BackupPlanEvent.BackupAttempted;
import dev.belay.decision.backup.BackupPlanEvent.BackupPlanChanged;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlanInput.RecordAttempt;
import java.time.Instant;

/**
 * The pure state machine for backup plans. A plan holds one VM's backup schedule and the results of
 * its backups. A scheduled backup stays due until its result is recorded. If a node fails in the
 * middle of a backup, no result is recorded, and another node starts the backup again.
 */
public final class BackupPlanStateMachine {
    /** Limits the number of plans, because they must all fit into one message between nodes. */
    static final int MAX_PLANS = 200;

    private BackupPlanStateMachine() {}

    public static Decision<BackupPlanEvent, Void> decide(
            BackupPlans state, Instant at, BackupPlanInput input) {
        return switch (input) {
            case PlanBackups(var vm, var schedule)
                    when schedule.equals(state.find(vm).map(BackupPlan::schedule)) ->
                    new Ignored<>("schedule unchanged");
            case PlanBackups(_, var schedule)
                    when schedule.filter(newSchedule -> !newSchedule.hasValidTime()).isPresent() ->
                    unsupported(
                            "Invalid time of day or unknown time zone '%s'. Use a time zone such as Europe/Berlin or UTC"
                                    .formatted(schedule.get().zone()));
            case PlanBackups(var vm, _)
                    when state.find(vm).isEmpty() && state.plans().size() >= MAX_PLANS ->
                    conflict(
                            "At most %d VMs can have scheduled backups. Remove another VM's schedule first"
                                    .formatted(MAX_PLANS));
            case PlanBackups(var vm, var schedule) ->
                    accepted(new BackupPlanChanged(at, vm, schedule));
            case BackupPlanInput.RecordBackup(var vm, var backup, var vmId) ->
                    accepted(new BackupPlanEvent.BackupStored(at, vm, backup, vmId));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) when snapshot.pending() ->
                    accepted(new BackupPlanEvent.SnapshotStarted(at, vm, snapshot));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) when snapshot.failed() ->
                    accepted(new BackupPlanEvent.SnapshotFailed(at, vm, snapshot));
            case BackupPlanInput.RecordSnapshot(var vm, var snapshot) ->
                    accepted(new BackupPlanEvent.SnapshotSaved(at, vm, snapshot));
            case BackupPlanInput.RecordDamage(var vm, var vmId, var damage) ->
                    accepted(new BackupPlanEvent.BackupDamageChanged(at, vm, vmId, damage));
            case BackupPlanInput.RecordRestoreTest(var vm, var vmId, var test) ->
                    accepted(new BackupPlanEvent.RestoreTested(at, vm, vmId, test));
            case BackupPlanInput.RemoveBackup(var vm, var vmId, var name, var directory) ->
                    accepted(new BackupPlanEvent.BackupRemoved(at, vm, vmId, name, directory));
            case BackupPlanInput.RestartSchedule(var vm, var planCreatedAt) ->
                    state.find(vm)
                                    .filter(plan -> plan.createdAt().equals(planCreatedAt))
                                    .isPresent()
                            ? accepted(
                                    new BackupPlanChanged(
                                            at, vm, state.find(vm).map(BackupPlan::schedule)))
                            : new Ignored<>("the schedule has changed");
            case RecordAttempt command ->
                    command.isNotYetRecordedIn(state)
                            ? accepted(new BackupAttempted(at, command.vm(), command.attempt()))
                            : new Ignored<>("already recorded, or the schedule was removed");
        };
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static BackupPlans apply(BackupPlans state, BackupPlanEvent event) {
        return switch (event) {
            case BackupPlanChanged(var at, var vm, var schedule) ->
                    state.withPlan(
                            vm, schedule.map(newSchedule -> BackupPlan.of(vm, newSchedule, at)));
            case BackupPlanEvent.BackupStored _,
                    BackupPlanEvent.SnapshotEvent _,
                    BackupPlanEvent.BackupDamageChanged _,
                    BackupPlanEvent.RestoreTested _,
                    BackupPlanEvent.BackupRemoved _ ->
                    state;
            case BackupAttempted(_, var vm, var attempt) ->
                    state.withPlan(vm, state.find(vm).map(plan -> plan.withAttempt(attempt)));
        };
    }
}
