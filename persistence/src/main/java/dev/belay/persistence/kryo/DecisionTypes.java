package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.Component;
import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Evidence;
import dev.belay.decision.Failover;
import dev.belay.decision.Past;
import dev.belay.decision.Proof;
import dev.belay.decision.Qemu;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Allowance;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.TokenSession;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.Encryption;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.Images;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.function.Function;

/**
 * Events and snapshots of the three kinds of entity, and what they and the messages are made of:
 * ids 200 to 499.
 *
 * <p>216, 223 and 224 were in use before the first release, and are not given again. The first
 * released forms are those here, whatever their versions.
 */
public final class DecisionTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        parts(registry);
        serverEvents(registry);
        clusterTypes(registry);
        accessTypes(registry);
        sessionTypes(registry);
        vmEvents(registry);
        pairEvents(registry);
        states(registry);
        inputs(registry);
        BackupTypes.register(registry);
    }

    private static void parts(Registry registry) {
        registry.part(200, Evidence.class);
        registry.part(201, Proof.class);
        registry.part(202, Proof.Kind.class);
        registry.part(203, Failover.class);
        registry.part(204, Failover.Step.class);
        registry.part(206, Refusal.class);
        registry.part(207, ServerState.Server.class);
        registry.part(208, ServerState.Reservation.class);
        registry.part(209, VmInput.Cause.class);
        registry.part(210, VmInput.Timing.class);
        registry.part(211, Decision.Reason.class);
        registry.part(212, Losses.class);
        registry.part(213, ServerState.Freeze.class);
        registry.part(214, Disarming.class);
        registry.growing(215, UsualVm.PURSUIT, 2);
        registry.part(217, CopyStage.class);
        registry.part(218, ServerState.Maintenance.class);
        registry.part(219, Component.class);
        registry.part(220, Component.Kind.class);
        registry.part(221, Component.Health.class);
        registry.part(222, Qemu.class);
        registry.growing(225, UsualVm.REMAINS, 4);
        registry.growing(226, UsualVm.TROUBLE, 2);
        registry.part(227, Past.Span.class);
        registry.part(228, Past.Legacy.class);
        registry.growing(205, UsualVm.VM, 6, 6, 6, 7);
        registry.growing(252, UsualVm.VM.wish(), 3, 4, 6);
        registry.growing(253, UsualVm.VM.tries(), 4);
        registry.growing(254, UsualVm.VM.copies(), 2);
        registry.growing(255, UsualVm.VM.second(), 3);
    }

    private static void serverEvents(Registry registry) {
        registry.persisted(230, "server.ServerAdmitted/2", ServerEvent.ServerAdmitted.class);
        registry.persisted(231, "server.MemoryChanged/1", ServerEvent.MemoryChanged.class);
        registry.persisted(232, "server.MemoryReserved/1", ServerEvent.MemoryReserved.class);
        registry.persisted(233, "server.MemoryReleased/1", ServerEvent.MemoryReleased.class);
        registry.persisted(234, "server.ServerFenced/1", ServerEvent.ServerFenced.class);
        registry.persisted(235, "server.FenceAgentFailed/1", ServerEvent.FenceAgentFailed.class);
        registry.persisted(236, "server.FencingProved/1", ServerEvent.FencingProved.class);
        registry.persisted(237, "server.LossCounted/1", ServerEvent.LossCounted.class);
        registry.persisted(238, "server.LossForgotten/1", ServerEvent.LossForgotten.class);
        registry.persisted(239, "server.QuarantineBegan/1", ServerEvent.QuarantineBegan.class);
        registry.persisted(240, "server.QuarantineEnded/1", ServerEvent.QuarantineEnded.class);
        registry.persisted(241, "server.FreezeBegan/1", ServerEvent.FreezeBegan.class);
        registry.persisted(242, "server.FreezeEnded/1", ServerEvent.FreezeEnded.class);
        registry.persisted(243, "server.MaintenanceBegan/1", ServerEvent.MaintenanceBegan.class);
        registry.persisted(244, "server.MaintenanceEnded/1", ServerEvent.MaintenanceEnded.class);
        registry.persisted(245, "server.QemuTold/1", ServerEvent.QemuTold.class);
        registry.persisted(246, "server.ProofVoided/1", ServerEvent.ProofVoided.class);
        registry.persisted(247, "server.TermsTold/1", ServerEvent.TermsTold.class);
        registry.persisted(248, "server.ServerDoubted/1", ServerEvent.ServerDoubted.class);
        registry.persisted(249, "server.DoubtEnded/1", ServerEvent.DoubtEnded.class);
        registry.persisted(250, "server.ComponentsChanged/1", ServerEvent.ComponentsChanged.class);
        registry.persisted(251, "server.LacksChanged/1", ServerEvent.LacksChanged.class);
    }

    private static void clusterTypes(Registry registry) {
        registry.persisted(300, "cluster.ClusterDisarmed/1", ClusterEvent.ClusterDisarmed.class);
        registry.persisted(301, "cluster.ClusterArmed/1", ClusterEvent.ClusterArmed.class);
        registry.persisted(302, "cluster.LeaseTermsSet/1", ClusterEvent.LeaseTermsSet.class);
        registry.persisted(310, "cluster.state.Armed/2", ClusterState.Armed.class);
        registry.persisted(311, "cluster.state.Disarmed/2", ClusterState.Disarmed.class);
        registry.part(303, MemberList.Member.class, since(2));
        registry.part(304, MemberList.Invitation.class, since(2));
        registry.persisted(
                305, "cluster.ClusterFounded/1", MembershipEvent.ClusterFounded.class, since(2));
        registry.persisted(306, "cluster.TokenMade/1", MembershipEvent.TokenMade.class, since(2));
        registry.persisted(307, "cluster.NodeAdded/1", MembershipEvent.NodeAdded.class, since(2));
        registry.persisted(
                308, "cluster.NodeRemoved/1", MembershipEvent.NodeRemoved.class, since(2));
        registry.persisted(
                309, "cluster.VotersChosen/1", MembershipEvent.VotersChosen.class, since(2));
        registry.persisted(312, "cluster.state.Roster/1", MemberList.class, since(2));
        registry.part(413, MembershipInput.Establish.class, since(2));
        registry.part(414, MembershipInput.Invite.class, since(2));
        registry.part(415, MembershipInput.Enter.class, since(2));
        registry.part(416, MembershipInput.Remove.class, since(2));
        registry.part(417, MembershipInput.Choose.class, since(2));
        registry.part(410, ClusterInput.Disarm.class);
        registry.part(411, ClusterInput.Arm.class);
        encryptionTypes(registry);
        imageTypes(registry);
        drillTypes(registry);
        backupTypes(registry);
    }

    private static void backupTypes(Registry registry) {
        registry.part(480, BackupPlan.class, since(2));
        registry.part(481, BackupPlan.Daily.class, since(2));
        registry.part(482, BackupPlan.BackupTry.class, since(2));
        registry.persisted(
                483, "cluster.BackupsPlanned/1", BackupPlanEvent.BackupsPlanned.class, since(2));
        registry.persisted(
                484, "cluster.BackupTried/1", BackupPlanEvent.BackupTried.class, since(2));
        registry.persisted(485, "cluster.state.BackupPlans/1", BackupPlans.class, since(2));
        registry.part(486, BackupPlanInput.PlanBackups.class, since(2));
        registry.part(487, BackupPlanInput.TellBackup.class, since(2));
        registry.persisted(
                488, "cluster.BackupStored/1", BackupPlanEvent.BackupStored.class, since(3));
        registry.part(489, BackupPlanInput.RecordBackup.class, since(3));
    }

    private static void imageTypes(Registry registry) {
        registry.persisted(490, "cluster.ImageAdded/1", ImageEvent.ImageAdded.class, since(2));
        registry.persisted(491, "cluster.ImageRemoved/1", ImageEvent.ImageRemoved.class, since(2));
        registry.persisted(492, "cluster.state.Images/1", Images.class, since(2));
        registry.part(493, ImageInput.AddImage.class, since(2));
        registry.part(494, ImageInput.RemoveImage.class, since(2));
    }

    private static void drillTypes(Registry registry) {
        registry.part(313, DrillPlan.TimeOfDay.class, since(2));
        registry.part(314, DrillPlan.Held.class, since(2));
        registry.part(315, DrillPlan.Course.class, since(2));
        registry.persisted(
                316, "cluster.DrillsPlanned/1", DrillPlanEvent.DrillsPlanned.class, since(2));
        registry.persisted(317, "cluster.DrillBegan/1", DrillPlanEvent.DrillBegan.class, since(2));
        registry.persisted(318, "cluster.DrillEnded/1", DrillPlanEvent.DrillEnded.class, since(2));
        registry.persisted(319, "cluster.state.DrillPlan/1", DrillPlan.class, since(2));
        registry.part(325, DrillPlanInput.PlanDrills.class, since(2));
        registry.part(326, DrillPlanInput.BeginDrill.class, since(2));
        registry.part(327, DrillPlanInput.TellDrill.class, since(2));
    }

    private static void encryptionTypes(Registry registry) {
        registry.part(390, Encryption.NodeKey.class, since(2));
        registry.persisted(
                391, "cluster.EncryptionChosen/1", EncryptionEvent.EncryptionChosen.class, since(2));
        registry.persisted(
                392, "cluster.NodeKeyTold/1", EncryptionEvent.NodeKeyTold.class, since(2));
        registry.persisted(
                393, "cluster.PortsClosed/1", EncryptionEvent.PortsClosed.class, since(2));
        registry.persisted(394, "cluster.state.Encryption/1", Encryption.class, since(2));
        registry.part(395, EncryptionInput.Choose.class, since(2));
        registry.part(396, EncryptionInput.Begin.class, since(2));
        registry.part(397, EncryptionInput.Tell.class, since(2));
        registry.part(398, EncryptionInput.Close.class, since(2));
        registry.part(399, EncryptionInput.ForgetKey.class, since(2));
        registry.persisted(
                389, "cluster.NodeKeyForgotten/1", EncryptionEvent.NodeKeyForgotten.class, since(2));
        registry.persisted(
                388, "cluster.KeyRenewalAsked/1", EncryptionEvent.KeyRenewalAsked.class, since(2));
        registry.part(387, EncryptionInput.RenewKey.class, since(2));
        registry.part(379, EncryptionInput.Admit.class, since(2));
    }

    private static void sessionTypes(Registry registry) {
        registry.part(356, TokenSession.class, since(4));
        registry.part(357, RevokeSession.class, since(4));
        registry.persisted(358, "access.SessionRevoked/1", SessionRevoked.class, since(4));
        registry.persisted(359, "access.state.RevokedSessions/1", RevokedSessions.class, since(4));
    }

    private static void accessTypes(Registry registry) {
        registry.part(360, Role.class, since(2));
        registry.part(361, Allowance.class, since(2));
        registry.part(362, Secret.class, since(2));
        registry.part(363, Accounts.Pass.class, since(2));
        registry.part(364, Accounts.User.class, since(2));
        registry.part(365, Accounts.Token.class, since(2));
        registry.persisted(366, "access.state.Accounts/1", Accounts.class, since(2));
        registry.persisted(370, "access.UserAdded/1", AccessEvent.UserAdded.class, since(2));
        registry.persisted(371, "access.PasswordSet/1", AccessEvent.PasswordSet.class, since(2));
        registry.persisted(372, "access.LoggedIn/1", AccessEvent.LoggedIn.class, since(2));
        registry.persisted(373, "access.UserRemoved/1", AccessEvent.UserRemoved.class, since(2));
        registry.persisted(374, "access.TokenIssued/1", AccessEvent.TokenIssued.class, since(2));
        registry.persisted(375, "access.TokenRemoved/1", AccessEvent.TokenRemoved.class, since(2));
        registry.persisted(376, "access.LoggedOut/1", AccessEvent.LoggedOut.class, since(2));
        registry.persisted(377, "access.Asked/1", Asked.class, since(2));
        registry.part(380, AccessInput.AddUser.class, since(2));
        registry.part(381, AccessInput.RemoveUser.class, since(2));
        registry.part(382, AccessInput.ChoosePassword.class, since(2));
        registry.part(383, AccessInput.LogIn.class, since(2));
        registry.part(384, AccessInput.IssueToken.class, since(2));
        registry.part(385, AccessInput.RemoveToken.class, since(2));
        registry.part(386, AccessInput.LogOut.class, since(2));
        registry.part(367, AccessInput.ResetPassword.class, since(3));
        registry.part(368, AccessInput.ChangePassword.class, since(3));
    }

    private static void vmEvents(Registry registry) {
        holdingVm(registry, 260, "vm.VmCreated", 2, VmEvent.VmCreated.class);
        registry.persisted(261, "vm.DesireChanged/1", VmEvent.DesireChanged.class);
        registry.persisted(256, "vm.MoveAsked/1", VmEvent.MoveAsked.class, since(2));
        registry.persisted(330, "vm.RevertRequested/1", VmEvent.RevertRequested.class, since(3));
        registry.persisted(331, "vm.VmReverted/1", VmEvent.VmReverted.class, since(3));
        registry.persisted(332, "vm.DiskGrowthBegan/1", VmEvent.DiskGrowthBegan.class, since(3));
        registry.persisted(333, "vm.DiskGrowthEnded/1", VmEvent.DiskGrowthEnded.class, since(3));
        registry.part(830, DiskJob.class, since(4));
        registry.part(831, DiskJob.Kind.class, since(4));
        registry.persisted(832, "vm.DiskJobBegan/1", VmEvent.DiskJobBegan.class, since(4));
        registry.persisted(833, "vm.DiskJobEnded/1", VmEvent.DiskJobEnded.class, since(4));
        registry.persisted(262, "vm.PlacementTried/1", VmEvent.PlacementTried.class);
        registry.persisted(263, "vm.NoServerFound/1", VmEvent.NoServerFound.class);
        registry.persisted(264, "vm.RightGranted/1", VmEvent.RightGranted.class);
        registry.persisted(265, "vm.VmStarted/1", VmEvent.VmStarted.class);
        registry.persisted(266, "vm.StopBegan/1", VmEvent.StopBegan.class);
        registry.persisted(267, "vm.ReplicaEnded/1", VmEvent.ReplicaEnded.class);
        registry.persisted(268, "vm.BackOffBegan/1", VmEvent.BackOffBegan.class);
        registry.persisted(269, "vm.VmSettled/1", VmEvent.VmSettled.class);
        registry.persisted(270, "vm.FailoverBegan/1", VmEvent.FailoverBegan.class);
        registry.persisted(271, "vm.FailoverAdvanced/1", VmEvent.FailoverAdvanced.class);
        registry.persisted(272, "vm.LossProved/1", VmEvent.LossProved.class);
        registry.persisted(273, "vm.FailoverEnded/1", VmEvent.FailoverEnded.class);
        registry.persisted(274, "vm.VmStopped/1", VmEvent.VmStopped.class);
        registry.persisted(275, "vm.VmDeleted/1", VmEvent.VmDeleted.class);
        registry.persisted(287, "vm.StartFailed/1", VmEvent.StartFailed.class);
        registry.persisted(295, "vm.GuestSwitchedOff/1", VmEvent.GuestSwitchedOff.class);
        registry.persisted(296, "vm.TroubleBegan/1", VmEvent.TroubleBegan.class);
        registry.persisted(297, "vm.TroubleEnded/1", VmEvent.TroubleEnded.class);
        holdingVmSinceFormat2(registry, 298, "vm.SpecChanged", 1, VmEvent.SpecChanged.class);
        holdingVmSinceFormat2(registry, 299, "vm.DisksInherited", 1, VmEvent.DisksInherited.class);
    }

    /**
     * Registers what holds a VM or its specification: a new component of these needs no new
     * version.
     *
     * @param first its version in format 1, the first release's
     */
    private static <T> void holdingVm(
            Registry registry, int id, String name, int first, Class<T> type) {
        registry.upcast(name + "/" + first, type, Function.identity(), ReleasedVm.IN_FORMAT_1);
        holdingVmSinceFormat2(registry, id, name, first + 1, type);
    }

    private static <T> void holdingVmSinceFormat2(
            Registry registry, int id, String name, int first, Class<T> type) {
        registry.upcast(name + "/" + first, type, Function.identity(), ReleasedVm.IN_FORMAT_2);
        registry.persisted(id, name + "/" + (first + 1), type);
        registry.writtenAs(name + "/" + first, type);
    }

    private static void pairEvents(Registry registry) {
        registry.persisted(276, "vm.LevelChanged/1", VmEvent.LevelChanged.class);
        registry.persisted(277, "vm.PairingTried/2", VmEvent.PairingTried.class);
        registry.persisted(278, "vm.NoPartnerFound/1", VmEvent.NoPartnerFound.class);
        registry.persisted(279, "vm.PairGranted/1", VmEvent.PairGranted.class);
        registry.persisted(280, "vm.RaiseProgressed/1", VmEvent.RaiseProgressed.class);
        registry.persisted(281, "vm.LockstepReached/1", VmEvent.LockstepReached.class);
        registry.persisted(282, "vm.PairEnded/1", VmEvent.PairEnded.class);
        registry.persisted(283, "vm.SoloGranted/1", VmEvent.SoloGranted.class);
        registry.persisted(284, "vm.SoloReached/1", VmEvent.SoloReached.class);
        registry.persisted(285, "vm.PairLost/1", VmEvent.PairLost.class);
        registry.persisted(286, "vm.LoserEnded/1", VmEvent.LoserEnded.class);
        registry.persisted(288, "vm.MirrorReached/1", VmEvent.MirrorReached.class);
        registry.persisted(289, "vm.MirrorEnded/1", VmEvent.MirrorEnded.class);
        registry.persisted(290, "vm.OwnDiskLeft/1", VmEvent.OwnDiskLeft.class);
    }

    private static void states(Registry registry) {
        registry.persisted(320, "server.state.Unknown/1", ServerState.Unknown.class);
        registry.persisted(321, "server.state.Live/5", ServerState.Live.class);
        registry.upcast("server.state.Live/4", LiveWithoutLacks.class, LiveWithoutLacks::toPresent);
        registry.upcast(
                "server.state.Live/3",
                LiveWithoutComponents.class,
                LiveWithoutComponents::toPresent);
        registry.persisted(322, "server.state.Fencing/3", ServerState.Fencing.class);
        registry.persisted(323, "server.state.Fenced/3", ServerState.Fenced.class);
        registry.persisted(324, "server.state.Doubted/3", ServerState.Doubted.class);
        registry.upcast(
                "server.state.Doubted/2",
                ServerState.Doubted.class,
                Function.identity(),
                OldPart.was(
                        ServerState.Live.class,
                        LiveWithoutLacks.class,
                        LiveWithoutLacks::toPresent));
        registry.upcast(
                "server.state.Doubted/1",
                ServerState.Doubted.class,
                Function.identity(),
                OldPart.was(
                        ServerState.Live.class,
                        LiveWithoutComponents.class,
                        LiveWithoutComponents::toPresent));
        holdingVmSinceFormat2(registry, 340, "vm.state.Absent", 2, VmState.Absent.class);
        registry.upcast("vm.state.Absent/1", ReleasedVm.Absent.class, ReleasedVm.Absent::toPresent);
        holdingVm(registry, 341, "vm.state.Stopped", 5, VmState.Stopped.class);
        holdingVm(registry, 342, "vm.state.Waiting", 5, VmState.Waiting.class);
        holdingVm(registry, 343, "vm.state.Placing", 5, VmState.Placing.class);
        holdingVm(registry, 344, "vm.state.Starting", 5, VmState.Starting.class);
        holdingVm(registry, 345, "vm.state.Running", 5, VmState.Running.class);
        holdingVm(registry, 346, "vm.state.Stopping", 5, VmState.Stopping.class);
        holdingVm(registry, 347, "vm.state.FailingOver", 5, VmState.FailingOver.class);
        holdingVm(registry, 348, "vm.state.BackingOff", 5, VmState.BackingOff.class);
        holdingVm(registry, 349, "vm.state.Pairing", 5, VmState.Pairing.class);
        holdingVm(registry, 350, "vm.state.Raising", 4, VmState.Copying.class);
        holdingVm(registry, 351, "vm.state.Lockstep", 4, VmState.Lockstep.class);
        holdingVm(registry, 352, "vm.state.GoingSolo", 4, VmState.GoingSolo.class);
    }

    private static void inputs(Registry registry) {
        registry.part(400, dev.belay.decision.server.ServerInput.Join.class);
        registry.part(401, dev.belay.decision.server.ServerInput.Reserve.class);
        registry.part(402, dev.belay.decision.server.ServerInput.Release.class);
        registry.part(403, dev.belay.decision.server.ServerInput.AskStanding.class);
        registry.part(404, dev.belay.decision.server.ServerInput.EndQuarantine.class);
        registry.part(405, dev.belay.decision.server.ServerInput.ConfirmOff.class);
        registry.part(406, dev.belay.decision.server.ServerInput.BeginMaintenance.class);
        registry.part(407, dev.belay.decision.server.ServerInput.EndMaintenance.class);
        registry.part(408, dev.belay.decision.server.ServerInput.Leaves.class);
        registry.part(409, dev.belay.decision.server.ServerInput.ComponentsTold.class);
        registry.part(412, dev.belay.decision.server.ServerInput.LacksTold.class);
        registry.part(420, VmInput.Create.class);
        registry.part(421, VmInput.Start.class);
        registry.part(499, VmInput.StartFromCd.class, since(4));
        registry.part(422, VmInput.Stop.class);
        registry.part(423, VmInput.Delete.class);
        registry.part(424, VmInput.Reserved.class);
        registry.part(425, VmInput.ReservationRefused.class);
        registry.part(426, VmInput.ReplicaStarted.class);
        registry.part(427, VmInput.ReplicaStartFailed.class);
        registry.part(428, VmInput.ReplicaGone.class);
        registry.part(429, VmInput.GuestPanicked.class);
        registry.part(430, VmInput.DiskFailed.class);
        registry.part(431, VmInput.ReplicaSeen.class);
        registry.part(432, VmInput.ServerLost.class);
        registry.part(433, VmInput.FenceProved.class);
        registry.part(434, VmInput.Protect.class);
        registry.part(435, VmInput.Switchover.class);
        registry.part(436, VmInput.SecondaryReady.class);
        registry.part(437, VmInput.RaiseAdvanced.class);
        registry.part(438, VmInput.PairRaised.class);
        registry.part(439, VmInput.RaiseFailed.class);
        registry.part(440, VmInput.PartnerLost.class);
        registry.part(441, VmInput.ReplicaHung.class);
        registry.part(442, VmInput.SoloDone.class);
        registry.part(443, VmInput.LockstepSeen.class);
        registry.part(444, VmInput.HandOver.class);
        registry.part(445, VmInput.GuestSent.class);
        registry.part(446, VmInput.DiskSilent.class);
        registry.growing(449, UsualVm.PAST, 6);
        registry.part(460, VmInput.CreateWithDisks.class);
        registry.part(461, VmInput.Change.class);
        registry.part(462, VmInput.Left.class);
        registry.part(463, VmInput.Move.class, since(2));
        registry.part(450, VmAction.StartReplica.class);
        registry.part(451, VmAction.StopReplica.class);
        registry.part(452, VmAction.Confirm.class);
        registry.part(453, VmAction.PrepareSecondary.class);
        registry.part(454, VmAction.RaisePair.class);
        registry.part(455, VmAction.GoSolo.class);
        registry.part(456, VmAction.AwaitLockstep.class);
        registry.part(457, VmAction.ConfirmLockstep.class);
        registry.part(458, VmAction.PassCheckpoint.class);
        registry.part(459, VmAction.BorrowDisks.class);
        registry.part(470, VmInput.GuestSwitchedOff.class);
        registry.part(471, VmInput.TroubleSeen.class);
        registry.part(472, VmAction.AskTrouble.class);
        registry.part(473, VmAction.SetMedia.class, since(2));
        registry.part(474, Vm.Revert.class, since(3));
        registry.part(475, VmInput.Revert.class, since(3));
        registry.part(834, VmInput.HoldDisks.class, since(4));
        registry.part(835, VmInput.DiskJobOver.class, since(4));
        registry.part(836, VmAction.CheckDiskJob.class, since(4));
        registry.part(476, VmInput.DisksGrown.class, since(3));
        registry.part(477, VmAction.GrowDisks.class, since(3));
    }
}
