package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Transfer;
import dev.belay.decision.server.Detour;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.Reply;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ListedBackup;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.PairHeartbeats;
import dev.belay.server.DetourActor;
import dev.belay.server.DrillActor;
import dev.belay.server.PairMail;
import dev.belay.server.ServerDesk;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;

/**
 * What the actors of different nodes say to each other: ids 500 to 799 and 850 to 999. Ids 503,
 * 504, 539, 574, 600 and 610 are retired, and are not given again.
 */
public final class MessageTypes implements KryoTypes {
    @Override
    public void register(Registry registry) {
        holdingVm(registry, 500, "vm.Request", VmEntity.Request.class);
        holdingVm(registry, 501, "vm.News", VmEntity.News.class);
        registry.message(502, "vm.Show", VmEntity.Show.class);
        holdingVm(registry, 505, "vm.Shown", VmEntity.Shown.class);
        registry.message(506, "vm.Awake", VmEntity.Awake.class);
        registry.message(520, "server.Join", ServerEntity.Join.class);
        registry.message(521, "server.News", ServerEntity.News.class);
        registry.message(522, "server.Request", ServerEntity.Request.class);
        registry.message(530, "cluster.Request", ClusterEntity.Request.class);
        registry.message(531, "cluster.Offer", ClusterEntity.Offer.class);
        registry.message(532, "cluster.Agreed", ClusterEntity.Agreed.class);
        registry.message(507, "vm.Signed", VmEntity.Signed.class, since(2), ReleasedVm.IN_FORMAT_2);
        registry.message(523, "server.Signed", ServerEntity.Signed.class, since(2));
        registry.message(529, "cluster.Signed", ClusterEntity.Signed.class, since(2));
        SingletonRequests.register(registry);
        holdingVm(registry, 535, "entity.Done", Reply.Done.class);
        registry.message(536, "entity.Refused", Reply.Refused.class);
        holdingVm(registry, 540, "node.Order", ServerNode.Order.class);
        registry.message(541, "node.Welcome", ServerNode.Welcome.class);
        registry.message(542, "node.MustClean", ServerNode.MustClean.class);
        registry.message(546, "node.Refused", ServerNode.Refused.class);
        questions(registry);
        registry.message(545, "node.PairBeat", PairMail.PairBeat.class);
        registry.message(547, "node.PairAsks", PairMail.PairAsks.class);
        registry.message(548, "node.PairVouches", PairMail.PairVouches.class);
        registry.message(549, "node.PairRests", PairMail.PairRests.class);
        registry.message(590, "pairs.Heard", PairHeartbeats.Heard.class, since(2));
        registry.message(591, "pairs.Rests", PairHeartbeats.Rests.class, since(2));
        registry.message(592, "pairs.Asks", PairHeartbeats.Asks.class, since(2));
        registry.message(593, "pairs.Vouches", PairHeartbeats.Vouches.class, since(2));
        registry.message(570, "drill.GetReady", DrillActor.GetReady.class, since(2));
        registry.message(571, "drill.AskFree", DrillActor.AskFree.class, since(2));
        registry.message(572, "drill.CutOff", DrillActor.CutOff.class, since(2));
        registry.message(573, "drill.Consent", DrillActor.Consent.class, since(2));
        registry.part(995, Detour.class);
        registry.message(996, "detour.Ask", DetourActor.Ask.class);
        registry.message(997, "detour.Opened", DetourActor.Opened.class);
        registry.message(998, "detour.Refused", DetourActor.Refused.class);
        registry.message(999, "detour.GivenBack", DetourActor.GivenBack.class);
    }

    private static void questions(Registry registry) {
        holdingVm(registry, 543, "node.Check", ServerDesk.Check.class);
        registry.message(544, "node.Checked", Fitness.class);
        registry.message(550, "node.Measure", ServerDesk.Measure.class);
        registry.message(551, "node.Measured", ServerDesk.Measured.class);
        registry.part(552, LockstepFigures.class);
        registry.message(553, "node.ReadConsole", ServerDesk.ReadConsole.class);
        registry.message(554, "node.ConsoleRead", ServerDesk.ConsoleRead.class);
        registry.part(555, ConsoleLog.class);
        registry.message(556, "node.AskOutlook", ServerDesk.AskOutlook.class);
        registry.message(557, "node.OutlookTold", ServerDesk.OutlookTold.class);
        registry.part(558, Outlook.class);
        registry.message(632, "node.ListTransfers", ServerDesk.ListTransfers.class, since(4));
        registry.message(633, "node.TransfersListed", ServerDesk.TransfersListed.class, since(4));
        registry.part(634, Transfer.class, since(4));
        registry.message(565, "node.OpenGuest", ServerDesk.OpenGuest.class, since(2));
        registry.message(566, "node.GuestOpened", ServerDesk.GuestOpened.class, since(2));
        registry.part(567, GuestDoor.class);
        registry.message(568, "node.BackUp", ServerDesk.BackUp.class, since(2));
        registry.part(569, BackupOrder.class);
        registry.message(611, "node.StartBackup", ServerDesk.StartBackup.class, since(3));
        registry.part(612, BackupJob.class, since(3));
        registry.part(613, BackupJob.InUse.class, since(3));
        registry.part(614, BackupJob.Offline.class, since(3));
        registry.part(615, BackupOptions.class, since(3));
        registry.part(616, BackupContext.class, since(3));
        registry.message(618, "node.VerifyDisks", ServerDesk.VerifyDisks.class, since(3));
        registry.message(620, "node.ListBackups", ServerDesk.ListBackups.class, since(3));
        registry.message(621, "node.BackupsListed", ServerDesk.BackupsListed.class, since(3));
        registry.message(622, "node.VerifyBackup", ServerDesk.VerifyBackup.class, since(3));
        registry.message(623, "node.RemoveBackup", ServerDesk.RemoveBackup.class, since(3));
        registry.message(624, "node.AskLoad", ServerDesk.AskLoad.class, since(3));
        registry.message(625, "node.LoadTold", ServerDesk.LoadTold.class, since(3));
        registry.message(626, "node.ListBridges", ServerDesk.ListBridges.class, since(3));
        registry.message(627, "node.BridgesListed", ServerDesk.BridgesListed.class, since(3));
        registry.part(628, ListedBackup.class, since(3));
        registry.part(629, LoadSample.class, since(3));
        registry.message(630, "node.AskStorage", ServerDesk.AskStorage.class, since(3));
        registry.message(631, "node.StorageTold", ServerDesk.StorageTold.class, since(3));
        registry.message(601, "node.ListImages", ServerDesk.ListImages.class, since(2));
        registry.message(602, "node.ImagesListed", ServerDesk.ImagesListed.class, since(2));
        registry.message(603, "node.OpenImage", ServerDesk.OpenImage.class, since(2));
        registry.message(604, "node.AskClock", ServerDesk.AskClock.class, since(2));
        registry.message(605, "node.ClockTold", ServerDesk.ClockTold.class, since(2));
        registry.message(560, "node.ListDisks", ServerDesk.ListDisks.class);
        registry.message(561, "node.DisksListed", ServerDesk.DisksListed.class);
        registry.message(562, "node.RemoveDisk", ServerDesk.RemoveDisk.class);
        registry.message(563, "node.DiskRemoved", ServerDesk.DiskRemoved.class);
        registry.part(564, DiskFile.class);
    }

    /** Registers what may hold a VM or its specification, which once had another form. */
    private static void holdingVm(Registry registry, int id, String manifest, Class<?> type) {
        registry.message(id, manifest, type, ReleasedVm.IN_FORMAT_2);
    }
}
