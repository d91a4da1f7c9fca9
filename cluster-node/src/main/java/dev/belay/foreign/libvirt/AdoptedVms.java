package dev.belay.foreign.libvirt;

import dev.belay.admin.ClusterReader;
import dev.belay.foreign.disk.Staging;
import dev.belay.model.VmSpec;
import dev.belay.qemu.TrialTpm;
import dev.belay.qemu.libvirt.DomainSync;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.replica.LibvirtGuest;
import java.util.HashMap;
import java.util.Map;

/** The cluster's adopted VMs, as this node knows them. */
public final class AdoptedVms {
    private AdoptedVms() {}

    /** Returns a task that brings this server's libvirt up to date with them. */
    public static Runnable sync(ClusterReader reader, Staging staging) {
        return new DomainSync(
                        () -> byUuid(reader),
                        vm -> LibvirtGuest.exists(staging.settings().runDir(), vm),
                        trialTpm(staging))
                ::run;
    }

    static TrialStart.Tpm trialTpm(Staging staging) {
        return (spec, socket) -> TrialTpm.listen(staging.settings(), spec, socket);
    }

    static Map<String, VmSpec> byUuid(ClusterReader reader) {
        var found = new HashMap<String, VmSpec>();
        for (var vm : reader.vms()) {
            vm.vm().spec().adopted().ifPresent(domain -> found.put(domain.uuid(), vm.vm().spec()));
        }
        return found;
    }
}
