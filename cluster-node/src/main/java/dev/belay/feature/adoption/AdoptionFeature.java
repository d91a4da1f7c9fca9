package dev.belay.feature.adoption;

import dev.belay.adoption.AdoptedVms;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/**
 * Wires up {@code vm adopt}, which puts a libvirt VM under Belay's control, and {@code vm release},
 * which hands it back. A periodic task keeps libvirt's VM definitions up to date.
 */
public final class AdoptionFeature {
    private AdoptionFeature() {}

    /**
     * Creates the feature.
     *
     * @param staging the server's working area for VM imports, or empty on a witness
     */
    public static Feature of(NodeContext node, Optional<ImportStagingArea> staging) {
        return new Feature(
                api -> resources(api, staging),
                staging.stream()
                        .map(stagingArea -> definitionSyncTask(node, stagingArea))
                        .toList());
    }

    public static List<Resource> resources(ApiContext api, Optional<ImportStagingArea> staging) {
        return List.of(new AdoptionResource(api, staging));
    }

    private static PeriodicTask definitionSyncTask(NodeContext node, ImportStagingArea staging) {
        var sync = AdoptedVms.syncTask(node.reader(), staging);
        return new PeriodicTask(
                "libvirt",
                "update libvirt's definitions",
                () -> {
                    // Skip the update while this node's view of the cluster is stale. A newly
                    // adopted VM could be missing from that view, and would be treated as released.
                    if (node.reader().isCaughtUp()) {
                        sync.run();
                    }
                });
    }
}
