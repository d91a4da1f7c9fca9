package dev.belay.persistence.kryo;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.ShutdownPolicy;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Default instances of a VM and its nested records. If stored data lacks a record component, the
 * component's value is taken from these instances. Never change the instances, because that would
 * change the meaning of stored data.
 */
final class SerializationDefaults {
    static final VmSpec SPEC = VmSpec.of(new VmName("unnamed"), 0);
    static final DiskSpec DISK = new DiskSpec("", DiskKind.SHARED, Optional.empty(), "", 0);
    static final NicSpec NIC = new NicSpec("", "", Optional.empty());
    static final KernelBoot BOOT = new KernelBoot("", "", "");
    static final Placement PLACEMENT = Placement.ANYWHERE;
    static final ShutdownPolicy SHUTDOWN = ShutdownPolicy.DEFAULT;
    static final DiskHistory DISK_HISTORY = DiskHistory.NONE;
    static final OrphanedDisks ORPHANED_DISKS =
            new OrphanedDisks(List.of(), Set.of(), List.of(), false);
    static final Vm.Problem PROBLEM = new Vm.Problem(Instant.EPOCH, "");
    static final Vm.PairingAttempts PAIRING_ATTEMPTS = Vm.PairingAttempts.NONE;
    static final Vm VM = Vm.create(SPEC, DesiredState.STOPPED, Epoch.NONE);

    private SerializationDefaults() {}
}
