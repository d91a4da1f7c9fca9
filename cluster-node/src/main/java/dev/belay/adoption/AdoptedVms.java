package dev.belay.adoption;

import dev.belay.admin.ClusterReader;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.TrialTpm;
import dev.belay.qemu.libvirt.DomainReconciler;
import dev.belay.qemu.libvirt.TrialStart;
import dev.belay.qemu.replica.LibvirtGuest;
import java.util.HashMap;
import java.util.Map;

/**
 * Looks up the adopted VMs in this node's view of the cluster. An adopted VM is defined and
 * launched by libvirt, while Belay decides where and when it runs.
 */
public final class AdoptedVms {
    private AdoptedVms() {}

    /** Returns a task that synchronizes this server's libvirt domains with the adopted VMs. */
    public static Runnable syncTask(ClusterReader reader, ImportStagingArea staging) {
        return new DomainReconciler(
                        () -> specsByUuid(reader),
                        vm -> LibvirtGuest.mayHaveDomain(staging.settings().runDir(), vm),
                        trialTpmLauncher(staging))
                ::run;
    }

    /** Returns the TPM launcher for a trial start, which tests whether libvirt can start a VM. */
    static TrialStart.TpmLauncher trialTpmLauncher(ImportStagingArea staging) {
        return (spec, socket) -> TrialTpm.startListening(staging.settings(), spec, socket);
    }

    static Map<String, VmSpec> specsByUuid(ClusterReader reader) {
        var specs = new HashMap<String, VmSpec>();
        for (var state : reader.vms()) {
            state.spec().adopted().ifPresent(domain -> specs.put(domain.uuid(), state.spec()));
        }
        return specs;
    }
}
