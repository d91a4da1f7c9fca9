package dev.belay.programs;

import dev.belay.lab.TestVm;
import java.util.List;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Builds the specifications of test VMs on shared storage. */
public final class SharedDiskVm {
    private SharedDiskVm() {}

    /**
     * Returns a VM whose QEMU runs no guest.
     *
     * @param disks paths, or "mirrored"; the prefix "fast " selects the fast path
     */
    public static ObjectNode withoutGuest(String name, List<String> disks) {
        var spec = JsonNodeFactory.instance.objectNode().put("name", name).put("memoryMiB", 32);
        for (int i = 0; i < disks.size(); i++) {
            var path = disks.get(i).replaceFirst("^fast ", "");
            var disk = spec.withArrayProperty("disks").addObject().put("name", "disk" + i);
            if (path.equals("mirrored")) {
                disk.put("kind", "mirrored").put("sizeMiB", 8);
            } else {
                disk.put("kind", "shared")
                        .put("path", path)
                        .put("format", path.endsWith(".qcow2") ? "qcow2" : "raw");
            }
            disk.put("fastPath", !path.equals(disks.get(i)));
        }
        return spec;
    }

    /** Returns a VM with the test guest, which has a shell on port 10. */
    public static ObjectNode spec(String name, String address, List<String> disks) {
        var spec = withoutGuest(name, disks).put("memoryMiB", 128);
        spec.put("kernel", System.getenv("BELAY_GUEST_KERNEL"))
                .put("initrd", System.getenv("BELAY_GUEST_INITRD"))
                .put(
                        "commandLine",
                        "%s mitigations=off belay.name=%s belay.shell=10 belay.ip=%s/24"
                                .formatted(TestVm.KERNEL_OPTIONS, name, address));
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }
}
