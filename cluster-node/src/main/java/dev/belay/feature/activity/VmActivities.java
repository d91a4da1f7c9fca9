package dev.belay.feature.activity;

import dev.belay.decision.Failover;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.task.SavedActivity.Goal;
import dev.belay.decision.task.SavedActivity.UnfinishedActivity;
import dev.belay.decision.task.TaskState;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.FieldChange;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Describes what happens to VMs, and follows each start, stop and migration to its result. */
final class VmActivities {
    private static final String BOOTING = "Its guest is booting. ";

    private final ActivityEntries entries;
    private final Map<String, VmState> states = new TreeMap<>();
    private final Map<String, UnfinishedActivity> unfinished = new TreeMap<>();
    private final Set<VmSpec> renamedSpecs = new LinkedHashSet<>();

    VmActivities(ActivityEntries entries) {
        this.entries = entries;
    }

    void add(Commit commit) {
        var name = commit.entityName();
        var before = states.getOrDefault(name, VmEventHandler.INITIAL_STATE);
        var after = before;
        for (var event : commit.events()) {
            after = VmEventHandler.apply(after, (VmEvent) event);
        }
        states.put(name, after);
        if (before instanceof Present previous) {
            describe(commit, previous, after);
        } else if (after instanceof Present created && !renamedSpecs.remove(created.spec())) {
            var activity =
                    activity(
                            commit,
                            (created.vm().isStandby() ? "Create the standby " : "Create ") + name);
            if (created.vm().shouldRun()) {
                begin(activity, Goal.RUN, Optional.empty());
            } else {
                entries.put(activity);
            }
        }
        if (before instanceof Present previous) {
            followBoot(commit, previous, after);
        }
        var open = unfinished.get(name);
        if (open != null) {
            follow(open, commit, after);
        }
    }

    Stream<SavedActivity> save() {
        return Stream.<Stream<? extends SavedActivity>>of(
                        states.entrySet().stream()
                                .map(vm ->
                                        new SavedActivity.DescribedVm(vm.getKey(), vm.getValue())),
                        unfinished.values().stream(),
                        renamedSpecs.stream().map(SavedActivity.RenamedSpec::new))
                .flatMap(records -> records);
    }

    void restore(Object record) {
        switch (record) {
            case SavedActivity.DescribedVm(var name, var state) -> states.put(name, state);
            case UnfinishedActivity open -> unfinished.put(open.activity().name(), open);
            case SavedActivity.RenamedSpec(var spec) -> renamedSpecs.add(spec);
            default -> {}
        }
    }

    private static Activity activity(Commit commit, String text) {
        return commit.toActivity(Activity.Subject.VM, commit.entityName(), text);
    }

    private void describe(Commit commit, Present before, VmState after) {
        var name = commit.entityName();
        var requestType = commit.audit().map(AuditRecord::requestType).orElse("");
        switch (requestType) {
            case "Change" -> describeChange(commit, before.vm(), ((Present) after).vm());
            case "Protect" ->
                    entries.put(
                            activity(
                                    commit,
                                    "Set the protection level of %s to %s"
                                            .formatted(
                                                    name,
                                                    ((Present) after)
                                                            .spec()
                                                            .level()
                                                            .name()
                                                            .toLowerCase(Locale.ROOT))));
            case "Start" -> describeStart(commit, "Start " + name);
            case "StartFromCd" ->
                    describeStart(commit, "Start %s from its CD drive".formatted(name));
            case "StartFromOutdatedCopy" ->
                    describeStart(
                            commit,
                            commit.find(VmEvent.OutdatedCopyChosen.class)
                                    .filter(VmEvent.OutdatedCopyChosen::acceptsAsIs)
                                    .map(chosen ->
                                            "Start %s from its copy on %s"
                                                    .formatted(name, chosen.server()))
                                    .orElse("Start %s from an outdated copy".formatted(name)));
            case "Stop" -> {
                boolean isKill = isKill(commit);
                begin(
                        activity(commit, (isKill ? "Power off " : "Shut down ") + name),
                        isKill ? Goal.POWER_OFF : Goal.STOP,
                        Optional.empty());
            }
            case "Reboot" -> describeReboot(commit, before);
            case "CancelReboot" ->
                    cancelUnfinished(name, "The guest did not start shutting down in time.");
            case "Delete" -> begin(activity(commit, "Delete " + name), Goal.STOP, Optional.empty());
            case "Move" -> describeMigration(commit);
            case "UndoRevert" -> entries.put(activity(commit, "Undo the last revert of " + name));
            case "Rename" -> {
                var spec = commit.find(VmEvent.VmRenamed.class).orElseThrow().spec();
                entries.followRename(name, spec.name().value());
                renamedSpecs.add(spec);
                entries.put(
                        commit.toActivity(
                                Activity.Subject.VM,
                                spec.name().value(),
                                "Rename %s to %s".formatted(name, spec.name())));
            }
            case "Replicate",
                    "Trust",
                    "Separate",
                    "Release",
                    "Concede",
                    "BeginTakeover",
                    "CancelTakeover",
                    "TakeOver" ->
                    SiteActivities.describe(commit, before.vm())
                            .ifPresent(text -> entries.put(activity(commit, text)));
            // A revert is a task, and has that task's entry.
            default -> describeOwnDecision(commit, before);
        }
        var hotplugEnd = commit.find(VmEvent.HotplugEnded.class);
        if (hotplugEnd.isPresent()) {
            describeHotplug(commit, before.vm(), hotplugEnd.get().failure());
        } else if (!requestType.equals("Change")
                && commit.has(VmEvent.ChangeDeferred.class)
                && !commit.has(VmEvent.HotplugBegan.class)) {
            var changes =
                    FieldChange.describe(
                            FieldChange.between(before.spec(), before.vm().requestedSpec()));
            // The commit's own offset may be taken by the request that stopped the VM.
            entries.put(
                    new Activity(
                            commit.offset() + 1,
                            commit.at(),
                            Optional.empty(),
                            Activity.Subject.VM,
                            name,
                            "Apply the pending changes of %s: %s".formatted(name, changes),
                            TaskState.DONE,
                            ""));
        }
    }

    private void describeHotplug(Commit commit, Vm before, String failure) {
        var changes =
                FieldChange.between(
                        before.hotplug().before().orElseThrow().limit(before.spec()),
                        before.spec());
        entries.put(
                activity(
                                commit,
                                "Add devices to %s: %s"
                                        .formatted(
                                                commit.entityName(), FieldChange.describe(changes)))
                        .withResult(
                                failure.isEmpty() ? TaskState.DONE : TaskState.FAILED, failure));
    }

    private void describeChange(Commit commit, Vm before, Vm after) {
        var name = commit.entityName();
        var changes = FieldChange.between(before.requestedSpec(), after.requestedSpec());
        var pendingFields =
                FieldChange.between(Hotplugs.plannedSpec(after), after.requestedSpec()).stream()
                        .map(FieldChange::field)
                        .toList();
        var waiting =
                changes.stream().map(FieldChange::field).filter(pendingFields::contains).toList();
        var text =
                changes.isEmpty()
                        ? "Change " + name
                        : "Change %s: %s".formatted(name, FieldChange.describe(changes));
        boolean isDiscard =
                before.pendingChange().isPresent() && after.requestedSpec().equals(before.spec());
        entries.put(
                activity(commit, isDiscard ? "Discard the pending changes of " + name : text)
                        .withResult(
                                TaskState.DONE,
                                waiting.isEmpty()
                                        ? ""
                                        : "Takes effect at the next start: %s."
                                                .formatted(String.join(", ", waiting))));
    }

    /** A stop that the same user follows with a start before it is over is a reboot too. */
    private void describeStart(Commit commit, String text) {
        var activity = activity(commit, text);
        var open = unfinished.get(commit.entityName());
        if (open != null
                && (open.goal() == Goal.STOP || open.goal() == Goal.POWER_OFF)
                && open.activity().user().equals(activity.user())) {
            var verb = open.goal() == Goal.POWER_OFF ? "Reset " : "Reboot ";
            activity = open.activity().withText(verb + commit.entityName());
            unfinished.remove(commit.entityName());
        }
        begin(activity, Goal.RUN, Optional.empty());
    }

    private void describeReboot(Commit commit, Present before) {
        var activity =
                activity(commit, (isKill(commit) ? "Reset " : "Reboot ") + commit.entityName());
        boolean isRebooting =
                before.vm().isRebootPending()
                        || (before instanceof VmState.Stopping && before.vm().shouldRun());
        // A restart that Belay began has no entry yet that follows it.
        if (isRebooting && !isKill(commit) && unfinished.containsKey(commit.entityName())) {
            entries.put(activity.withResult(TaskState.DONE, "It was rebooting already."));
        } else {
            begin(activity, Goal.RUN, Optional.empty());
        }
    }

    private void describeMigration(Commit commit) {
        var name = commit.entityName();
        var target =
                commit.find(VmEvent.MigrationRequested.class)
                        .flatMap(VmEvent.MigrationRequested::to);
        if (target.isPresent()) {
            begin(
                    activity(commit, "Migrate %s to %s".formatted(name, target.get())),
                    Goal.MIGRATE,
                    target);
        } else {
            entries.put(activity(commit, "Cancel the migration of " + name));
        }
    }

    private void describeOwnDecision(Commit commit, Present before) {
        var name = commit.entityName();
        if (commit.has(VmEvent.GuestPoweredOff.class)) {
            entries.put(activity(commit, "Stop %s, because its guest powered off".formatted(name)));
        }
        commit.find(VmEvent.FailoverEnded.class)
                .map(VmEvent.FailoverEnded::report)
                .filter(report -> !report.isPlanned() || !unfinished.containsKey(name))
                .ifPresent(report -> entries.put(describe(commit, before, report)));
        commit.find(VmEvent.CopyIncidentRecorded.class)
                .ifPresent(incident ->
                        entries.put(
                                activity(
                                                commit,
                                                "Check the disks of %s on %s"
                                                        .formatted(name, incident.server()))
                                        .withResult(TaskState.FAILED, incident.description())));
        commit.find(VmEvent.ProblemBegan.class)
                .filter(_ -> before.vm().problem().isEmpty())
                .ifPresent(problem ->
                        entries.put(
                                activity(commit, "Check " + name)
                                        .withResult(
                                                TaskState.FAILED,
                                                ReplyAwaiter.asSentence(problem.description()))));
    }

    private static Activity describe(Commit commit, Present before, Failover report) {
        var name = commit.entityName();
        var cause = ReplyAwaiter.asSentence("Cause: " + report.cause());
        if (report.to().isEmpty()) {
            return activity(
                            commit,
                            "Restart %s after a failure on %s".formatted(name, report.from()))
                    .withResult(TaskState.CANCELED, cause);
        }
        var to = report.to().get();
        if (report.isPlanned() && !to.equals(report.from())) {
            return activity(commit, "Migrate %s from %s to %s".formatted(name, report.from(), to))
                    .withResult(TaskState.DONE, cause);
        }
        if (before instanceof VmState.GoingSolo && to.equals(report.from())) {
            return activity(
                            commit,
                            "Keep %s running on %s without its secondary".formatted(name, to))
                    .withResult(TaskState.DONE, cause);
        }
        var text =
                to.equals(report.from())
                        ? "Restart %s on %s".formatted(name, to)
                        : "Fail over %s from %s to %s".formatted(name, report.from(), to);
        // A live migration may have come first, and is not part of the duration.
        var timedPart = before instanceof VmState.GoingSolo ? "The takeover" : "It";
        return withOutcome(activity(commit, text), timedPart, report);
    }

    private static Activity withOutcome(Activity activity, String timedPart, Failover report) {
        var cause = ReplyAwaiter.asSentence("Cause: " + report.cause());
        double seconds = report.duration().orElse(Duration.ZERO).toMillis() / 1000.0;
        return report.awaitsGuest()
                ? activity.withResult(TaskState.RUNNING, BOOTING + cause)
                : activity.withResult(
                        TaskState.DONE,
                        String.format(
                                Locale.ROOT, "%s took %.1f s. %s", timedPart, seconds, cause));
    }

    /** Completes the entry of a failover that has waited for the guest's health check. */
    private void followBoot(Commit commit, Present before, VmState after) {
        var reports = before.vm().failoverReports();
        if (reports.isEmpty() || !GuestChecks.isBootingAfter(before.vm(), reports.getLast())) {
            return;
        }
        var report = reports.getLast();
        boolean hasPassed =
                commit.find(VmEvent.GuestCheckChanged.class)
                        .filter(VmEvent.GuestCheckChanged::hasPassed)
                        .isPresent();
        var guest =
                after instanceof Present current
                        ? GuestChecks.stateAfter(current.vm(), report).orElseThrow()
                        : GuestChecks.State.UNKNOWN;
        boolean hasFailed = guest == GuestChecks.State.FAILING;
        if (!hasPassed && guest == GuestChecks.State.BOOTING) {
            return;
        }
        entries.newestFirst(commit.offset())
                .filter(entry ->
                        entry.name().equals(commit.entityName())
                                && entry.detail().startsWith(BOOTING))
                .findFirst()
                .map(entry ->
                        hasPassed
                                ? withOutcome(entry, "It", report.withGuestPassed(commit.at()))
                                : entry.withResult(
                                        hasFailed ? TaskState.FAILED : TaskState.CANCELED,
                                        entry.detail()
                                                .replace(
                                                        BOOTING,
                                                        hasFailed
                                                                ? "Its guest did not pass its health check. "
                                                                : "Its guest was not seen to pass its health check. ")))
                .ifPresent(entries::put);
    }

    private void begin(Activity activity, Goal goal, Optional<ServerName> target) {
        cancelUnfinished(activity.name(), "A later request replaced it.");
        unfinished.put(activity.name(), new UnfinishedActivity(activity, goal, target));
    }

    private void cancelUnfinished(String name, String reason) {
        var open = unfinished.remove(name);
        if (open != null) {
            entries.put(open.activity().withResult(TaskState.CANCELED, reason));
        }
    }

    private static boolean isKill(Commit commit) {
        return commit.find(VmEvent.StopBegan.class).filter(VmEvent.StopBegan::kill).isPresent();
    }

    private void follow(UnfinishedActivity open, Commit commit, VmState state) {
        var activity =
                switch (open.goal()) {
                    case RUN -> followStart(open.activity(), commit, state);
                    case STOP, POWER_OFF ->
                            open.activity()
                                    .withResult(
                                            isGone(state) ? TaskState.DONE : TaskState.RUNNING, "");
                    case MIGRATE -> followMigration(open, state);
                };
        entries.put(activity);
        if (activity.result() != TaskState.RUNNING) {
            unfinished.remove(activity.name());
        }
    }

    private static boolean isGone(VmState state) {
        return state instanceof VmState.Absent
                || (state instanceof VmState.Stopped stopped && !stopped.vm().deleting());
    }

    private static Activity followStart(Activity activity, Commit commit, VmState state) {
        if (!(state instanceof Present present) || state instanceof VmState.Stopped) {
            return activity.withResult(TaskState.CANCELED, "");
        }
        var server =
                ReplicaIds.current(present)
                        .filter(replica -> ReplicaIds.isInService(present, replica));
        if (server.isPresent()
                && !(state instanceof VmState.Starting)
                && !present.vm().isRebootPending()) {
            return activity.withResult(
                    TaskState.DONE, "Running on %s.".formatted(server.get().server()));
        }
        return commit.find(VmEvent.StartFailed.class)
                .map(failure ->
                        activity.withResult(
                                TaskState.FAILED,
                                ReplyAwaiter.asSentence(failure.reason()) + " Belay retries."))
                .orElseGet(() ->
                        activity.withResult(
                                TaskState.RUNNING,
                                state instanceof VmState.Waiting ? "Waiting for a server." : ""));
    }

    private static Activity followMigration(UnfinishedActivity open, VmState state) {
        if (state instanceof Present present
                && (present.vm().migrationTarget().isPresent()
                        || present.vm().failover().isPresent())) {
            return open.activity().withResult(TaskState.RUNNING, "");
        }
        var server =
                state instanceof Present present
                        ? ReplicaIds.current(present).map(ReplicaId::server)
                        : Optional.<ServerName>empty();
        return server.equals(open.target())
                ? open.activity().withResult(TaskState.DONE, "")
                : open.activity()
                        .withResult(
                                TaskState.FAILED,
                                server.map("It is still on %s."::formatted)
                                        .orElse("It is no longer running."));
    }
}
