package dev.belay.lab;

import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay lab vm}, which creates a test VM. */
@Command(
        name = "vm",
        description = {
            "Create a test VM and wait until it responds.",
            "The guest echoes lines on TCP port 7.",
            "At level system, also waits until lockstep is established."
        })
final class LabVmCommand implements Callable<Integer> {
    @Mixin private CommonOptions options = new CommonOptions();

    @Parameters(paramLabel = "VM", description = "VM name.")
    private String vmName = "";

    @Option(
            names = "--level",
            defaultValue = "restart",
            converter = LabConverters.LevelConverter.class,
            description =
                    "Protection level: restart, component or system (default: ${DEFAULT-VALUE}).")
    private String level = "";

    @Option(
            names = "--memory",
            paramLabel = "MIB",
            defaultValue = "128",
            converter = LabConverters.PositiveIntConverter.class,
            description = "Memory in MiB (default: ${DEFAULT-VALUE}).")
    private int memoryMib;

    @Option(
            names = "--disk",
            paramLabel = "KIND",
            converter = LabConverters.DiskConverter.class,
            description =
                    "ephemeral, shared (a 64 MiB file on shared storage), mirrored (replicated between servers), local (tied to one server) or none (default: ephemeral, or mirrored at levels component and system).")
    private TestVm.@Nullable Disk disk;

    @Option(
            names = "--fast-path",
            description = "Let QEMU open the disk file directly. Not available at level system.")
    private boolean fastPath;

    @Option(names = "--no-wait", description = "Do not wait for the guest to respond.")
    private boolean noWait;

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            defaultValue = "60",
            converter = LabConverters.PositiveIntConverter.class,
            description =
                    "How long to wait for the guest, and then for lockstep (default: ${DEFAULT-VALUE}).")
    private int timeoutSeconds;

    private boolean isLockstep() {
        return level.equalsIgnoreCase("system");
    }

    private boolean mustMirrorDisks() {
        return !level.equalsIgnoreCase("restart");
    }

    private TestVm.Disk defaultDisk() {
        return mustMirrorDisks() ? TestVm.Disk.MIRRORED : TestVm.Disk.EPHEMERAL;
    }

    private TestVm.Disk requireSupportedDisk(TestVm.Disk kind) {
        if (mustMirrorDisks() && kind != TestVm.Disk.MIRRORED && kind != TestVm.Disk.NONE) {
            throw new LabUsageException(
                    "At level %s, --disk must be mirrored or none; omit it to use a mirrored disk"
                            .formatted(level.toLowerCase(Locale.ROOT)));
        }
        return kind;
    }

    @Override
    public Integer call() {
        if (fastPath && isLockstep()) {
            throw new LabUsageException("--fast-path cannot be used at level system");
        }
        var testVm =
                TestVm.of(vmName)
                        .withLevel(level)
                        .withMemoryMib(memoryMib)
                        .withFastPath(fastPath)
                        .withDisk(requireSupportedDisk(disk == null ? defaultDisk() : disk))
                        .withBootTimeout(
                                noWait ? Duration.ZERO : Duration.ofSeconds(timeoutSeconds));
        var lab = options.openLab();
        var guest = lab.createVm(testVm);
        if (isLockstep() && !noWait) {
            lab.awaitLockstep(guest.name(), Duration.ofSeconds(timeoutSeconds));
        }
        return options.print(
                options.newJsonObject().put("name", guest.name()).put("address", guest.address()),
                guest.name() + (noWait ? " will respond at " : " responds at ") + guest.address());
    }
}
