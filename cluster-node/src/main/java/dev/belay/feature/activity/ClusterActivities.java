package dev.belay.feature.activity;

import static dev.belay.decision.task.Activity.Subject.ACCOUNT;
import static dev.belay.decision.task.Activity.Subject.CLUSTER;
import static dev.belay.decision.task.Activity.Subject.SERVER;
import static dev.belay.decision.task.Activity.Subject.VM;

import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Directory;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.OidcProvider;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.site.Sites;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.SavedActivity;
import dev.belay.decision.task.TaskRecord;
import dev.belay.decision.task.TaskState;
import dev.belay.http.ReplyAwaiter;
import dev.belay.model.VmName;
import dev.belay.spec.BackupSettings;
import dev.belay.spec.FieldChange;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Describes tasks, and the changes to servers, accounts and cluster-wide settings. */
final class ClusterActivities {
    private final ActivityEntries entries;
    private final Map<Long, Activity> runningTasks = new TreeMap<>();
    private BackupJobs jobs = BackupJobs.NONE;

    ClusterActivities(ActivityEntries entries) {
        this.entries = entries;
    }

    void add(Commit commit) {
        commit.events().stream()
                .map(event -> describe(commit, event))
                .flatMap(Optional::stream)
                .findFirst()
                .ifPresent(activity -> entries.put(activity, isRoutine(commit)));
    }

    private static boolean isRoutine(Commit commit) {
        return commit.find(ClusterTasks.TaskReported.class)
                .map(ClusterTasks.TaskReported::task)
                .filter(task -> task.user().isEmpty() && task.operation().equals("backUpVm"))
                .isPresent();
    }

    Stream<Object> save() {
        return Stream.concat(
                Stream.of(jobs),
                runningTasks.entrySet().stream()
                        .map(task ->
                                new SavedActivity.RunningTask(task.getKey(), task.getValue())));
    }

    void restore(Object record) {
        switch (record) {
            case BackupJobs saved -> jobs = saved;
            case SavedActivity.RunningTask(var id, var activity) -> runningTasks.put(id, activity);
            default -> {}
        }
    }

    private Optional<Activity> describe(Commit commit, Object event) {
        var name = commit.entityName();
        return switch (event) {
            case ClusterTasks.TaskReported(_, var task) -> Optional.of(describe(commit, task));
            case ClusterTasks.TaskCancelRequested(_, var id) ->
                    Optional.ofNullable(runningTasks.get(id))
                            .map(task ->
                                    commit.toActivity(
                                            task.subject(),
                                            task.name(),
                                            "Cancel the task '%s'".formatted(task.text())));
            case ServerEvent serverEvent ->
                    describe(serverEvent, name).map(text -> commit.toActivity(SERVER, name, text));
            case AccessEvent accessEvent ->
                    describe(accessEvent, commit).map(text -> commit.toActivity(ACCOUNT, "", text));
            case SecondFactors.Event factorEvent ->
                    describe(factorEvent).map(text -> commit.toActivity(ACCOUNT, "", text));
            case LoginProviders.ProviderSet(_, var provider) ->
                    Optional.of(
                            commit.toActivity(
                                    ACCOUNT,
                                    "",
                                    "Set login provider %s at %s: %s"
                                            .formatted(
                                                    provider.name(),
                                                    addressOf(provider),
                                                    provider.groups().stream()
                                                            .map(entry ->
                                                                    entry.permissions().describe()
                                                                            + " for "
                                                                            + entry.group())
                                                            .collect(Collectors.joining("; ")))));
            case LoginProviders.ProviderRemoved(_, var provider) ->
                    Optional.of(
                            commit.toActivity(ACCOUNT, "", "Remove login provider " + provider));
            case BackupPlanEvent.BackupPlanChanged(_, var vm, var schedule) ->
                    Optional.of(
                            commit.toActivity(
                                    VM,
                                    vm.value(),
                                    schedule.map(daily ->
                                                    "Schedule daily backups of %s to %s at %02d:%02d"
                                                            .formatted(
                                                                    vm,
                                                                    daily.directory(),
                                                                    daily.hour(),
                                                                    daily.minute()))
                                            .orElse("Remove the backup schedule of " + vm)));
            case BackupPlanEvent.BackupRemoved removed ->
                    Optional.of(
                            commit.toActivity(
                                    VM,
                                    removed.vm().value(),
                                    "Remove backup or snapshot %s of %s"
                                            .formatted(removed.name(), removed.vm())));
            case DrillPlanEvent.DrillEnded ended ->
                    Optional.of(
                            commit.toActivity(
                                            SERVER,
                                            ended.server().value(),
                                            "Complete the drill of " + ended.server())
                                    .withResult(
                                            TaskState.DONE,
                                            ReplyAwaiter.asSentence(ended.result())));
            case BackupJobs.Event jobEvent ->
                    describe(jobEvent, commit).map(text -> commit.toActivity(CLUSTER, "", text));
            default -> describeSetting(event).map(text -> commit.toActivity(CLUSTER, "", text));
        };
    }

    private static String addressOf(LoginProvider provider) {
        return switch (provider) {
            case Directory directory -> String.join(", ", directory.servers());
            case OidcProvider oidc -> oidc.issuer();
        };
    }

    private Activity describe(Commit commit, TaskRecord task) {
        var first = runningTasks.remove(task.id());
        var activity =
                new Activity(
                        first == null ? commit.offset() : first.id(),
                        first == null ? commit.at() : first.at(),
                        task.user(),
                        task.vm().isPresent() ? VM : CLUSTER,
                        task.vm().map(VmName::value).orElse(""),
                        task.title(),
                        task.state(),
                        task.message());
        if (task.isRunning()) {
            runningTasks.put(task.id(), activity);
        }
        return activity;
    }

    private static Optional<String> describe(ServerEvent event, String server) {
        var template =
                switch (event) {
                    case ServerEvent.ServerAdmitted _ -> "Put server %s into service";
                    case ServerEvent.FencingBegan _ -> "Declare server %s down";
                    case ServerEvent.FencingProved _ -> "Confirm that server %s no longer runs VMs";
                    case ServerEvent.QuarantineBegan _ ->
                            "Quarantine server %s after repeated failures";
                    case ServerEvent.QuarantineEnded _ -> "Release server %s from quarantine";
                    case ServerEvent.MaintenanceBegan _ -> "Put server %s in maintenance mode";
                    case ServerEvent.MaintenanceEnded _ -> "Take server %s out of maintenance mode";
                    default -> "";
                };
        return nonEmpty(template.formatted(server));
    }

    private static Optional<String> describe(AccessEvent event, Commit commit) {
        boolean isReset =
                commit.audit()
                        .filter(audit -> audit.requestType().equals("ResetPassword"))
                        .isPresent();
        return nonEmpty(
                switch (event) {
                    case AccessEvent.UserAdded added when isReset ->
                            "Reset the password of " + added.name();
                    case AccessEvent.UserAdded added ->
                            "Add user %s with the role %s"
                                    .formatted(added.name(), added.permissions().describe());
                    case AccessEvent.RoleChanged changed ->
                            "Give %s the role %s"
                                    .formatted(changed.name(), changed.permissions().describe());
                    case AccessEvent.PasswordSet set -> "Set the password of " + set.name();
                    case AccessEvent.UserRemoved(_, var name) when LoginProvider.isExternal(name) ->
                            "Log out " + name;
                    case AccessEvent.UserRemoved removed -> "Remove user " + removed.name();
                    case AccessEvent.TokenIssued issued ->
                            "Create token %s with the role %s"
                                    .formatted(
                                            issued.credential().name(),
                                            issued.permissions().describe());
                    case AccessEvent.TokenRemoved removed -> "Revoke token " + removed.name();
                    case AccessEvent.ExternalUserVerified _,
                            AccessEvent.LoggedIn _,
                            AccessEvent.LoggedOut _ ->
                            "";
                });
    }

    private static Optional<String> describe(SecondFactors.Event event) {
        return nonEmpty(
                switch (event) {
                    case SecondFactors.TotpEnabled(_, var factor) ->
                            "Turn two-factor login on for " + factor.user();
                    case SecondFactors.TotpDisabled(_, var user) ->
                            "Turn two-factor login off for " + user;
                    case SecondFactors.RecoveryCodeUsed(_, var user, _) ->
                            "Use a recovery code of " + user;
                    case SecondFactors.TotpRequirementSet(_, var isRequired) ->
                            isRequired
                                    ? "Require two-factor login"
                                    : "Stop requiring two-factor login";
                    case SecondFactors.CodeUsed _ -> "";
                });
    }

    private Optional<String> describe(BackupJobs.Event event, Commit commit) {
        var before = jobs;
        jobs = jobs.apply(event);
        return nonEmpty(
                switch (event) {
                    case BackupJobs.BackupTargetSet(_, var target) ->
                            addOrChange(
                                    "backup target " + target.name(),
                                    before.findTarget(target.name()).map(BackupSettings::of),
                                    BackupSettings.of(target));
                    case BackupJobs.BackupJobScheduled(_, var job)
                            when before.jobs().contains(job) ->
                            commit.audit().isPresent() ? "Run backup job " + job.name() : "";
                    case BackupJobs.BackupJobScheduled(_, var job) ->
                            addOrChange(
                                    "backup job " + job.name(),
                                    before.findJob(job.name()).map(BackupSettings::of),
                                    BackupSettings.of(job));
                    case BackupJobs.BackupTargetRemoved(_, var name) ->
                            "Remove backup target " + name;
                    case BackupJobs.BackupJobRemoved(_, var name) -> "Remove backup job " + name;
                    case BackupJobs.BackupGapsAcknowledged(_, var job, _) ->
                            "Acknowledge the VMs that backup job %s skips".formatted(job);
                    case BackupJobs.BackupsResumed _ -> "Resume backups";
                    case BackupJobs.BackupJobAttempted _, BackupJobs.BackupsPaused _ -> "";
                });
    }

    private static String addOrChange(String subject, Optional<JsonNode> before, JsonNode after) {
        return before.map(old ->
                        "Change %s: %s"
                                .formatted(
                                        subject,
                                        FieldChange.describe(FieldChange.between(old, after))))
                .orElse("Add " + subject);
    }

    /** Adding an image is a task, and has that task's entry. */
    private static Optional<String> describeSetting(Object event) {
        return nonEmpty(
                switch (event) {
                    case ClusterEvent.FailoverDisarmed(_, _, var period) ->
                            "Disarm failover for %d min: %s"
                                    .formatted(
                                            Math.ceilDiv(period.duration().toSeconds(), 60),
                                            period.reason());
                    case AlertReceivers.ReceiverSet(_, var receiver) ->
                            "Set alert channel " + receiver.name();
                    case AlertReceivers.ReceiverRemoved(_, var name) ->
                            "Remove alert channel " + name;
                    case ClusterEvent.FailoverArmed _ -> "Arm failover";
                    case Sites.SiteSet(_, var site) ->
                            (site.invitation().isPresent()
                                            ? "Invite site %s"
                                            : "Pair with site %s, or change its settings")
                                    .formatted(site.name());
                    case Sites.SiteRemoved(_, var name) -> "Remove site " + name;
                    case MembershipEvent.ClusterFounded founded ->
                            "Create the cluster on " + founded.founder().name();
                    case MembershipEvent.JoinTokenCreated _ -> "Create a join token";
                    case MembershipEvent.NodeAdded added -> "Add node " + added.name();
                    case MembershipEvent.NodeRemoved removed -> "Remove node " + removed.name();
                    case MembershipEvent.MaxVotersSet set ->
                            "Allow up to %d voters".formatted(set.maxVoters());
                    case MembershipEvent.ClusterRecovered recovered ->
                            "Recover the cluster from " + recovered.survivor().name();
                    case MembershipEvent.NodeAddressChanged(_, var node, var address) ->
                            "Change the address of %s to %s".formatted(node, address);
                    case ImageEvent.ImageRemoved(_, var name) -> "Remove image " + name;
                    case DrillPlanEvent.DrillsPlanned(_, var schedule) ->
                            schedule.isPresent()
                                    ? "Schedule monthly drills"
                                    : "Remove the drill schedule";
                    case EncryptionEvent.EncryptionConfigured(_, var enabled) ->
                            enabled ? "Turn encryption on" : "Turn encryption off";
                    case EncryptionEvent.KeyRotationRequested(_, var node) ->
                            "Rotate the key of " + node;
                    case EncryptionEvent.NodeKeyForgotten(_, var node) ->
                            "Forget the key of " + node;
                    case ClusterLinks.LinkSaved(_, var link) ->
                            "Save cluster link %s for %d nodes"
                                    .formatted(link.subnet(), link.addresses().size());
                    case ClusterLinks.LinkRemoved(_, var subnet) -> "Remove cluster link " + subnet;
                    case ClusterShutdown.ShutdownBegan _ -> "Shut down the cluster";
                    case ClusterShutdown.ShutdownShortened _ -> "Shorten the cluster shutdown";
                    case ClusterShutdown.ShutdownAdvanced(_, var phase)
                            when phase == ClusterShutdown.Phase.STARTING_VMS ->
                            "End the cluster shutdown, and start its VMs";
                    case CapacityPolicy.CapacityPolicySet(_, var enforced) ->
                            enforced
                                    ? "Enforce the failover capacity policy"
                                    : "Turn the failover capacity policy off";
                    default -> "";
                });
    }

    private static Optional<String> nonEmpty(String text) {
        return Optional.of(text).filter(_ -> !text.isEmpty());
    }
}
