package dev.belay.feature.adoption;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.foreign.disk.ImportStagingArea;
import dev.belay.foreign.libvirt.AdoptedVms;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.util.List;
import java.util.Optional;

/** Wires up {@code vm adopt} and {@code vm release}, and keeps libvirt's definitions up to date. */
public final class AdoptionFeature {
    private AdoptionFeature() {}

    /** On a witness, {@code staging} is empty. */
    public static Feature of(NodeContext node, Optional<ImportStagingArea> staging) {
        return new Feature(
                api -> resources(api, staging),
                staging.stream().map(stagingArea -> syncTask(node, stagingArea)).toList());
    }

    public static List<Resource> resources(ApiContext api, Optional<ImportStagingArea> staging) {
        return List.of(new AdoptionResource(api, staging));
    }

    private static PeriodicTask syncTask(NodeContext node, ImportStagingArea staging) {
        var sync = AdoptedVms.syncTask(node.reader(), staging);
        return new PeriodicTask(
                "libvirt",
                "update libvirt's definitions",
                () -> {
                    // A node that lags would take an adopted VM for a released one.
                    if (node.isCaughtUp().getAsBoolean() && node.reader().isCurrent()) {
                        sync.run();
                    }
                });
    }
}
