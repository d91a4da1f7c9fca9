package dev.belay.lab;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import tools.jackson.databind.node.ObjectNode;

/**
 * A VM that runs the small test guest, which responds on port 9 once booted and echoes lines on
 * port 7.
 *
 * @param level the protection level: {@code RESTART}, {@code COMPONENT} or {@code SYSTEM}
 * @param bootsGuest if false, QEMU starts without a guest and uses almost no resources
 * @param bootTimeout how long to wait for the guest to respond; zero skips the wait
 * @param fastPath whether QEMU opens the disk directly, bypassing the storage daemon
 */
public record TestVm(
        String name,
        String level,
        int memoryMib,
        Disk disk,
        boolean bootsGuest,
        Duration bootTimeout,
        boolean fastPath) {
    public static final String KERNEL_OPTIONS =
            "console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable cryptomgr.notests";

    private static final int DISK_MIB = 64;
    private static final Duration DEFAULT_BOOT_TIMEOUT = Duration.ofSeconds(60);

    public enum Disk {
        /** A file on storage that all servers share. */
        SHARED,
        /** An empty disk at each start. */
        EPHEMERAL,
        /** A file that Belay replicates between the VM's servers. */
        MIRRORED,
        /** A file that Belay treats as existing only on the server where the VM first runs. */
        LOCAL,
        NONE
    }

    public TestVm {
        LabPlan.requireValidVmName(name);
        level = level.toUpperCase(Locale.ROOT);
    }

    public static TestVm of(String name) {
        return new TestVm(name, "RESTART", 128, Disk.EPHEMERAL, true, DEFAULT_BOOT_TIMEOUT, false);
    }

    public TestVm withLevel(String newLevel) {
        return new TestVm(name, newLevel, memoryMib, disk, bootsGuest, bootTimeout, fastPath);
    }

    public TestVm withMemoryMib(int newMemoryMib) {
        return new TestVm(name, level, newMemoryMib, disk, bootsGuest, bootTimeout, fastPath);
    }

    public TestVm withDisk(Disk newDisk) {
        return new TestVm(name, level, memoryMib, newDisk, bootsGuest, bootTimeout, fastPath);
    }

    public TestVm withoutGuest() {
        return new TestVm(name, level, memoryMib, disk, false, Duration.ZERO, fastPath);
    }

    public TestVm withBootTimeout(Duration timeout) {
        return new TestVm(name, level, memoryMib, disk, bootsGuest, timeout, fastPath);
    }

    public TestVm withFastPath(boolean enabled) {
        return new TestVm(name, level, memoryMib, disk, bootsGuest, bootTimeout, enabled);
    }

    /**
     * Returns the specification of a test guest without disks, for callers that add their own.
     *
     * @param kernelOptions such as {@code belay.shell=10}, or empty
     */
    public static ObjectNode disklessSpec(String name, String address, String kernelOptions) {
        var spec =
                LabStore.JSON
                        .createObjectNode()
                        .put("name", name)
                        .put("memoryMiB", 128)
                        .put("kernel", System.getenv("BELAY_GUEST_KERNEL"))
                        .put("initrd", System.getenv("BELAY_GUEST_INITRD"))
                        .put(
                                "commandLine",
                                "%s belay.ip=%s/24 %s"
                                        .formatted(KERNEL_OPTIONS, address, kernelOptions)
                                        .strip());
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }

    /** Returns the body of the API request that creates this VM. */
    ObjectNode toSpecJson(LabState lab, String address, Path sharedDirectory) {
        var spec = LabStore.JSON.createObjectNode();
        spec.put("name", name);
        spec.put("cpus", 1);
        spec.put("memoryMiB", memoryMib);
        spec.put("level", level);
        if (bootsGuest) {
            addBootOptions(spec, lab, address);
        }
        var disks = spec.putArray("disks");
        switch (disk) {
            case NONE -> {}
            case EPHEMERAL ->
                    disks.addObject()
                            .put("name", "data")
                            .put("kind", "ephemeral")
                            .put("format", "raw")
                            .put("sizeMiB", DISK_MIB);
            case MIRRORED ->
                    disks.addObject()
                            .put("name", "data")
                            .put("kind", "mirrored")
                            .put("sizeMiB", DISK_MIB);
            case SHARED, LOCAL ->
                    disks.addObject()
                            .put("name", "data")
                            .put("kind", disk.name().toLowerCase(Locale.ROOT))
                            .put("path", sharedDiskFile(sharedDirectory).toString())
                            .put("format", "raw");
        }
        if (fastPath) {
            disks.forEach(diskSpec -> ((ObjectNode) diskSpec).put("fastPath", true));
        }
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        spec.put("priority", 100);
        return spec;
    }

    /**
     * Configures the VM to boot the test guest. Without {@code no_timer_check}, an emulated guest
     * on a busy machine can miss timer interrupts and panic with "IO-APIC + timer doesn't work".
     * {@code cryptomgr.notests} skips the cipher self-tests, which saves 10% of the boot time.
     */
    private void addBootOptions(ObjectNode spec, LabState lab, String address) {
        spec.put("kernel", bootFile(lab, "BELAY_GUEST_KERNEL"));
        spec.put("initrd", bootFile(lab, "BELAY_GUEST_INITRD"));
        spec.put(
                "commandLine",
                KERNEL_OPTIONS
                        + " belay.name="
                        + name
                        + " belay.ip="
                        + address
                        + "/24 belay.gw="
                        + LabPlan.gateway(lab.number()));
    }

    void createSharedDiskIfNeeded(Path sharedDirectory) {
        if ((disk != Disk.SHARED && disk != Disk.LOCAL)
                || Files.exists(sharedDiskFile(sharedDirectory))) {
            return;
        }
        try {
            Files.createDirectories(sharedDirectory);
            var mebibyte = new byte[1 << 20];
            try (var out = Files.newOutputStream(sharedDiskFile(sharedDirectory))) {
                for (int i = 0; i < DISK_MIB; i++) {
                    out.write(mebibyte);
                }
            }
        } catch (IOException e) {
            throw new LabException("cannot create the disk for " + name + ": " + e.getMessage(), e);
        }
    }

    private Path sharedDiskFile(Path sharedDirectory) {
        return sharedDirectory.resolve(name + "-data.img");
    }

    private static String bootFile(LabState lab, String envVariable) {
        var configured = System.getenv(envVariable);
        var path =
                configured == null || configured.isBlank()
                        ? lab.environment().get(envVariable)
                        : configured;
        if (path == null || path.isBlank()) {
            throw new LabException(
                    envVariable
                            + " is not set; it must point to a test guest boot file (`./belay lab` sets it)");
        }
        if (!Files.isReadable(Path.of(path))) {
            throw new LabException(envVariable + " does not point to a readable file: " + path);
        }
        return path;
    }
}
