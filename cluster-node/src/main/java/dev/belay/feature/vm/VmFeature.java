package dev.belay.feature.vm;

import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import java.util.List;

/** Wires up the routes for VMs, guests and disks. */
public final class VmFeature {
    private VmFeature() {}

    public static List<Resource> resources(ApiContext api) {
        return List.of(
                new CapacityResource(api),
                routes -> VmResource.register(api, routes),
                new GuestResource(api),
                new VerifyResource(api),
                new LockstepForecastResource(api),
                new DiskResource(api),
                new SharedDiskResource(api));
    }
}
