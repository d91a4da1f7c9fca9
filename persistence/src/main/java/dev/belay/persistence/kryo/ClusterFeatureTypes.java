package dev.belay.persistence.kryo;

import dev.belay.model.spec.HealthCheck;
import dev.belay.decision.link.ClusterLinks;
import static dev.belay.persistence.kryo.KryoTypes.since;

/** Registers the Kryo types of cluster-wide features, with the class IDs 940 to 979. */
final class ClusterFeatureTypes {
 private ClusterFeatureTypes() {}

 static void register(KryoTypes.Registry registry) {
  registerLinks(registry); registry.nested(950, HealthCheck.class, since(4)); registry.nested(951, HealthCheck.Type.class, since(4));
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
}}
