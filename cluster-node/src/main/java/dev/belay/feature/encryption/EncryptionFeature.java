package dev.belay.feature.encryption;

import dev.belay.cluster.Singletons;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import dev.belay.tunnel.Tunnel;
import java.util.List;

/** Wires up the encryption of cluster traffic. */
public final class EncryptionFeature {
    private EncryptionFeature() {}

    public static Feature of(NodeContext node, Tunnel tunnel) {
        // Add no notice to the cluster status until this node has caught up with the cluster log,
        // because an outdated state could show the traffic as unencrypted.
        node.statusSources()
                .addConcernSource(() ->
                        node.reader().isCaughtUp()
                                ? EncryptionNotice.of(node.reader().state(Singletons.ENCRYPTION))
                                : List.of());
        return new Feature(
                EncryptionFeature::resources,
                new PeriodicTask(
                        "encryption",
                        "apply the encryption settings",
                        new EncryptionSync(node, tunnel)::reconcile));
    }

    public static List<Resource> resources(ApiContext api) {
        return List.of(new EncryptionResource(api));
    }
}
