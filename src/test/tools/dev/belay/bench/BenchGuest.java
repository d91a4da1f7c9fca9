package dev.belay.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.input.Mappers;
import dev.belay.lab.TestVm;

/** The test guest as a VM of a benchmark. */
final class BenchGuest {
    private BenchGuest() {}

    /** Returns a specification with one NIC and no disk. */
    static ObjectNode spec(String name, String address, String kernelOptions) {
        var spec =
                Mappers.PLAIN
                        .createObjectNode()
                        .put("name", name)
                        .put("memoryMiB", 128)
                        .put("kernel", System.getenv("BELAY_GUEST_KERNEL"))
                        .put("initrd", System.getenv("BELAY_GUEST_INITRD"))
                        .put(
                                "commandLine",
                                "%s%s belay.ip=%s/24"
                                        .formatted(TestVm.KERNEL_OPTIONS, kernelOptions, address));
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }
}
