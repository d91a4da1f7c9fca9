package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.server.UplinkFailover;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.Reply;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ListedBackup;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskCopyStatus;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.PairHeartbeats;
import dev.belay.replica.SharedDiskCopy;
import dev.belay.replica.SharedDiskProbe;
import dev.belay.server.DrillActor;
import dev.belay.server.LegacyPairMessages;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.server.ServerQueryHandler;
import dev.belay.server.UplinkFailoverActor;
import dev.belay.vm.VmEntity;

/**
 * Registers the messages that nodes exchange. Each message has a class ID and a manifest string.
 * Both are part of the wire format, so a manifest stays the same when its class is renamed. {@code
 * since} gives the cluster version that introduced a type.
 *
 * <p>Messages use class IDs 500 to 799 and 850 to 999. IDs 503, 504, 539, 568, 574, 600 and 610 are
 * retired, and must not be reused.
 */
public final class MessageTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        registerWithLegacyVmFormat(registry, 500, "vm.Request", VmEntity.Request.class);
        registerWithLegacyVmFormat(registry, 501, "vm.News", VmEntity.DeliverInput.class);
        registry.message(502, "vm.Show", VmEntity.GetState.class);
        registerWithLegacyVmFormat(registry, 505, "vm.Shown", VmEntity.CurrentState.class);
        registry.message(506, "vm.Awake", VmEntity.Activate.class);
        registry.message(520, "server.Join", ServerEntity.Join.class);
        registry.message(521, "server.News", ServerEntity.DeliverInput.class);
        registry.message(522, "server.Request", ServerEntity.Request.class);
        registry.message(530, "cluster.Request", ClusterEntity.Request.class);
        registry.message(531, "cluster.Offer", ClusterEntity.ProposeLeaseTerms.class);
        registry.message(532, "cluster.Agreed", ClusterEntity.LeaseTermsAgreed.class);
        registry.message(
                507, "vm.Signed", VmEntity.AuditedRequest.class, since(2), LegacyVm.FORMAT_2);
        registry.message(523, "server.Signed", ServerEntity.AuditedRequest.class, since(2));
        registry.message(529, "cluster.Signed", ClusterEntity.AuditedRequest.class, since(2));
        SingletonRequests.register(registry);
        registerWithLegacyVmFormat(registry, 535, "entity.Done", Reply.Done.class);
        registry.message(536, "entity.Refused", Reply.Refused.class);
        registerWithLegacyVmFormat(registry, 540, "node.Order", ServerNode.ForwardToReplica.class);
        registry.message(541, "node.Welcome", ServerNode.Admitted.class);
        registry.message(542, "node.MustClean", ServerNode.CleanUp.class);
        registry.message(546, "node.Refused", ServerNode.AdmissionRefused.class);
        registerServerQueries(registry);
        registry.message(545, "node.PairBeat", LegacyPairMessages.LegacyHeartbeat.class);
        registry.message(
                547, "node.PairAsks", LegacyPairMessages.LegacyDeadlineExtensionRequest.class);
        registry.message(
                548, "node.PairVouches", LegacyPairMessages.LegacyDeadlineExtensionGranted.class);
        registry.message(549, "node.PairRests", LegacyPairMessages.LegacyPeerRestarting.class);
        registry.message(590, "pairs.Heard", PairHeartbeats.Heartbeat.class, since(2));
        registry.message(591, "pairs.Rests", PairHeartbeats.PeerRestarting.class, since(2));
        registry.message(
                592, "pairs.Asks", PairHeartbeats.DeadlineExtensionRequest.class, since(2));
        registry.message(
                593, "pairs.Vouches", PairHeartbeats.DeadlineExtensionGranted.class, since(2));
        registry.message(570, "drill.GetReady", DrillActor.Prepare.class, since(2));
        registry.message(571, "drill.AskFree", DrillActor.CheckIdle.class, since(2));
        registry.message(572, "drill.CutOff", DrillActor.Isolate.class, since(2));
        registry.message(573, "drill.Consent", DrillActor.DrillReply.class, since(2));
        registry.nested(995, UplinkFailover.class);
        registry.message(996, "detour.Ask", UplinkFailoverActor.RequestUplink.class);
        registry.message(997, "detour.Opened", UplinkFailoverActor.TunnelOpened.class);
        registry.message(998, "detour.Refused", UplinkFailoverActor.UplinkRefused.class);
        registry.message(999, "detour.GivenBack", UplinkFailoverActor.UplinkReleased.class);
    }

    private static void registerServerQueries(Registry registry) {
        registerWithLegacyVmFormat(
                registry, 543, "node.Check", ServerQueryHandler.CheckEligibility.class);
        registry.message(544, "node.Checked", EligibilityReport.class);
        registry.message(550, "node.Measure", ServerQueryHandler.GetLockstepStatistics.class);
        registry.message(551, "node.Measured", ServerQueryHandler.LockstepStatisticsResponse.class);
        registry.nested(552, LockstepStatistics.class);
        registry.message(553, "node.ReadConsole", ServerQueryHandler.ReadConsole.class);
        registry.message(554, "node.ConsoleRead", ServerQueryHandler.ConsoleRead.class);
        registry.nested(555, ConsoleLog.class);
        registry.message(556, "node.AskOutlook", ServerQueryHandler.GetProgressEstimates.class);
        registry.message(
                557, "node.OutlookTold", ServerQueryHandler.ProgressEstimatesResponse.class);
        registry.nested(558, ProgressEstimates.class);
        registry.message(
                632, "node.ListTransfers", ServerQueryHandler.ListTransfers.class, since(4));
        registry.message(
                633, "node.TransfersListed", ServerQueryHandler.TransfersListed.class, since(4));
        registry.nested(634, TransferProgress.class, since(4));
        registry.message(
                565, "node.OpenGuest", ServerQueryHandler.OpenGuestEndpoint.class, since(2));
        registry.message(566, "node.GuestOpened", ServerQueryHandler.ChannelOpened.class, since(2));
        registry.nested(567, GuestEndpoint.class);
        registry.nested(569, BackupParameters.class);
        registry.message(611, "node.StartBackup", ServerQueryHandler.StartBackup.class, since(3));
        registry.nested(612, BackupJob.class, since(3));
        registry.nested(613, BackupJob.DisksInUse.class, since(3));
        registry.nested(614, BackupJob.OfflineDisks.class, since(3));
        registry.nested(615, BackupOptions.class, since(3));
        registry.nested(616, BackupContext.class, since(3));
        registry.message(618, "node.VerifyDisks", ServerQueryHandler.VerifyDisks.class, since(3));
        registry.message(620, "node.ListBackups", ServerQueryHandler.ListBackups.class, since(3));
        registry.message(
                621, "node.BackupsListed", ServerQueryHandler.BackupsListed.class, since(3));
        registry.message(622, "node.VerifyBackup", ServerQueryHandler.VerifyBackup.class, since(3));
        registry.message(623, "node.RemoveBackup", ServerQueryHandler.RemoveBackup.class, since(3));
        registry.message(624, "node.AskLoad", ServerQueryHandler.GetLoad.class, since(3));
        registry.message(625, "node.LoadTold", ServerQueryHandler.LoadResponse.class, since(3));
        registry.message(626, "node.ListBridges", ServerQueryHandler.ListBridges.class, since(3));
        registry.message(
                627, "node.BridgesListed", ServerQueryHandler.BridgesListed.class, since(3));
        registry.nested(628, ListedBackup.class, since(3));
        registry.nested(629, LoadSample.class, since(3));
        registry.message(
                630, "node.AskStorage", ServerQueryHandler.GetStorageStatus.class, since(3));
        registry.message(
                631, "node.StorageTold", ServerQueryHandler.StorageStatusResponse.class, since(3));
        registry.message(601, "node.ListImages", ServerQueryHandler.ListImages.class, since(2));
        registry.message(602, "node.ImagesListed", ServerQueryHandler.ImagesListed.class, since(2));
        registry.message(603, "node.OpenImage", ServerQueryHandler.OpenImage.class, since(2));
        registry.message(604, "node.AskClock", ServerQueryHandler.GetClockLag.class, since(2));
        registry.message(
                605, "node.ClockTold", ServerQueryHandler.ClockLagResponse.class, since(2));
        registry.message(560, "node.ListDisks", ServerQueryHandler.ListDisks.class);
        registry.message(561, "node.DisksListed", ServerQueryHandler.DisksListed.class);
        registry.message(
                922, "node.InspectDiskCopy", ServerQueryHandler.InspectDiskCopy.class, since(4));
        registry.message(
                923,
                "node.DiskCopyInspected",
                ServerQueryHandler.DiskCopyInspected.class,
                since(4));
        registry.nested(924, DiskCopyStatus.class, since(4));
        registry.message(
                870,
                "node.InspectSharedDisks",
                ServerQueryHandler.InspectSharedDisks.class,
                since(4));
        registry.message(
                871,
                "node.SharedDisksInspected",
                ServerQueryHandler.SharedDisksInspected.class,
                since(4));
        registry.nested(872, SharedDiskProbe.class, since(4));
        registry.nested(873, SharedDiskReport.class, since(4));
        registry.message(
                874, "node.WriteSharedDisk", ServerQueryHandler.WriteSharedDisk.class, since(4));
        registry.message(
                876, "node.GetCopiedLoad", ServerQueryHandler.GetCopiedLoad.class, since(4));
        registry.message(
                877, "node.GetLatestLoad", ServerQueryHandler.GetLatestLoad.class, since(4));
        registry.message(878, "node.LatestLoad", ServerQueryHandler.LatestLoad.class, since(4));
        registry.nested(875, SharedDiskCopy.class, since(4));
        registry.message(562, "node.RemoveDisk", ServerQueryHandler.RemoveDisk.class);
        registry.message(563, "node.DiskRemoved", ServerQueryHandler.RemovalResult.class);
        registry.nested(564, DiskFile.class);
    }

    /**
     * Registers a message that may contain a VM or its specification, both of which have a legacy
     * format.
     */
    private static void registerWithLegacyVmFormat(
            Registry registry, int id, String manifest, Class<?> type) {
        registry.message(id, manifest, type, LegacyVm.FORMAT_2);
    }
}
