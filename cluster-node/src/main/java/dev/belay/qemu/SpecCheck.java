package dev.belay.qemu;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.BootLayout;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.disk.DiskCopySpace;
import dev.belay.qemu.disk.ImagePaths;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.Mounts;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageCheck;
import dev.belay.qemu.image.SourceImage;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.network.SpanningTree;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Checks whether a VM can run on this server, based on the VM's specification. */
public final class SpecCheck {
    private static final Pattern MAC = Pattern.compile("([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}");
    private static final Pattern INTERFACE_NAME = Pattern.compile("[A-Za-z0-9_.-]{1,15}");
    private static final Pattern DISK_NAME = Pattern.compile("[A-Za-z0-9-]{1,40}");
    private static final int GUEST_MTU = 1500;

    /**
     * Socket paths contain the VM's epoch (instance number), so their length is checked with a
     * large epoch.
     */
    private static final Epoch WORST_CASE_EPOCH = new Epoch(1_000_000);

    private final QemuSettings settings;
    private final QemuInstallation installation;
    private final ImageCheck imageCheck;
    private final DiskCopySpace diskSpace;
    private final ImagePaths clusterImages;

    SpecCheck(QemuInstallation installation) {
        this.installation = installation;
        this.settings = installation.settings();
        this.imageCheck = new ImageCheck(settings);
        this.diskSpace = new DiskCopySpace(settings);
        this.clusterImages = ImagePaths.of(settings);
    }

    /**
     * Returns the specification's errors that do not depend on the server. Must be called before
     * every start, because the specification's values end up in command lines.
     */
    public static List<String> validate(VmSpec spec) {
        var problems = new ArrayList<String>();
        if (spec.cpus() < 1 || spec.memoryMiB() < 1) {
            problems.add("A VM needs at least one CPU and 1 MiB of memory.");
        }
        if (spec.nics().size() > QemuCommand.MAX_NICS) {
            problems.add("A VM can have at most " + QemuCommand.MAX_NICS + " NICs.");
        }
        // The cloud-init seed image occupies the last disk slot.
        int maxDisks = QemuCommand.MAX_DISKS - (spec.cloudInit().isPresent() ? 1 : 0);
        if (spec.disks().size() > maxDisks) {
            problems.add("A VM can have at most " + maxDisks + " disks.");
        }
        if (spec.kernelBoot().isEmpty() && spec.disks().isEmpty()) {
            problems.add("The VM has neither a kernel nor a disk to boot from.");
        }
        spec.nics().forEach(nic -> validate(nic, problems));
        spec.disks().forEach(disk -> validate(disk, problems));
        if (spec.level() == ProtectionLevel.SYSTEM) {
            PairQemuArguments.validateForLockstep(spec, problems);
        }
        if (spec.cdroms().stream()
                .flatMap(drive -> drive.image().stream())
                .anyMatch(path -> !Path.of(path).isAbsolute())) {
            problems.add("The ISO path for a CD drive must be absolute.");
        }
        if (spec.disks().stream().map(DiskSpec::name).distinct().count() < spec.disks().size()) {
            problems.add("Two disks have the same name.");
        }
        return problems;
    }

    private static void validate(NicSpec nic, List<String> problems) {
        if (!MAC.matcher(nic.mac()).matches()) {
            problems.add(
                    "'" + nic.mac() + "' is not a valid MAC address (example: 52:54:00:12:34:56).");
        }
        if (!INTERFACE_NAME.matcher(nic.bridge()).matches()) {
            problems.add("'" + nic.bridge() + "' is not a valid bridge name.");
        }
    }

    private static void validate(DiskSpec disk, List<String> problems) {
        if (!DISK_NAME.matcher(disk.name()).matches()) {
            problems.add(
                    "Disk name '" + disk.name() + "' may contain only letters, digits and '-'.");
        }
        if (!disk.format().equals("raw") && !disk.format().equals("qcow2")) {
            problems.add(
                    "Disk '"
                            + disk.name()
                            + "' has the unsupported format '"
                            + disk.format()
                            + "'. Use raw or qcow2.");
        }
        if (disk.path().isEmpty()) {
            if (!disk.kind().isCreatedByBelay()) {
                problems.add("Disk '" + disk.name() + "' needs a file path.");
            } else if (disk.sizeMiB() <= 0) {
                problems.add("Disk '" + disk.name() + "' needs an image or a size.");
            }
        } else if (disk.isOnCephOrLun()) {
            if (disk.kind() != DiskKind.SHARED || !disk.format().equals("raw")) {
                problems.add("Disk '" + disk.name() + "' must be a shared disk in raw format.");
            }
        } else if (!Path.of(disk.path().get()).isAbsolute()) {
            problems.add("Disk '" + disk.name() + "' needs an absolute path.");
        }
    }

    /**
     * Fills in missing disk formats so that validation passes. The real formats are detected later,
     * when the files are checked.
     */
    private static VmSpec withPlaceholderFormats(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk -> disk.format().isEmpty() ? disk.withFormat("raw") : disk)
                        .toList());
    }

    /**
     * Returns the problems that currently keep the VM from running on this server. This method
     * blocks.
     */
    List<String> problems(VmSpec spec) {
        var problems = new ArrayList<>(validate(withPlaceholderFormats(spec)));
        if (!problems.isEmpty()) {
            return List.copyOf(problems);
        }
        spec.kernelBoot()
                .ifPresent(boot -> {
                    checkReadable("kernel", boot.kernel(), problems);
                    if (!boot.initrd().isBlank()) {
                        checkReadable("initrd", boot.initrd(), problems);
                    }
                });
        settings.uefiFiles()
                .firmwareImage(spec.firmware())
                .filter(firmwareFile -> !Files.isReadable(firmwareFile))
                .map(
                        "UEFI firmware for VMs was not found at %s on this server. Install the ovmf package."
                                ::formatted)
                .ifPresent(problems::add);
        for (var drive : spec.cdroms()) {
            drive.image()
                    .filter(path ->
                            !checkReadable(
                                    "ISO for drive '" + drive.name() + "' at", path, problems))
                    .ifPresent(_ ->
                            problems.add(
                                    problems.removeLast()
                                            + " To start an existing VM without it, run: belay vm eject %s %s."
                                                    .formatted(spec.name(), drive.name())));
        }
        spec.hardware()
                .cpu()
                .filter(_ -> spec.adopted().isEmpty())
                .flatMap(installation::cpuProblem)
                .ifPresent(problems::add);
        spec.hardware()
                .cpuFlags()
                .flatMap(flags -> installation.guestCpu().identity().unsupportedFlags(flags))
                .map(
                        "This server lacks the CPU flags %s. Update its microcode and kernel, or stop the VM and remove them from cpuFlags."
                                ::formatted)
                .ifPresent(problems::add);
        problems.addAll(DomainCheck.problems(spec));
        if (spec.tpmDiskIndex().isPresent() && !Files.isExecutable(settings.swtpm())) {
            problems.add(
                    "This server has no TPM emulator. Install the swtpm package, or set tpm: no.");
        }
        if (spec.usesVhost()) {
            checkVhost(problems);
        }
        for (var nic : spec.nics()) {
            if (!Taps.isBridge(nic.bridge())) {
                problems.add(
                        "This server has no bridge '"
                                + nic.bridge()
                                + "'. Create it (ip link add "
                                + nic.bridge()
                                + " type bridge) or specify another bridge for the VM.");
            } else {
                VlanPort.findProblem(nic).ifPresent(problems::add);
            }
        }
        for (var disk : spec.disks()) {
            if (disk.isOnCephOrLun()) {
                checkStorage(disk, problems);
                continue;
            }
            disk.path().ifPresent(path -> checkImage(disk, path, problems));
            if (disk.path().filter(path -> isInVmDiskDirectory(spec, path)).isPresent()) {
                problems.add(
                        "The image for disk '%s' (%s) is in the directory reserved for this VM's disks. Move it to another directory and update the path."
                                .formatted(disk.name(), disk.path().get()));
            }
        }
        if (!ReplicaFiles.of(settings.runDir(), spec.name(), WORST_CASE_EPOCH)
                .areSocketPathsShortEnough()) {
            problems.add(
                    "The path of the run directory "
                            + settings.runDir()
                            + " is too long for this VM's sockets. Configure a shorter path.");
        }
        return List.copyOf(problems);
    }

    /**
     * Returns the problems and warnings for a VM that is about to be created or changed. This
     * method blocks.
     *
     * <p>It runs stricter checks than {@link #problems}. Those checks are separate because they
     * must never keep an existing VM from restarting.
     */
    EligibilityReport checkNewOrChanged(VmSpec spec) {
        var problems = new ArrayList<>(problems(spec));
        var warnings = new ArrayList<>(spanningTreeWarnings(spec));
        if (problems.isEmpty()) {
            for (var disk : spec.disks()) {
                if (!disk.isOnCephOrLun()) {
                    checkNewDisk(spec.name(), withDetectedFormat(disk), problems, warnings);
                }
            }
            diskSpace.spaceProblemForRestore(spec).ifPresent(problems::add);
            checkBootDiskMatchesFirmware(spec, problems, warnings);
            spec.nics().stream()
                    .map(NicSpec::bridge)
                    .distinct()
                    .forEach(bridge -> mtuWarning(bridge).ifPresent(warnings::add));
            for (var drive : spec.cdroms()) {
                drive.image()
                        .flatMap(path -> imageCheck.isoProblem(drive.name(), path))
                        .ifPresent(problems::add);
            }
        }
        return new EligibilityReport(problems, warnings, Map.of());
    }

    /** Checks for vhost-net by opening the device, which also loads its kernel module. */
    private static void checkVhost(List<String> problems) {
        try {
            FileChannel.open(Path.of("/dev/vhost-net"), StandardOpenOption.WRITE).close();
        } catch (IOException _) {
            problems.add(
                    "This server cannot open /dev/vhost-net. Run modprobe vhost_net (in Docker, also add --device /dev/vhost-net), or remove vhost from the VM's NICs.");
        }
    }

    private void checkBootDiskMatchesFirmware(
            VmSpec spec, List<String> problems, List<String> warnings) {
        if (spec.kernelBoot().isPresent()
                || spec.adopted().isPresent()
                || BootOrder.firstAttachedDisk(spec)
                        .filter(disk -> !disk.isOnCephOrLun())
                        .flatMap(DiskSpec::path)
                        .isEmpty()) {
            return;
        }
        var disk = withDetectedFormat(BootOrder.firstAttachedDisk(spec).orElseThrow());
        BootLayout layout;
        try (var source = SourceImage.open(disk, disk.path().orElseThrow())) {
            layout = BootLayout.of(settings, source.qemuName(), disk.format());
        } catch (HypervisorException e) {
            problems.add(String.valueOf(e.getMessage()));
            return;
        }
        // A mismatch is not fatal while an ISO is inserted, because the user may be about to
        // install another operating system.
        boolean isMismatchFatal =
                layout == BootLayout.UEFI_ONLY
                        && spec.cdroms().stream().allMatch(drive -> drive.image().isEmpty());
        layout.mismatchReason(spec.firmware())
                .map(reason -> "Disk '%s' %s".formatted(disk.name(), reason))
                .ifPresent((isMismatchFatal ? problems : warnings)::add);
    }

    private static Optional<String> mtuWarning(String bridge) {
        try {
            int mtu =
                    Integer.parseInt(
                            Files.readString(Path.of("/sys/class/net", bridge, "mtu")).strip());
            return Optional.of(
                            "Bridge '%s' has an MTU of %d, but guests assume %d. Set the MTU in the guest or via DHCP, or large packets will be dropped."
                                    .formatted(bridge, mtu, GUEST_MTU))
                    .filter(_ -> mtu < GUEST_MTU);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private void checkNewDisk(
            VmName vm, DiskSpec disk, List<String> problems, List<String> warnings) {
        var imageProblem = disk.path().flatMap(path -> imageCheck.problemForNewDisk(disk, path));
        imageProblem.ifPresent(problems::add);
        // An imported disk is already stored on this server, so it needs no additional space.
        if (imageProblem.isPresent()
                || disk.kind() != DiskKind.MIRRORED
                || ImportedDisks.of(settings).contains(vm, disk)) {
            return;
        }
        try {
            switch (diskSpace.checkCapacity(vm, disk)) {
                case DiskCopySpace.Sufficient _ -> {}
                case DiskCopySpace.Overcommitted(var reason) -> warnings.add(reason);
                case DiskCopySpace.Insufficient(var reason) -> problems.add(reason);
            }
        } catch (IOException | HypervisorException e) {
            problems.add(
                    "Disk '%s' cannot be stored on this server: %s"
                            .formatted(disk.name(), e.getMessage()));
        }
    }

    private DiskSpec withDetectedFormat(DiskSpec disk) {
        return disk.path()
                .map(path -> detectFormat(disk, path))
                .map(detection -> detection instanceof ImageCheck.Format(var format) ? format : "")
                .map(disk::withFormat)
                .orElse(disk);
    }

    private static List<String> spanningTreeWarnings(VmSpec spec) {
        return spec.nics().stream()
                .map(NicSpec::bridge)
                .distinct()
                .filter(bridge -> SpanningTree.timeUntilForwarding(bridge).isPositive())
                .map(bridge ->
                        "Bridge '%1$s' has STP enabled, so the VM is unreachable for %2$d s after every start, migration or failover to this server. If the network has no loops, disable STP: ip link set %1$s type bridge stp_state 0"
                                .formatted(
                                        bridge,
                                        SpanningTree.timeUntilForwarding(bridge).toSeconds()))
                .toList();
    }

    /**
     * Throws if the VM cannot run on this server. Call this before the server becomes the VM's
     * secondary or migration target. This method blocks.
     */
    void requireRunnable(VmSpec spec) {
        var problems = problems(spec);
        if (!problems.isEmpty()) {
            throw new HypervisorException(String.join(" ", problems), true).withGuestNeverRan();
        }
    }

    private boolean isInVmDiskDirectory(VmSpec spec, String path) {
        return new DiskCopyPaths(settings).isInVmDirectory(spec.name(), Path.of(path));
    }

    private boolean checkReadable(String description, String path, List<String> problems) {
        var problem =
                clusterImages
                        .missingImageProblem(path)
                        .or(() -> FileAccessProblem.of("The " + description, Path.of(path)));
        problem.ifPresent(problems::add);
        return problem.isEmpty();
    }

    private boolean checkStorage(DiskSpec disk, List<String> problems) {
        var storage = DiskStorage.of(settings, disk);
        try {
            storage.check(disk);
            return true;
        } catch (HypervisorException e) {
            problems.add(
                    "Disk '%s' (%s) cannot be used. %s"
                            .formatted(disk.name(), storage, e.getMessage()));
            return false;
        }
    }

    private void checkImage(DiskSpec disk, String path, List<String> problems) {
        var description = "file for disk '" + disk.name() + "' at";
        if (!checkReadable(description, path, problems)) {
            Mounts.read().describeMissingMount(Path.of(path)).ifPresent(problems::add);
            return;
        }
        if (!disk.kind().isCreatedByBelay() && !checkStorage(disk, problems)) {
            return;
        }
        if (disk.writesToPath() && !Files.isWritable(Path.of(path))) {
            problems.add(
                    "The "
                            + description
                            + " "
                            + path
                            + " is not writable by this node. If the guest only reads it, add readOnly: true (list ISOs under cdroms). Otherwise, mount its file system read-write.");
            return;
        }
        switch (detectFormat(disk, path)) {
            case ImageCheck.Format(var format) ->
                    problems.addAll(imageCheck.problems(disk.withFormat(format), path));
            case ImageCheck.Unusable(var reason) -> problems.add(reason);
        }
    }

    private ImageCheck.FormatResult detectFormat(DiskSpec disk, String path) {
        return disk.format().isEmpty()
                ? imageCheck.detectFormat(disk, path)
                : new ImageCheck.Format(disk.format());
    }

    /**
     * Detects the format of each disk that has no explicit format, and returns the results by disk
     * name. This method blocks.
     */
    Map<String, String> detectFormats(VmSpec spec) {
        var formats = new HashMap<String, String>();
        for (var disk : spec.disks()) {
            if (disk.format().isEmpty()
                    && disk.path().isPresent()
                    && imageCheck.detectFormat(disk, disk.path().get())
                            instanceof ImageCheck.Format(var format)) {
                formats.put(disk.name(), format);
            }
        }
        return formats;
    }
}
