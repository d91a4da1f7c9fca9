package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.access.TokenSession;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.PendingChange;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.function.Function;

/**
 * Registers the events, snapshots, inputs and actions of the event-sourced VM, server and cluster
 * entities. They use class IDs 200 to 499 and 800 to 849.
 *
 * <p>A manifest is part of the stored data, so it does not change when its class is renamed. {@code
 * since(n)} gives the cluster version that introduced a type.
 *
 * <p>IDs 216, 223 and 224 were used before the first release, and must not be reused. If a type's
 * manifest versions do not start at 1, the lower versions were never released.
 */
public final class DecisionTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        registerNestedTypes(registry);
        registerServerEvents(registry);
        registerClusterTypes(registry);
        registerAccessTypes(registry);
        registerSessionTypes(registry);
        registerVmEvents(registry);
        registerReplicationEvents(registry);
        registerStates(registry);
        registerInputsAndActions(registry);
        BackupTypes.register(registry);
        SiteTypes.register(registry);
        HotplugTypes.register(registry);
        ClusterFeatureTypes.register(registry);
        ReleasedTextTypes.register(registry);
        CopyHealthTypes.register(registry);
        ConversionTypes.register(registry);
        CheckpointTypes.register(registry);
    }

    private static void registerNestedTypes(Registry registry) {
        registry.nested(200, Evidence.class);
        registry.nested(201, FencingProof.class);
        registry.nested(202, FencingProof.Kind.class);
        registry.nested(203, Failover.class);
        registry.nested(204, Failover.Step.class);
        registry.nested(206, PlacementRefusal.class);
        registry.nested(207, ServerState.Server.class);
        registry.nested(208, ServerState.Reservation.class);
        registry.nested(209, VmInput.Cause.class);
        registry.nested(210, VmInput.Timing.class);
        registry.nested(211, Decision.Reason.class);
        registry.nested(212, FailureHistory.class);
        registry.nested(213, ServerState.FencingSuspension.class);
        registry.nested(214, DisarmPeriod.class);
        registry.extensible(215, SerializationDefaults.PAIRING_ATTEMPTS);
        registry.nested(217, SyncStage.class);
        registry.nested(218, ServerState.Maintenance.class);
        registry.nested(219, Component.class);
        registry.nested(220, Component.Kind.class);
        registry.since(
                4, Component.Kind.DISK_SPEED, Component.Kind.LINK_LOSS, Component.Kind.LINK_DELAY);
        registry.since(
                5,
                Component.Kind.RAID,
                Component.Kind.ZFS_POOL,
                Component.Kind.POWER_SUPPLY,
                Component.Kind.FAN,
                Component.Kind.BOND);
        registry.nested(221, Component.Health.class);
        registry.nested(222, QemuInfo.class);
        registry.extensible(225, SerializationDefaults.ORPHANED_DISKS);
        registry.extensible(226, SerializationDefaults.PROBLEM);
        registry.nested(227, DiskHistory.EpochRange.class);
        registry.nested(228, DiskHistory.Inheritance.class);
        registry.extensible(205, SerializationDefaults.VM);
        registry.extensible(252, SerializationDefaults.VM.intent());
        registry.extensible(253, SerializationDefaults.VM.failureHistory());
        registry.extensible(254, SerializationDefaults.VM.diskState());
        registry.extensible(255, SerializationDefaults.VM.peerState());
    }

    private static void registerServerEvents(Registry registry) {
        registry.persisted(230, "server.ServerAdmitted/2", ServerEvent.ServerAdmitted.class);
        registry.persisted(231, "server.MemoryChanged/1", ServerEvent.MemoryChanged.class);
        registry.persisted(232, "server.MemoryReserved/1", ServerEvent.MemoryReserved.class);
        registry.persisted(233, "server.MemoryReleased/1", ServerEvent.MemoryReleased.class);
        registry.persisted(234, "server.ServerFenced/1", ServerEvent.FencingBegan.class);
        registry.persisted(235, "server.FenceAgentFailed/1", ServerEvent.FenceAgentFailed.class);
        registry.persisted(236, "server.FencingProved/1", ServerEvent.FencingProved.class);
        registry.persisted(237, "server.LossCounted/1", ServerEvent.FailureCounted.class);
        registry.persisted(238, "server.LossForgotten/1", ServerEvent.FailureForgotten.class);
        registry.persisted(239, "server.QuarantineBegan/1", ServerEvent.QuarantineBegan.class);
        registry.persisted(240, "server.QuarantineEnded/1", ServerEvent.QuarantineEnded.class);
        registry.persisted(241, "server.FreezeBegan/1", ServerEvent.FencingSuspended.class);
        registry.persisted(242, "server.FreezeEnded/1", ServerEvent.FencingSuspensionEnded.class);
        registry.persisted(243, "server.MaintenanceBegan/1", ServerEvent.MaintenanceBegan.class);
        registry.persisted(244, "server.MaintenanceEnded/1", ServerEvent.MaintenanceEnded.class);
        registry.persisted(245, "server.QemuTold/1", ServerEvent.QemuReported.class);
        registry.persisted(246, "server.ProofVoided/1", ServerEvent.FencingProofVoided.class);
        registry.persisted(247, "server.TermsTold/1", ServerEvent.LeaseTermsReported.class);
        registry.persisted(248, "server.ServerDoubted/1", ServerEvent.ServerSuspected.class);
        registry.persisted(249, "server.DoubtEnded/1", ServerEvent.SuspicionCleared.class);
        registry.persisted(250, "server.ComponentsChanged/1", ServerEvent.ComponentsChanged.class);
        registry.persisted(
                251, "server.LacksChanged/1", ServerEvent.MissingPrerequisitesChanged.class);
    }

    private static void registerClusterTypes(Registry registry) {
        registry.persisted(300, "cluster.ClusterDisarmed/1", ClusterEvent.FailoverDisarmed.class);
        registry.persisted(301, "cluster.ClusterArmed/1", ClusterEvent.FailoverArmed.class);
        registry.persisted(302, "cluster.LeaseTermsSet/1", ClusterEvent.LeaseTermsSet.class);
        registry.persisted(310, "cluster.state.Armed/2", ClusterState.FailoverEnabled.class);
        registry.persisted(311, "cluster.state.Disarmed/2", ClusterState.FailoverDisabled.class);
        registry.nested(303, MemberList.Member.class, since(2));
        registry.nested(304, MemberList.Invitation.class, since(2));
        registry.persisted(
                305, "cluster.ClusterFounded/1", MembershipEvent.ClusterFounded.class, since(2));
        registry.persisted(
                306, "cluster.TokenMade/1", MembershipEvent.JoinTokenCreated.class, since(2));
        registry.persisted(307, "cluster.NodeAdded/1", MembershipEvent.NodeAdded.class, since(2));
        registry.persisted(
                308, "cluster.NodeRemoved/1", MembershipEvent.NodeRemoved.class, since(2));
        registry.persisted(
                309, "cluster.VotersChosen/1", MembershipEvent.MaxVotersSet.class, since(2));
        registry.persisted(312, "cluster.state.Roster/1", MemberList.class, since(2));
        registry.nested(413, MembershipInput.CreateCluster.class, since(2));
        registry.nested(414, MembershipInput.CreateJoinToken.class, since(2));
        registry.nested(415, MembershipInput.Join.class, since(2));
        registry.nested(416, MembershipInput.Remove.class, since(2));
        registry.nested(417, MembershipInput.SetMaxVoters.class, since(2));
        registry.persisted(
                930,
                "cluster.ClusterRecovered/1",
                MembershipEvent.ClusterRecovered.class,
                since(4));
        registry.persisted(
                931,
                "cluster.NodeAddressChanged/1",
                MembershipEvent.NodeAddressChanged.class,
                since(4));
        registry.nested(932, MembershipInput.SetAddress.class, since(4));
        registry.nested(410, ClusterInput.Disarm.class);
        registry.nested(411, ClusterInput.Arm.class);
        registerEncryptionTypes(registry);
        registerImageTypes(registry);
        registerDrillTypes(registry);
        registerBackupPlanTypes(registry);
    }

    private static void registerBackupPlanTypes(Registry registry) {
        registry.nested(480, BackupPlan.class, since(2));
        registry.nested(481, BackupPlan.DailySchedule.class, since(2));
        registry.nested(482, BackupPlan.BackupAttempt.class, since(2));
        registry.persisted(
                483, "cluster.BackupsPlanned/1", BackupPlanEvent.BackupPlanChanged.class, since(2));
        registry.persisted(
                484, "cluster.BackupTried/1", BackupPlanEvent.BackupAttempted.class, since(2));
        registry.persisted(485, "cluster.state.BackupPlans/1", BackupPlans.class, since(2));
        registry.nested(486, BackupPlanInput.PlanBackups.class, since(2));
        registry.nested(487, BackupPlanInput.RecordAttempt.class, since(2));
        registry.persisted(
                488, "cluster.BackupStored/1", BackupPlanEvent.BackupStored.class, since(3));
        registry.nested(489, BackupPlanInput.RecordBackup.class, since(3));
    }

    private static void registerImageTypes(Registry registry) {
        registry.persisted(490, "cluster.ImageAdded/1", ImageEvent.ImageAdded.class, since(2));
        registry.persisted(491, "cluster.ImageRemoved/1", ImageEvent.ImageRemoved.class, since(2));
        registry.persisted(492, "cluster.state.Images/1", Images.class, since(2));
        registry.nested(493, ImageInput.AddImage.class, since(2));
        registry.nested(494, ImageInput.RemoveImage.class, since(2));
    }

    private static void registerDrillTypes(Registry registry) {
        registry.nested(313, DrillPlan.Schedule.class, since(2));
        registry.nested(314, DrillPlan.LastDrill.class, since(2));
        registry.nested(315, DrillPlan.Verdict.class, since(2));
        registry.persisted(
                316, "cluster.DrillsPlanned/1", DrillPlanEvent.DrillsPlanned.class, since(2));
        registry.persisted(317, "cluster.DrillBegan/1", DrillPlanEvent.DrillBegan.class, since(2));
        registry.persisted(318, "cluster.DrillEnded/1", DrillPlanEvent.DrillEnded.class, since(2));
        registry.persisted(319, "cluster.state.DrillPlan/1", DrillPlan.class, since(2));
        registry.nested(325, DrillPlanInput.PlanDrills.class, since(2));
        registry.nested(326, DrillPlanInput.BeginDrill.class, since(2));
        registry.nested(327, DrillPlanInput.RecordDrillResult.class, since(2));
    }

    private static void registerEncryptionTypes(Registry registry) {
        registry.nested(390, EncryptionState.NodeKey.class, since(2));
        registry.persisted(
                391,
                "cluster.EncryptionChosen/1",
                EncryptionEvent.EncryptionConfigured.class,
                since(2));
        registry.persisted(
                392, "cluster.NodeKeyTold/1", EncryptionEvent.NodeKeyPublished.class, since(2));
        registry.persisted(
                393, "cluster.PortsClosed/1", EncryptionEvent.PlaintextPortsClosed.class, since(2));
        registry.persisted(394, "cluster.state.Encryption/1", EncryptionState.class, since(2));
        registry.nested(395, EncryptionInput.SetEnabled.class, since(2));
        registry.nested(396, EncryptionInput.EnableByDefault.class, since(2));
        registry.nested(397, EncryptionInput.PublishKey.class, since(2));
        registry.nested(398, EncryptionInput.ClosePlaintextPorts.class, since(2));
        registry.nested(399, EncryptionInput.ForgetKey.class, since(2));
        registry.persisted(
                389,
                "cluster.NodeKeyForgotten/1",
                EncryptionEvent.NodeKeyForgotten.class,
                since(2));
        registry.persisted(
                388,
                "cluster.KeyRenewalAsked/1",
                EncryptionEvent.KeyRotationRequested.class,
                since(2));
        registry.nested(387, EncryptionInput.RotateKey.class, since(2));
        registry.nested(379, EncryptionInput.Admit.class, since(2));
    }

    private static void registerSessionTypes(Registry registry) {
        registry.nested(847, AccessInput.MoveLogin.class, since(4));
        registry.nested(356, TokenSession.class, since(4));
        registry.nested(357, RevokeSession.class, since(4));
        registry.persisted(358, "access.SessionRevoked/1", SessionRevoked.class, since(4));
        registry.persisted(359, "access.state.RevokedSessions/1", RevokedSessions.class, since(4));
    }

    private static void registerAccessTypes(Registry registry) {
        registry.nested(360, Role.class, since(2));
        registry.since(4, Role.METRICS);
        registry.nested(361, Permissions.class, since(2));
        registry.nested(362, SecretHash.class, since(2));
        registry.nested(363, Accounts.Credential.class, since(2));
        registry.nested(364, Accounts.User.class, since(2));
        registry.nested(365, Accounts.Token.class, since(2));
        registry.persisted(366, "access.state.Accounts/1", Accounts.class, since(2));
        registry.persisted(370, "access.UserAdded/1", AccessEvent.UserAdded.class, since(2));
        registry.persisted(371, "access.PasswordSet/1", AccessEvent.PasswordSet.class, since(2));
        registry.persisted(372, "access.LoggedIn/1", AccessEvent.LoggedIn.class, since(2));
        registry.persisted(373, "access.UserRemoved/1", AccessEvent.UserRemoved.class, since(2));
        registry.persisted(374, "access.TokenIssued/1", AccessEvent.TokenIssued.class, since(2));
        registry.persisted(375, "access.TokenRemoved/1", AccessEvent.TokenRemoved.class, since(2));
        registry.persisted(376, "access.LoggedOut/1", AccessEvent.LoggedOut.class, since(2));
        registry.persisted(377, "access.Asked/1", AuditRecord.class, since(2));
        registry.nested(380, AccessInput.AddUser.class, since(2));
        registry.nested(381, AccessInput.RemoveUser.class, since(2));
        registry.nested(382, AccessInput.ChoosePassword.class, since(2));
        registry.nested(383, AccessInput.LogIn.class, since(2));
        registry.nested(384, AccessInput.IssueToken.class, since(2));
        registry.nested(385, AccessInput.RemoveToken.class, since(2));
        registry.nested(386, AccessInput.LogOut.class, since(2));
        registry.nested(367, AccessInput.ResetPassword.class, since(3));
        registry.nested(368, AccessInput.ChangePassword.class, since(3));
    }

    private static void registerVmEvents(Registry registry) {
        registerWithLegacyFormats1And2(registry, 260, "vm.VmCreated", 2, VmEvent.VmCreated.class);
        registry.persisted(261, "vm.DesireChanged/1", VmEvent.DesiredStateChanged.class);
        registry.persisted(256, "vm.MoveAsked/1", VmEvent.MigrationRequested.class, since(2));
        registry.persisted(330, "vm.RevertRequested/1", VmEvent.RevertRequested.class, since(3));
        registry.persisted(331, "vm.VmReverted/1", VmEvent.VmReverted.class, since(3));
        registry.persisted(332, "vm.DiskGrowthBegan/1", VmEvent.DiskGrowthBegan.class, since(3));
        registry.persisted(333, "vm.DiskGrowthEnded/1", VmEvent.DiskGrowthEnded.class, since(3));
        registry.persisted(
                920, "vm.OutdatedCopyChosen/1", VmEvent.OutdatedCopyChosen.class, since(4));
        registry.nested(830, DiskJob.class, since(4));
        registry.nested(831, DiskJob.Kind.class, since(4));
        registry.persisted(832, "vm.DiskJobBegan/1", VmEvent.DiskJobBegan.class, since(4));
        registry.persisted(833, "vm.DiskJobEnded/1", VmEvent.DiskJobEnded.class, since(4));
        registry.nested(837, SharedDiskStatus.class, since(4));
        registry.persisted(
                838, "vm.SharedDisksChecked/1", VmEvent.SharedDisksChecked.class, since(4));
        registry.persisted(262, "vm.PlacementTried/1", VmEvent.PlacementTried.class);
        registry.persisted(263, "vm.NoServerFound/1", VmEvent.NoServerFound.class);
        registry.persisted(264, "vm.RightGranted/1", VmEvent.StartGranted.class);
        registry.persisted(265, "vm.VmStarted/1", VmEvent.VmStarted.class);
        registry.persisted(266, "vm.StopBegan/1", VmEvent.StopBegan.class);
        registry.persisted(267, "vm.ReplicaEnded/1", VmEvent.ReplicaEnded.class);
        registry.persisted(268, "vm.BackOffBegan/1", VmEvent.BackOffBegan.class);
        registry.persisted(269, "vm.VmSettled/1", VmEvent.VmStabilized.class);
        registry.persisted(270, "vm.FailoverBegan/1", VmEvent.FailoverBegan.class);
        registry.persisted(271, "vm.FailoverAdvanced/1", VmEvent.FailoverAdvanced.class);
        registry.persisted(272, "vm.LossProved/1", VmEvent.LossProved.class);
        registry.persisted(273, "vm.FailoverEnded/1", VmEvent.FailoverEnded.class);
        registry.persisted(274, "vm.VmStopped/1", VmEvent.VmStopped.class);
        registry.persisted(275, "vm.VmDeleted/1", VmEvent.VmDeleted.class);
        registry.persisted(287, "vm.StartFailed/1", VmEvent.StartFailed.class);
        registry.persisted(295, "vm.GuestSwitchedOff/1", VmEvent.GuestPoweredOff.class);
        registry.persisted(296, "vm.TroubleBegan/1", VmEvent.ProblemBegan.class);
        registry.persisted(297, "vm.TroubleEnded/1", VmEvent.ProblemEnded.class);
        registerWithLegacyFormat2(registry, 298, "vm.SpecChanged", 1, VmEvent.SpecChanged.class);
        registerWithLegacyFormat2(
                registry, 299, "vm.DisksInherited", 1, VmEvent.DisksInherited.class);
    }

    /**
     * Registers a type that contains a VM or its specification. The type gets three consecutive
     * manifest versions: for {@link LegacyVm#FORMAT_1}, for {@link LegacyVm#FORMAT_2}, and for the
     * current format. The current format is extensible, so a new component in the VM or
     * specification needs no further version.
     *
     * @param firstManifestVersion the manifest version for {@code FORMAT_1}
     */
    private static <T> void registerWithLegacyFormats1And2(
            Registry registry,
            int id,
            String manifestName,
            int firstManifestVersion,
            Class<T> type) {
        registry.upcast(
                manifestName + "/" + firstManifestVersion,
                type,
                Function.identity(),
                LegacyVm.FORMAT_1);
        registerWithLegacyFormat2(registry, id, manifestName, firstManifestVersion + 1, type);
    }

    private static <T> void registerWithLegacyFormat2(
            Registry registry,
            int id,
            String manifestName,
            int firstManifestVersion,
            Class<T> type) {
        registry.upcast(
                manifestName + "/" + firstManifestVersion,
                type,
                Function.identity(),
                LegacyVm.FORMAT_2);
        registry.persisted(id, manifestName + "/" + (firstManifestVersion + 1), type);
        registry.writtenAs(manifestName + "/" + firstManifestVersion, type);
    }

    private static void registerReplicationEvents(Registry registry) {
        registry.persisted(276, "vm.LevelChanged/1", VmEvent.LevelChanged.class);
        registry.persisted(277, "vm.PairingTried/2", VmEvent.PairingTried.class);
        registry.persisted(278, "vm.NoPartnerFound/1", VmEvent.NoPeerFound.class);
        registry.persisted(279, "vm.PairGranted/1", VmEvent.PairGranted.class);
        registry.persisted(280, "vm.RaiseProgressed/1", VmEvent.SyncProgressed.class);
        registry.persisted(281, "vm.LockstepReached/1", VmEvent.LockstepReached.class);
        registry.persisted(282, "vm.PairEnded/1", VmEvent.PairAborted.class);
        registry.persisted(283, "vm.SoloGranted/1", VmEvent.SoloGranted.class);
        registry.persisted(284, "vm.SoloReached/1", VmEvent.SoloReached.class);
        registry.persisted(285, "vm.PairLost/1", VmEvent.PairLost.class);
        registry.persisted(286, "vm.LoserEnded/1", VmEvent.LoserEnded.class);
        registry.persisted(288, "vm.MirrorReached/1", VmEvent.MirrorReached.class);
        registry.persisted(289, "vm.MirrorEnded/1", VmEvent.MirrorEnded.class);
        registry.persisted(290, "vm.OwnDiskLeft/1", VmEvent.LocalDisksOutdated.class);
    }

    private static void registerStates(Registry registry) {
        registry.persisted(320, "server.state.Unknown/1", ServerState.Unknown.class);
        registry.persisted(321, "server.state.Live/5", ServerState.Live.class);
        registry.upcast("server.state.Live/4", LegacyLiveV4.class, LegacyLiveV4::toCurrent);
        registry.upcast("server.state.Live/3", LegacyLiveV3.class, LegacyLiveV3::toCurrent);
        registry.persisted(322, "server.state.Fencing/3", ServerState.Fencing.class);
        registry.persisted(323, "server.state.Fenced/3", ServerState.Fenced.class);
        registry.persisted(324, "server.state.Doubted/3", ServerState.Suspect.class);
        registry.upcast(
                "server.state.Doubted/2",
                ServerState.Suspect.class,
                Function.identity(),
                LegacyFormat.readOnly(
                        ServerState.Live.class, LegacyLiveV4.class, LegacyLiveV4::toCurrent));
        registry.upcast(
                "server.state.Doubted/1",
                ServerState.Suspect.class,
                Function.identity(),
                LegacyFormat.readOnly(
                        ServerState.Live.class, LegacyLiveV3.class, LegacyLiveV3::toCurrent));
        registerWithLegacyFormat2(registry, 340, "vm.state.Absent", 2, VmState.Absent.class);
        registry.upcast("vm.state.Absent/1", LegacyVm.Absent.class, LegacyVm.Absent::toCurrent);
        registerWithLegacyFormats1And2(registry, 341, "vm.state.Stopped", 5, VmState.Stopped.class);
        registerWithLegacyFormats1And2(registry, 342, "vm.state.Waiting", 5, VmState.Waiting.class);
        registerWithLegacyFormats1And2(registry, 343, "vm.state.Placing", 5, VmState.Placing.class);
        registerWithLegacyFormats1And2(
                registry, 344, "vm.state.Starting", 5, VmState.Starting.class);
        registerWithLegacyFormats1And2(registry, 345, "vm.state.Running", 5, VmState.Running.class);
        registerWithLegacyFormats1And2(
                registry, 346, "vm.state.Stopping", 5, VmState.Stopping.class);
        registerWithLegacyFormats1And2(
                registry, 347, "vm.state.FailingOver", 5, VmState.FailingOver.class);
        registerWithLegacyFormats1And2(
                registry, 348, "vm.state.BackingOff", 5, VmState.BackingOff.class);
        registerWithLegacyFormats1And2(registry, 349, "vm.state.Pairing", 5, VmState.Pairing.class);
        registerWithLegacyFormats1And2(registry, 350, "vm.state.Raising", 4, VmState.Syncing.class);
        registerWithLegacyFormats1And2(
                registry, 351, "vm.state.Lockstep", 4, VmState.Lockstep.class);
        registerWithLegacyFormats1And2(
                registry, 352, "vm.state.GoingSolo", 4, VmState.GoingSolo.class);
    }

    private static void registerInputsAndActions(Registry registry) {
        registry.nested(400, dev.belay.decision.server.ServerInput.Join.class);
        registry.nested(401, dev.belay.decision.server.ServerInput.Reserve.class);
        registry.nested(402, dev.belay.decision.server.ServerInput.Release.class);
        registry.nested(403, dev.belay.decision.server.ServerInput.QueryIncarnationStatus.class);
        registry.nested(404, dev.belay.decision.server.ServerInput.EndQuarantine.class);
        registry.nested(405, dev.belay.decision.server.ServerInput.ConfirmOff.class);
        registry.nested(406, dev.belay.decision.server.ServerInput.BeginMaintenance.class);
        registry.nested(407, dev.belay.decision.server.ServerInput.EndMaintenance.class);
        registry.nested(408, dev.belay.decision.server.ServerInput.SignedOff.class);
        registry.nested(409, dev.belay.decision.server.ServerInput.ComponentsReported.class);
        registry.nested(
                412, dev.belay.decision.server.ServerInput.MissingPrerequisitesReported.class);
        registry.nested(420, VmInput.Create.class);
        registry.nested(421, VmInput.Start.class);
        registry.nested(499, VmInput.StartFromCd.class, since(4));
        registry.nested(921, VmInput.StartFromOutdatedCopy.class, since(4));
        registry.nested(422, VmInput.Stop.class);
        registry.nested(423, VmInput.Delete.class);
        registry.nested(424, VmInput.Reserved.class);
        registry.nested(425, VmInput.ReservationRefused.class);
        registry.nested(426, VmInput.ReplicaStarted.class);
        registry.nested(427, VmInput.ReplicaStartFailed.class);
        registry.nested(428, VmInput.ReplicaGone.class);
        registry.nested(429, VmInput.GuestPanicked.class);
        registry.nested(430, VmInput.DiskFailed.class);
        registry.nested(431, VmInput.ReplicaSeen.class);
        registry.nested(432, VmInput.ServerLost.class);
        registry.nested(433, VmInput.FenceProved.class);
        registry.nested(434, VmInput.SetProtectionLevel.class);
        registry.nested(435, VmInput.Switchover.class);
        registry.nested(436, VmInput.SecondaryReady.class);
        registry.nested(437, VmInput.SyncAdvanced.class);
        registry.nested(438, VmInput.SyncCompleted.class);
        registry.nested(439, VmInput.SyncFailed.class);
        registry.nested(440, VmInput.PeerLost.class);
        registry.nested(441, VmInput.ReplicaHung.class);
        registry.nested(442, VmInput.SoloStarted.class);
        registry.nested(443, VmInput.SyncConfirmed.class);
        registry.nested(444, VmInput.SwitchoverReady.class);
        registry.nested(445, VmInput.GuestMemorySent.class);
        registry.nested(860, VmInput.GuestDelayed.class, since(4));
        registry.nested(446, VmInput.DiskStalled.class);
        registry.extensible(449, SerializationDefaults.DISK_HISTORY);
        registry.nested(460, VmInput.CreateWithDisks.class);
        registry.nested(461, VmInput.ChangeSpec.class);
        registry.nested(462, VmInput.AvailableDisks.class);
        registry.nested(463, VmInput.Migrate.class, since(2));
        registry.nested(450, VmAction.StartReplica.class);
        registry.nested(451, VmAction.StopReplica.class);
        registry.nested(452, VmAction.CheckRunning.class);
        registry.nested(900, VmAction.CheckRunningAsOnlyCopy.class, since(4));
        registry.nested(453, VmAction.PrepareSecondary.class);
        registry.nested(454, VmAction.StartSync.class);
        registry.nested(455, VmAction.GoSolo.class);
        registry.nested(456, VmAction.AwaitSync.class);
        registry.nested(457, VmAction.CheckRunningInLockstep.class);
        registry.nested(458, VmAction.ForceCheckpoint.class);
        registry.nested(459, VmAction.BorrowDisks.class);
        registry.nested(470, VmInput.LockstepGuestPoweredOff.class);
        registry.nested(471, VmInput.GuestHealthReported.class);
        registry.nested(472, VmAction.CheckGuestHealth.class);
        registry.nested(473, VmAction.SetIsos.class, since(2));
        registry.nested(474, Vm.Revert.class, since(3));
        registry.nested(475, VmInput.Revert.class, since(3));
        registry.nested(834, VmInput.BeginDiskJob.class, since(4));
        registry.nested(835, VmInput.DiskJobFinished.class, since(4));
        registry.nested(836, VmAction.CheckDiskJob.class, since(4));
        registry.nested(839, VmInput.ReportSharedDisks.class, since(4));
        registry.nested(840, PendingChange.class, since(4));
        registry.nested(841, VmInput.ChangeOrDefer.class, since(4));
        registry.nested(842, VmInput.Rename.class, since(4));
        registry.nested(843, VmAction.ReconnectNics.class, since(4));
        registry.persisted(844, "vm.ChangeDeferred/1", VmEvent.ChangeDeferred.class, since(4));
        registry.persisted(845, "vm.NicsReconnected/1", VmEvent.NicsReconnected.class, since(4));
        registry.persisted(846, "vm.VmRenamed/1", VmEvent.VmRenamed.class, since(4));
        registry.nested(848, VmInput.KeepHardware.class, since(4));
        registry.persisted(
                849, "vm.PendingChangeHeld/1", VmEvent.PendingChangeHeld.class, since(4));
        registry.nested(476, VmInput.DisksGrown.class, since(3));
        registry.nested(477, VmAction.GrowDisks.class, since(3));
    }
}
