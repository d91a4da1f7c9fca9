package dev.belay.decision.vm.state;

import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * Recognizes a VM whose shared storage cannot reject the queued writes of a killed instance. Such a
 * VM fails over only once its server is known to be off or cleaned up (safety rule 21).
 */
public final class LateWrites {
    private LateWrites() {}

    public static boolean arePossible(Vm vm) {
        return blockDevice(vm.spec()).isPresent() || hazard(vm).isPresent();
    }

    /** Returns why the VM is not protected against the loss of its server, and the remedy. */
    public static Optional<String> hazard(Vm vm) {
        return vm.sharedDisks().hazard().filter(_ -> vm.spec().hasWritableSharedDisk());
    }

    /** Returns a writable shared disk on a device without reservations. */
    public static Optional<DiskSpec> blockDevice(VmSpec spec) {
        return spec.disks().stream()
                .filter(disk ->
                        disk.isWritableShared() && disk.isOn(DiskLocation.BlockDevice.class))
                .findFirst();
    }
}
