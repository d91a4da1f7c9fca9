package dev.belay.qemu;

import dev.belay.model.BootOrder;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.NicSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.BootLayout;
import dev.belay.qemu.disk.ImagePaths;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.disk.LegPaths;
import dev.belay.qemu.disk.LegRoom;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.ImageCheck;
import dev.belay.qemu.libvirt.DomainCheck;
import dev.belay.qemu.network.SpanningTree;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.pair.PairCommand;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.Fitness;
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

/** What stops a spec from running on this server. */
public final class SpecCheck {
    private static final Pattern MAC = Pattern.compile("([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}");
    private static final Pattern INTERFACE = Pattern.compile("[A-Za-z0-9_.-]{1,15}");
    private static final Pattern DISK_NAME = Pattern.compile("[A-Za-z0-9-]{1,40}");
    private static final int GUEST_MTU = 1500;
    private static final Epoch LARGE_EPOCH = new Epoch(1_000_000);

    private final QemuSettings settings;
    private final Installation installation;
    private final ImageCheck images;
    private final LegRoom room;
    private final ImagePaths ofCluster;

    SpecCheck(Installation installation) {
        this.installation = installation;
        this.settings = installation.settings();
        this.images = new ImageCheck(settings);
        this.room = new LegRoom(settings);
        this.ofCluster = ImagePaths.of(settings);
    }

    /**
     * What can run nowhere. Looks at the spec only, and always before a start: its words end up in
     * command lines.
     */
    public static List<String> illegal(VmSpec spec) {
        var problems = new ArrayList<String>();
        if (spec.cpus() < 1 || spec.memoryMiB() < 1) {
            problems.add("A VM needs at least one CPU and 1 MiB of memory.");
        }
        if (spec.nics().size() > QemuCommand.MOST_NICS) {
            problems.add("A VM can have at most " + QemuCommand.MOST_NICS + " NICs.");
        }
        // What cloud-init reads takes the place of the last one.
        int most = QemuCommand.MOST_DISKS - (spec.cloudInit().isPresent() ? 1 : 0);
        if (spec.disks().size() > most) {
            problems.add("A VM can have at most " + most + " disks.");
        }
        if (spec.boot().isEmpty() && spec.disks().isEmpty()) {
            problems.add("The VM has neither a kernel nor a disk to boot from.");
        }
        spec.nics().forEach(nic -> illegal(nic, problems));
        spec.disks().forEach(disk -> illegal(disk, problems));
        if (spec.level() == Level.SYSTEM) {
            PairCommand.illegal(spec, problems);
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

    private static void illegal(NicSpec nic, List<String> problems) {
        if (!MAC.matcher(nic.mac()).matches()) {
            problems.add(
                    "'" + nic.mac() + "' is not a valid MAC address (example: 52:54:00:12:34:56).");
        }
        if (!INTERFACE.matcher(nic.bridge()).matches()) {
            problems.add("'" + nic.bridge() + "' is not a valid bridge name.");
        }
    }

    private static void illegal(DiskSpec disk, List<String> problems) {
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
            if (!disk.kind().isMade()) {
                problems.add("Disk '" + disk.name() + "' needs a file path.");
            } else if (disk.sizeMiB() <= 0) {
                problems.add("Disk '" + disk.name() + "' needs an image or a size.");
            }
        } else if (!Path.of(disk.path().get()).isAbsolute()) {
            problems.add("Disk '" + disk.name() + "' needs an absolute path.");
        }
    }

    /** Those that are not told yet are looked for with the files. */
    private static VmSpec withFormats(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk -> disk.format().isEmpty() ? disk.withFormat("raw") : disk)
                        .toList());
    }

    /** What is wrong here and now. Blocks. */
    List<String> problems(VmSpec spec) {
        var problems = new ArrayList<>(illegal(withFormats(spec)));
        if (!problems.isEmpty()) {
            return List.copyOf(problems);
        }
        spec.boot()
                .ifPresent(boot -> {
                    readable("kernel", boot.kernel(), problems);
                    if (!boot.initrd().isBlank()) {
                        readable("initrd", boot.initrd(), problems);
                    }
                });
        settings.uefi()
                .code(spec.firmware())
                .filter(code -> !Files.isReadable(code))
                .map(
                        "UEFI firmware for VMs was not found at %s on this server. Install the ovmf package."
                                ::formatted)
                .ifPresent(problems::add);
        for (var drive : spec.cdroms()) {
            drive.image()
                    .filter(path ->
                            !readable("ISO for drive '" + drive.name() + "' at", path, problems))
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
                .flatMap(flags -> installation.cpu().identity().lackingFlags(flags))
                .map(
                        "This server lacks the CPU flags %s. Update its microcode and kernel, or stop the VM and remove them from cpuFlags."
                                ::formatted)
                .ifPresent(problems::add);
        problems.addAll(DomainCheck.problems(spec));
        if (spec.tpmDisk().isPresent() && !Files.isExecutable(settings.swtpm())) {
            problems.add(
                    "This server has no TPM emulator. Install the swtpm package, or set tpm: no.");
        }
        if (spec.usesVhost()) {
            requireVhost(problems);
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
                VlanPort.problem(nic).ifPresent(problems::add);
            }
        }
        for (var disk : spec.disks()) {
            disk.path().ifPresent(path -> image(disk, path, problems));
            if (disk.path().filter(path -> isKept(spec, path)).isPresent()) {
                problems.add(
                        "The image for disk '%s' (%s) is in the directory reserved for this VM's disks. Move it to another directory and update the path."
                                .formatted(disk.name(), disk.path().get()));
            }
        }
        if (!ReplicaFiles.of(settings.runDir(), spec.name(), LARGE_EPOCH).socketPathsFit()) {
            problems.add(
                    "The path of the run directory "
                            + settings.runDir()
                            + " is too long for this VM's sockets. Configure a shorter path.");
        }
        return List.copyOf(problems);
    }

    /**
     * What a VM that is about to be made or changed lacks here, and what will harm it. It has to
     * meet more than one that has run for years, which nothing new may keep from starting again.
     * Blocks.
     */
    Fitness fitnessOfNew(VmSpec spec) {
        var problems = new ArrayList<>(problems(spec));
        var warnings = new ArrayList<>(deafBridges(spec));
        if (problems.isEmpty()) {
            for (var disk : spec.disks()) {
                look(spec.name(), withFormat(disk), problems, warnings);
            }
            room.tooFullToRestore(spec).ifPresent(problems::add);
            checkFirmware(spec, problems, warnings);
            spec.nics().stream()
                    .map(NicSpec::bridge)
                    .distinct()
                    .forEach(bridge -> smallMtu(bridge).ifPresent(warnings::add));
            for (var drive : spec.cdroms()) {
                drive.image()
                        .flatMap(path -> images.unfitMedium(drive.name(), path))
                        .ifPresent(problems::add);
            }
        }
        return new Fitness(problems, warnings, Map.of());
    }

    /** Opening the device also loads its module. */
    private static void requireVhost(List<String> problems) {
        try {
            FileChannel.open(Path.of("/dev/vhost-net"), StandardOpenOption.WRITE).close();
        } catch (IOException _) {
            problems.add(
                    "This server cannot open /dev/vhost-net. Run modprobe vhost_net (in Docker, also add --device /dev/vhost-net), or remove vhost from the VM's NICs.");
        }
    }

    private void checkFirmware(VmSpec spec, List<String> problems, List<String> warnings) {
        if (spec.boot().isPresent()
                || spec.adopted().isPresent()
                || BootOrder.disk(spec).flatMap(DiskSpec::path).isEmpty()) {
            return;
        }
        var disk = withFormat(BootOrder.disk(spec).orElseThrow());
        var layout = BootLayout.of(settings, disk.path().orElseThrow(), disk.format());
        // With an ISO, somebody may be about to install another system.
        boolean isCertain =
                layout == BootLayout.UEFI_ONLY
                        && spec.cdroms().stream().allMatch(drive -> drive.image().isEmpty());
        layout.mismatch(spec.firmware())
                .map(why -> "Disk '%s' %s".formatted(disk.name(), why))
                .ifPresent((isCertain ? problems : warnings)::add);
    }

    private static Optional<String> smallMtu(String bridge) {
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

    private void look(VmName vm, DiskSpec disk, List<String> problems, List<String> warnings) {
        var unready = disk.path().flatMap(path -> images.unready(disk, path));
        unready.ifPresent(problems::add);
        // An imported disk is already stored here.
        if (unready.isPresent()
                || disk.kind() != DiskKind.MIRRORED
                || ImportedDisks.of(settings).has(vm, disk)) {
            return;
        }
        try {
            switch (room.of(vm, disk)) {
                case LegRoom.Enough _ -> {}
                case LegRoom.Little(var why) -> warnings.add(why);
                case LegRoom.None(var why) -> problems.add(why);
            }
        } catch (IOException | HypervisorException e) {
            problems.add(
                    "Disk '%s' cannot be stored on this server: %s"
                            .formatted(disk.name(), e.getMessage()));
        }
    }

    private DiskSpec withFormat(DiskSpec disk) {
        return disk.path()
                .map(path -> format(disk, path))
                .map(look -> look instanceof ImageCheck.Format(var format) ? format : "")
                .map(disk::withFormat)
                .orElse(disk);
    }

    private static List<String> deafBridges(VmSpec spec) {
        return spec.nics().stream()
                .map(NicSpec::bridge)
                .distinct()
                .filter(bridge -> SpanningTree.deafness(bridge).isPositive())
                .map(bridge ->
                        "Bridge '%1$s' has STP enabled, so the VM is unreachable for %2$d s after every start, migration or failover to this server. If the network has no loops, disable STP: ip link set %1$s type bridge stp_state 0"
                                .formatted(bridge, SpanningTree.deafness(bridge).toSeconds()))
                .toList();
    }

    /** Before a guest that runs elsewhere comes to rely on this server. Blocks. */
    void refuseUnfit(VmSpec spec) {
        var problems = problems(spec);
        if (!problems.isEmpty()) {
            throw new HypervisorException(String.join(" ", problems), true).neverRan();
        }
    }

    private boolean isKept(VmSpec spec, String path) {
        return new LegPaths(settings).isKept(spec.name(), Path.of(path));
    }

    private boolean readable(String what, String path, List<String> problems) {
        var trouble =
                ofCluster.missing(path).or(() -> FileTrouble.of("The " + what, Path.of(path)));
        trouble.ifPresent(problems::add);
        return trouble.isEmpty();
    }

    private void image(DiskSpec disk, String path, List<String> problems) {
        var what = "file for disk '" + disk.name() + "' at";
        if (!readable(what, path, problems)) {
            return;
        }
        if (disk.writesToPath() && !Files.isWritable(Path.of(path))) {
            problems.add(
                    "The "
                            + what
                            + " "
                            + path
                            + " is not writable by this node. If the guest only reads it, add readOnly: true (list ISOs under cdroms). Otherwise, mount its file system read-write.");
            return;
        }
        switch (format(disk, path)) {
            case ImageCheck.Format(var format) ->
                    problems.addAll(images.problems(disk.withFormat(format), path));
            case ImageCheck.Unfit(var why) -> problems.add(why);
        }
    }

    private ImageCheck.Look format(DiskSpec disk, String path) {
        return disk.format().isEmpty()
                ? images.format(disk, path)
                : new ImageCheck.Format(disk.format());
    }

    /** Those that nobody gave, by the names of their disks. Blocks. */
    Map<String, String> formats(VmSpec spec) {
        var found = new HashMap<String, String>();
        for (var disk : spec.disks()) {
            if (disk.format().isEmpty()
                    && disk.path().isPresent()
                    && images.format(disk, disk.path().get())
                            instanceof ImageCheck.Format(var format)) {
                found.put(disk.name(), format);
            }
        }
        return found;
    }
}
