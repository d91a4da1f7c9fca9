package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.ForwardedActivity;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.task.ClusterTasks;
import dev.belay.decision.task.TaskRecord;
import dev.belay.decision.task.TaskState;
import dev.belay.model.CalendarRetention;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.OffsiteRepository;
import dev.belay.model.spec.HealthCheck;
import dev.belay.server.ServerQueryHandler;
import dev.belay.vm.VmEntity;

/**
 * Registers the Kryo types of cluster-wide features, with the class IDs 940 to 994 and 1000 to
 * 1009, and from 1050.
 */
final class ClusterFeatureTypes {
    private ClusterFeatureTypes() {}

    static void register(KryoTypes.Registry registry) {
        registerLinks(registry);
        registerShutdown(registry);
        registerBackupJobs(registry);
        registerTasks(registry);
        registerAlertReceivers(registry);
        LoginTypes.register(registry);
        registry.persisted(970, "cluster.state.CapacityPolicy/1", CapacityPolicy.class, since(4));
        registry.persisted(
                971,
                "cluster.CapacityPolicySet/1",
                CapacityPolicy.CapacityPolicySet.class,
                since(4));
        registry.nested(972, CapacityPolicy.SetCapacityPolicy.class, since(4));
        registry.nested(950, HealthCheck.class, since(4));
        registry.nested(951, HealthCheck.Type.class, since(4));
    }

    private static void registerLinks(KryoTypes.Registry registry) {
        registry.persisted(940, "cluster.state.Links/1", ClusterLinks.class, since(4));
        registry.persisted(941, "cluster.LinkSaved/1", ClusterLinks.LinkSaved.class, since(4));
        registry.persisted(942, "cluster.LinkRemoved/1", ClusterLinks.LinkRemoved.class, since(4));
        registry.nested(943, ClusterLinks.Link.class, since(4));
        registry.nested(944, ClusterLinks.NodeAddress.class, since(4));
        registry.nested(945, ClusterLinks.AddLink.class, since(4));
        registry.nested(946, ClusterLinks.RemoveLink.class, since(4));
        registry.nested(947, ClusterLinks.ReportLinkAddress.class, since(4));
    }

    private static void registerShutdown(KryoTypes.Registry registry) {
        registry.persisted(955, "cluster.state.Shutdown/1", ClusterShutdown.class, since(4));
        registry.persisted(
                956, "cluster.ShutdownBegan/1", ClusterShutdown.ShutdownBegan.class, since(4));
        registry.persisted(
                957,
                "cluster.ShutdownVmsRecorded/1",
                ClusterShutdown.ShutdownVmsRecorded.class,
                since(4));
        registry.persisted(
                958,
                "cluster.ShutdownNodeReported/1",
                ClusterShutdown.ShutdownNodeReported.class,
                since(4));
        registry.persisted(
                959,
                "cluster.ShutdownAdvanced/1",
                ClusterShutdown.ShutdownAdvanced.class,
                since(4));
        registry.nested(960, ClusterShutdown.Phase.class, since(4));
        registry.nested(961, ClusterShutdown.Participant.class, since(4));
        registry.nested(962, ClusterShutdown.BeginShutdown.class, since(4));
        registry.nested(963, ClusterShutdown.CancelShutdown.class, since(4));
        registry.nested(964, ClusterShutdown.RememberVms.class, since(4));
        registry.nested(965, ClusterShutdown.ReportParticipant.class, since(4));
        registry.nested(966, ClusterShutdown.AdvanceShutdown.class, since(4));
        registry.persisted(
                967,
                "cluster.ShutdownShortened/1",
                ClusterShutdown.ShutdownShortened.class,
                since(4));
        registry.message(968, "vm.ShutdownStep", VmEntity.ShutdownStep.class, since(4));
    }

    private static void registerBackupJobs(KryoTypes.Registry registry) {
        registry.persisted(973, "cluster.state.BackupJobs/1", BackupJobs.class, since(4));
        registry.persisted(
                974, "cluster.BackupTargetSet/1", BackupJobs.BackupTargetSet.class, since(4));
        registry.persisted(
                975,
                "cluster.BackupTargetRemoved/1",
                BackupJobs.BackupTargetRemoved.class,
                since(4));
        registry.persisted(
                976, "cluster.BackupJobScheduled/1", BackupJobs.BackupJobScheduled.class, since(4));
        registry.persisted(
                977, "cluster.BackupJobRemoved/1", BackupJobs.BackupJobRemoved.class, since(4));
        registry.persisted(
                978, "cluster.BackupJobAttempted/1", BackupJobs.BackupJobAttempted.class, since(4));
        registry.nested(979, BackupJobs.SetBackupTarget.class, since(4));
        registry.nested(980, BackupJobs.RemoveBackupTarget.class, since(4));
        registry.nested(981, BackupJobs.SetBackupJob.class, since(4));
        registry.nested(982, BackupJobs.RemoveBackupJob.class, since(4));
        registry.nested(983, BackupJobs.RunBackupJob.class, since(4));
        registry.nested(984, BackupJobs.JobAttempt.class, since(4));
        registry.nested(991, BackupJobs.ReplaceBackupJob.class, since(4));
        registry.nested(992, BackupJobs.ReplaceBackupTarget.class, since(4));
        registry.nested(985, NamedTarget.class, since(4));
        registry.nested(986, ScheduledJob.class, since(4));
        registry.nested(987, CalendarRetention.class, since(4));
        registry.nested(988, OffsiteRepository.class, since(4));
        registry.nested(989, OffsiteCopy.class, since(4));
        registry.message(990, "node.CopyOffsite", ServerQueryHandler.CopyOffsite.class, since(4));
    }

    private static void registerTasks(KryoTypes.Registry registry) {
        registry.persisted(1000, "cluster.state.Tasks/1", ClusterTasks.class, since(4));
        registry.persisted(
                1001, "cluster.TaskReported/1", ClusterTasks.TaskReported.class, since(4));
        registry.persisted(
                1002,
                "cluster.TaskCancelRequested/1",
                ClusterTasks.TaskCancelRequested.class,
                since(4));
        registry.nested(1003, ClusterTasks.ReportTask.class, since(4));
        registry.nested(1004, ClusterTasks.CancelTask.class, since(4));
        registry.nested(1005, TaskRecord.class, since(4));
        registry.nested(1006, TaskState.class, since(4));
    }

    private static void registerAlertReceivers(KryoTypes.Registry registry) {
        registry.persisted(1050, "cluster.state.AlertReceivers/1", AlertReceivers.class, since(4));
        registry.nested(1051, AlertReceivers.WebhookReceiver.class, since(4));
        registry.nested(1052, AlertReceivers.MailReceiver.class, since(4));
        registry.nested(1053, AlertReceivers.SetReceiver.class, since(4));
        registry.nested(1054, AlertReceivers.RemoveReceiver.class, since(4));
        registry.persisted(
                1055, "cluster.ReceiverSet/1", AlertReceivers.ReceiverSet.class, since(4));
        registry.persisted(
                1056, "cluster.ReceiverRemoved/1", AlertReceivers.ReceiverRemoved.class, since(4));
        registry.nested(1280, AlertReceivers.SnmpReceiver.class, since(5));
        registry.nested(1281, AlertReceivers.SnmpUser.class, since(5));
        registry.nested(1282, AlertReceivers.SyslogReceiver.class, since(5));
        registry.nested(1283, ForwardedActivity.class, since(5));
        registry.nested(1284, AlertReceivers.RecordForwarding.class, since(5));
        registry.persisted(
                1285,
                "cluster.ActivityForwarded/1",
                AlertReceivers.ActivityForwarded.class,
                since(5));
    }
}
