package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Hotplug;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.spec.DeviceCounts;

/** Registers the Kryo types for adding devices to running VMs, with the class IDs 1300 to 1319. */
final class HotplugTypes {
    private HotplugTypes() {}

    static void register(KryoTypes.Registry registry) {
        registry.persisted(1300, "vm.HotplugRequested/1", VmEvent.HotplugRequested.class, since(5));
        registry.persisted(1301, "vm.HotplugBegan/1", VmEvent.HotplugBegan.class, since(5));
        registry.persisted(1302, "vm.HotplugEnded/1", VmEvent.HotplugEnded.class, since(5));
        registry.nested(1303, Hotplug.class, since(5));
        registry.nested(1304, DeviceCounts.class, since(5));
        registry.nested(1305, VmAction.PlugDevices.class, since(5));
        registry.nested(1306, VmInput.DevicesPlugged.class, since(5));
    }
}
