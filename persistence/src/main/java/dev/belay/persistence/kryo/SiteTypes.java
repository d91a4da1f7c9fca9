package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.Replication;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.server.ServerQueryHandler;

/** Registers the Kryo types for second sites, with the class IDs 1230 to 1299. */
final class SiteTypes {
    private SiteTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.persisted(
                1230, "vm.ReplicationChanged/1", VmEvent.ReplicationChanged.class, since(5));
        registry.nested(1231, Replication.class, since(5));
        registry.nested(1232, Replication.Role.class, since(5));
        registry.nested(1233, Replication.Trusted.class, since(5));
        registry.nested(1234, Replication.Takeover.class, since(5));
        registry.nested(1235, Replication.Lag.class, since(5));
        registry.nested(1236, VmInput.Site.class, since(5));
        registry.nested(1237, SiteInput.Replicate.class, since(5));
        registry.nested(1238, SiteInput.CreateStandby.class, since(5));
        registry.nested(1239, SiteInput.Step.class, since(5));
        registry.nested(1240, SiteInput.Trust.class, since(5));
        registry.nested(1241, SiteInput.Separate.class, since(5));
        registry.nested(1242, SiteInput.RecordLag.class, since(5));
        registry.nested(1243, SiteInput.Follow.class, since(5));
        registry.nested(1244, SiteInput.Release.class, since(5));
        registry.nested(1245, SiteInput.Concede.class, since(5));
        registry.nested(1246, SiteInput.ChooseSeed.class, since(5));
        registry.nested(1247, SiteInput.BecomeStandby.class, since(5));
        registry.nested(1248, SiteInput.BeginTakeover.class, since(5));
        registry.nested(1249, SiteInput.CancelTakeover.class, since(5));
        registry.nested(1250, SiteInput.TakeOver.class, since(5));
        registry.persisted(1251, "cluster.state.Sites/1", Sites.class, since(5));
        registry.persisted(
                1252, "cluster.SiteCertificateSet/1", Sites.SiteCertificateSet.class, since(5));
        registry.persisted(1253, "cluster.SiteSet/1", Sites.SiteSet.class, since(5));
        registry.persisted(1254, "cluster.SiteRemoved/1", Sites.SiteRemoved.class, since(5));
        registry.persisted(
                1255, "cluster.SiteBarrierPassed/1", Sites.SiteBarrierPassed.class, since(5));
        registry.nested(1256, Sites.Site.class, since(5));
        registry.nested(1257, Sites.Settings.class, since(5));
        registry.nested(1258, Sites.Mapping.class, since(5));
        registry.nested(1259, Sites.Peer.class, since(5));
        registry.nested(1260, Sites.Invitation.class, since(5));
        registry.nested(1261, Sites.SetCertificate.class, since(5));
        registry.nested(1262, Sites.SetSite.class, since(5));
        registry.nested(1263, Sites.RemoveSite.class, since(5));
        registry.nested(1264, Sites.Barrier.class, since(5));
        registry.nested(1265, StandbyStatus.class, since(5));
        registry.message(
                1266, "node.ServeTransfer", ServerQueryHandler.ServeTransfer.class, since(5));
        registry.message(
                1267, "node.ListStandbys", ServerQueryHandler.ListStandbys.class, since(5));
        registry.message(
                1268, "node.StandbysListed", ServerQueryHandler.StandbysListed.class, since(5));
        registry.message(1269, "node.TestStandby", ServerQueryHandler.TestStandby.class, since(5));
    }
}
