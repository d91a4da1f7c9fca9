package dev.belay.feature.adoption;

import dev.belay.admin.ClusterReader;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.foreign.disk.Staging;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.model.VmSpec;
import dev.belay.os.PeriodicTask;
import dev.belay.qemu.libvirt.DomainSync;
import dev.belay.qemu.replica.LibvirtGuest;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Wires up {@code vm adopt} and {@code vm release}, and keeps libvirt's definitions up to date. */
public final class AdoptionFeature {
    private AdoptionFeature() {}

    /** On a witness, {@code staging} is empty. */
    public static Feature of(NodeContext node, Optional<Staging> staging) {
        return new Feature(
                api -> resources(api, staging),
                staging.stream().map(files -> sync(node, files.settings().runDir())).toList());
    }

    public static List<Resource> resources(ApiContext api, Optional<Staging> staging) {
        return List.of(new AdoptionResource(api, staging));
    }

    private static PeriodicTask sync(NodeContext node, Path runDir) {
        var sync =
                new DomainSync(() -> adopted(node.reader()), vm -> LibvirtGuest.exists(runDir, vm));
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

    /** Returns the adopted VMs by UUID. */
    static Map<String, VmSpec> adopted(ClusterReader reader) {
        var found = new HashMap<String, VmSpec>();
        for (var vm : reader.vms()) {
            vm.vm().spec().adopted().ifPresent(domain -> found.put(domain.uuid(), vm.vm().spec()));
        }
        return found;
    }
}
