package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.input.Mappers;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.storage.DiskStorage;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds the command lines and block nodes for QEMU and the storage daemon. Device names and PCI
 * addresses depend only on the spec, so another server can build an identical machine for live
 * migration or lockstep (QEMU COLO).
 *
 * <p>The guest's disk number {@code k} is attached to the top block node, {@code vd<k>}. Its child
 * is the local disk copy, which QEMU normally reaches through the storage daemon's NBD export. The
 * child's name includes the epoch, a number that increases with each new instance of the VM. To
 * enable mirroring or lockstep, Belay reopens the top node with a different child.
 */
public final class QemuCommand {
    public static final int MAX_NICS = 4;
    public static final int MAX_DISKS = 20;
    private static final int FIRST_NIC_SLOT = 0x4;
    private static final int FIRST_DISK_SLOT = 0x8;
    private static final String PANIC_SLOT = "0x3";
    private static final String BRIDGE_ID = "bridge0";
    private static final String BRIDGE_SLOT = "0x18";
    private static final String WATCHDOG_SLOT = "0x19";
    private static final String AGENT_SLOT = "0x1e";
    private static final String VIDEO_SLOT = "0x2";
    private static final String SATA_SLOT = "0x1c";

    /**
     * This PCI slot lies in the range reserved for {@link #MAX_DISKS} disks, but is free because
     * spec validation allows only 16 disks.
     */
    private static final String RNG_SLOT = "0x1a";

    static final String CD_DRIVE_ID_PREFIX = "cdrom";

    private static final String USB_SLOT = "0x1d";
    private static final String SANDBOX_OPTIONS =
            "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny";

    private static final String NO_UDP_OFFLOADS = ",host_uso=off,guest_uso4=off,guest_uso6=off";
    private static final String NO_TUNNEL_OFFLOADS =
            ",guest_tunnel=off,guest_tunnel_csum=off,host_tunnel=off,host_tunnel_csum=off";

    /**
     * Disables the vhost features that depend on the kernel version, because they would prevent
     * migration to a server with an older kernel.
     */
    private static final String PORTABLE_VHOST_OPTIONS = ",queue_reset=off" + NO_TUNNEL_OFFLOADS;

    private static final String UEFI_NODE = "uefi0";
    private static final String DISK_ID_PREFIX = "vblk";
    private static final Pattern DISK_QOM_PATH =
            Pattern.compile("/(?:ua-)?" + DISK_ID_PREFIX + "(\\d{1,3})(/|$)");
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private QemuCommand() {}

    /**
     * Returns the QEMU command line for a VM that runs on its local disk copies. The machine type
     * must be versioned.
     */
    public static List<String> qemuArgs(
            QemuSettings settings,
            String machineType,
            ReplicaId replicaId,
            VmSpec spec,
            ReplicaFiles files,
            List<String> taps,
            int nbdPort) {
        return qemuArgs(
                settings,
                machineType,
                spec,
                files,
                taps,
                index -> localDiskArgs(settings, replicaId.epoch(), spec, index, nbdPort));
    }

    /**
     * Returns a QEMU command line with custom block graphs.
     *
     * @param diskNodeArgs maps a disk's index to the arguments for its block nodes, including the
     *     top node
     */
    public static List<String> qemuArgs(
            QemuSettings settings,
            String machineType,
            VmSpec spec,
            ReplicaFiles files,
            List<String> taps,
            IntFunction<List<String>> diskNodeArgs) {
        var args = commonArgs(settings, machineType, spec, files, List.of("-S"));
        for (var index = 0; index < spec.nics().size(); index++) {
            addNic(spec, index, taps.get(index), args);
        }
        for (var index = 0; index < spec.disks().size(); index++) {
            args.addAll(diskNodeArgs.apply(index));
            args.addAll(diskDeviceArgs(spec, index));
        }
        return args;
    }

    /**
     * Returns all arguments except those for NICs and disks, which depend on how the VM is
     * replicated.
     */
    public static List<String> commonArgs(
            QemuSettings settings,
            String machineType,
            VmSpec spec,
            ReplicaFiles files,
            List<String> startupArgs) {
        var args = new ArrayList<String>();
        args.add(settings.qemuBinary().toString());
        args.addAll(List.of("-name", "guest=" + spec.name()));
        args.addAll(List.of("-machine", machineOption(settings, machineType, spec)));
        settings.uefiFiles()
                .firmwareImage(spec.firmware())
                .ifPresent(firmwareImage ->
                        args.addAll(
                                List.of("-blockdev", uefiFirmwareNode(firmwareImage).toString())));
        if (spec.uefiVariablesDiskIndex().isPresent()) {
            // Only the firmware may write to the flash. Otherwise the guest OS could change the
            // Secure Boot keys.
            args.addAll(List.of("-global", "driver=cfi.pflash01,property=secure,value=on"));
        }
        args.addAll(cpuArgs(settings, spec));
        args.addAll(List.of("-m", Integer.toString(spec.memoryMiB())));
        args.addAll(smpArgs(spec));
        args.addAll(List.of("-nodefaults", "-no-user-config", "-display", "none"));
        if (settings.confinement().enabled()) {
            args.addAll(List.of("-sandbox", SANDBOX_OPTIONS));
        }
        if (!spec.hasVapic()) {
            args.addAll(List.of("-global", "apic-common.vapic=off"));
        }
        args.addAll(startupArgs);
        // Make QEMU pause when the guest panics or shuts down. If QEMU exited, Belay could not tell
        // whether the guest had caused the exit.
        args.addAll(List.of("-action", "panic=pause,shutdown=pause"));
        args.addAll(
                monitorArgs(
                        "-chardev",
                        "-object",
                        "monitor-qmp,id=monitor0,chardev=qmp0",
                        files,
                        Role.QEMU));
        args.addAll(
                List.of(
                        "-chardev",
                        "socket,id=serial0,path="
                                + escapeOption(files.consoleSocket().toString())
                                + ",server=on,wait=off,logappend=on,logfile="
                                + escapeOption(files.serialLog().toString())));
        args.addAll(List.of("-serial", "chardev:serial0"));
        args.addAll(List.of("-device", "pvpanic-pci,id=panic0,addr=" + PANIC_SLOT));
        if (spec.guestAgent()) {
            addGuestAgent(files, args);
        }
        if (spec.hasScreen()) {
            addDisplay(files, args);
        }
        addOptionalHardware(spec, files, args);
        addSataDevices(spec, args);
        if (spec.cloudInit().isPresent()) {
            addCloudInitDisk(files, args);
        }
        addKernelBoot(spec, args);
        return args;
    }

    /**
     * A disk has one queue per boot CPU by default. A migration's target boots with the CPUs that
     * were added, so it would have other disks.
     */
    private static List<String> smpArgs(VmSpec spec) {
        return spec.hardware()
                .maxCpus()
                .map(max ->
                        List.of(
                                "-smp",
                                "%d,maxcpus=%d".formatted(spec.cpus(), max),
                                "-global",
                                "virtio-blk-pci.num-queues=" + max))
                .orElse(List.of("-smp", Integer.toString(spec.cpus())));
    }

    private static void addOptionalHardware(VmSpec spec, ReplicaFiles files, List<String> args) {
        var hardware = spec.hardware();
        if (Slots.hasBridge(spec)) {
            args.addAll(
                    List.of(
                            "-device",
                            "pcie-pci-bridge,id=%s,addr=%s".formatted(BRIDGE_ID, BRIDGE_SLOT)));
        }
        // Also use the UUID as the serial number, which Windows and license managers read.
        hardware.uuid()
                .ifPresent(uuid ->
                        args.addAll(List.of("-uuid", uuid, "-smbios", "type=1,serial=" + uuid)));
        hardware.generationId()
                .ifPresent(id -> args.addAll(List.of("-device", "vmgenid,guid=" + id)));
        if (spec.hasWatchdogDevice()) {
            // QEMU only reports an expiry. The VM's coordinator decides about a restart.
            args.addAll(
                    List.of(
                            "-action",
                            "watchdog=none",
                            "-device",
                            "i6300esb,id=watchdog0,addr=" + WATCHDOG_SLOT));
        }
        if (hardware.hasRng()) {
            args.addAll(List.of("-device", "virtio-rng-pci,id=rng0,addr=" + RNG_SLOT));
        }
        if (spec.tpmDiskIndex().isPresent()) {
            args.addAll(
                    List.of(
                            "-chardev",
                            "socket,id=swtpm0,path=" + escapeOption(files.tpmSocket().toString()),
                            "-tpmdev",
                            "emulator,id=tpm0,chardev=swtpm0",
                            "-device",
                            "tpm-tis,tpmdev=tpm0"));
        }
    }

    /**
     * Returns the environment variable that sets QEMU's time zone. A fixed offset needs no zone
     * files on the server, and is enough because QEMU uses the zone only at startup, to set the
     * guest's clock.
     */
    public static List<String> environment(VmSpec spec, Instant now) {
        return spec.hardware().timeZone().stream()
                .map(zone -> ZoneId.of(zone).getRules().getOffset(now).getTotalSeconds() / 60)
                // POSIX offsets are positive west of Greenwich.
                .map(offsetMinutes ->
                        "TZ=VMT%s%d:%02d"
                                .formatted(
                                        offsetMinutes > 0 ? "-" : "+",
                                        Math.abs(offsetMinutes) / 60,
                                        Math.abs(offsetMinutes) % 60))
                .toList();
    }

    /** Adds a virtio port under the name that the guest agent looks for. */
    private static void addGuestAgent(ReplicaFiles files, List<String> args) {
        args.addAll(List.of("-device", "virtio-serial-pci,id=agentbus0,addr=" + AGENT_SLOT));
        args.addAll(
                List.of(
                        "-chardev",
                        "socket,id=agent0,path="
                                + escapeOption(files.agentSocket().toString())
                                + ",server=on,wait=off"));
        args.addAll(
                List.of(
                        "-device",
                        "virtserialport,bus=agentbus0.0,chardev=agent0,name=org.qemu.guest_agent.0"));
    }

    /** Returns the value of the {@code -cpu} option, or an empty string for QEMU's default. */
    public static String cpuOption(QemuSettings settings, VmSpec spec) {
        var cpu =
                spec.hardware()
                        .cpu()
                        .map(name -> GuestCpu.cpuOption(name, settings.cpu()) + ",enforce=on")
                        .orElse(settings.cpu());
        boolean isWindows = spec.guestOs() == GuestOs.WINDOWS;
        var flags =
                spec.hardware().cpuFlagsOrEmpty().stream()
                        .filter(flag -> isWindows || !CpuFlags.HYPER_V.contains(flag))
                        .toList();
        var extraFlags =
                (isWindows ? GuestCpu.BASIC_HYPER_V_OPTIONS : "") + GuestCpu.optionsToEnable(flags);
        return (cpu.isBlank() && !extraFlags.isEmpty() ? GuestCpu.BASE_MODEL : cpu) + extraFlags;
    }

    private static List<String> cpuArgs(QemuSettings settings, VmSpec spec) {
        var args = new ArrayList<String>();
        var cpu = cpuOption(settings, spec);
        if (!cpu.isBlank()) {
            args.addAll(List.of("-cpu", cpu));
        }
        if (spec.guestOs() == GuestOs.WINDOWS) {
            // Windows keeps the hardware clock in local time.
            args.addAll(List.of("-rtc", "base=localtime,driftfix=slew"));
        }
        return args;
    }

    /**
     * Attaches the cloud-init data as the last disk. A CD drive would not work with cloud images
     * whose kernels lack a driver for it.
     */
    private static void addCloudInitDisk(ReplicaFiles files, List<String> args) {
        args.addAll(
                List.of(
                        "-blockdev",
                        readOnlyNode("seed", files.cloudInitIso().toString()).toString(),
                        "-device",
                        "virtio-blk-pci,id=seed0,drive=seed,addr="
                                + pciAddress(FIRST_DISK_SLOT + MAX_DISKS - 1)));
    }

    private static ObjectNode readOnlyNode(String name, String path) {
        var node =
                JSON.createObjectNode()
                        .put("driver", "raw")
                        .put("node-name", name)
                        .put("read-only", true);
        node.putObject("file").put("driver", "file").put("filename", path);
        return node;
    }

    private static void addSataDevices(VmSpec spec, List<String> args) {
        if (Slots.devices(spec).stream().anyMatch(device -> device.bus() == Slots.Bus.SATA)) {
            args.addAll(List.of("-device", "ich9-ahci,id=ahci0,addr=" + SATA_SLOT));
        }
        for (var index = 0; index < spec.cdroms().size(); index++) {
            addCdDrive(spec, index, args);
        }
    }

    private static void addCdDrive(VmSpec spec, int index, List<String> args) {
        var drive = Slots.cdrom(spec, index);
        var iso = spec.cdroms().get(index).image().map(path -> isoNode(index, path));
        iso.ifPresent(node -> args.addAll(List.of("-blockdev", node.toString())));
        args.addAll(
                List.of(
                        "-device",
                        "ide-cd,id=%s%d,bus=ahci0.%d%s%s"
                                .formatted(
                                        CD_DRIVE_ID_PREFIX,
                                        index,
                                        drive.slotIn(spec),
                                        iso.map(node ->
                                                        ",drive="
                                                                + node.path("node-name")
                                                                        .asString(""))
                                                .orElse(""),
                                        BootIndexes.option(spec, drive))));
    }

    /**
     * Returns the block node for an ISO in the given drive. Each path gets a distinct node name.
     */
    public static ObjectNode isoNode(int index, String path) {
        var pathHash = UUID.nameUUIDFromBytes(path.getBytes(UTF_8)).toString();
        // QEMU limits node names to 31 characters.
        return readOnlyNode("cd" + index + "." + pathHash.substring(0, 23), path);
    }

    /**
     * Adds a VNC display that several clients can share. The USB tablet keeps the guest's pointer
     * aligned with the client's.
     */
    private static void addDisplay(ReplicaFiles files, List<String> args) {
        args.addAll(List.of("-device", "VGA,id=video0,addr=" + VIDEO_SLOT));
        args.addAll(List.of("-device", "qemu-xhci,id=usb0,addr=" + USB_SLOT));
        args.addAll(List.of("-device", "usb-tablet,bus=usb0.0,port=1"));
        args.addAll(
                List.of(
                        "-vnc",
                        "unix:"
                                + escapeOption(files.vncSocket().toString())
                                + ",share=force-shared"));
    }

    /** Returns the value of the {@code -machine} option for a versioned machine type. */
    public static String machineOption(QemuSettings settings, String machineType, VmSpec spec) {
        return machineType
                + ",accel="
                + settings.accel()
                + (spec.firmware() == Firmware.BIOS ? "" : ",pflash0=" + UEFI_NODE)
                + spec.uefiVariablesDiskIndex()
                        .map(index -> ",smm=on,pflash1=" + topNodeName(index))
                        .orElse("");
    }

    /**
     * A VM without Secure Boot keeps its UEFI variables in guest memory, not in writable flash.
     * QEMU does not mark written flash pages as dirty, so it would not replicate them to a second
     * instance.
     */
    private static ObjectNode uefiFirmwareNode(Path firmwareImage) {
        return JSON.createObjectNode()
                .put("driver", "file")
                .put("node-name", UEFI_NODE)
                .put("read-only", true)
                .put("filename", firmwareImage.toString());
    }

    private static void addKernelBoot(VmSpec spec, List<String> args) {
        spec.kernelBoot()
                .ifPresent(boot -> {
                    args.addAll(List.of("-kernel", boot.kernel()));
                    if (!boot.initrd().isBlank()) {
                        args.addAll(List.of("-initrd", boot.initrd()));
                    }
                    args.addAll(List.of("-append", boot.commandLine()));
                });
    }

    public static void addNic(VmSpec spec, int index, String tap, List<String> args) {
        boolean vhost = spec.nics().get(index).vhost();
        args.addAll(
                List.of(
                        "-netdev",
                        "tap,id=hn%s,vhost=%s,ifname=%s,script=,downscript="
                                .formatted(index, vhost ? "on" : "off", tap)));
        addNicDevice(spec, index, args);
    }

    /** Adds a NIC that ends in a Unix socket, on which each frame follows its length. */
    public static void addIsolatedNic(VmSpec spec, int index, Path socket, List<String> args) {
        args.addAll(
                List.of(
                        "-netdev",
                        "stream,id=hn%d,server=on,addr.type=unix,addr.path=%s"
                                .formatted(index, escapeOption(socket.toString()))));
        addNicDevice(spec, index, args);
    }

    public static void addNicDevice(VmSpec spec, int index, List<String> args) {
        boolean vhost = spec.nics().get(index).vhost();
        args.addAll(
                List.of(
                        "-device",
                        nicDriver(spec.nics().get(index).model())
                                + ",id=e"
                                + index
                                + ",netdev=hn"
                                + index
                                + ",mac="
                                + spec.nics().get(index).mac()
                                + ",romfile="
                                + position(FIRST_NIC_SLOT, Slots.nic(spec, index), spec)
                                + (vhost ? PORTABLE_VHOST_OPTIONS : "")));
    }

    private static String nicDriver(NicModel model) {
        return switch (model) {
            case VIRTIO -> "virtio-net-pci";
            case E1000E -> "e1000e";
            case E1000 -> "e1000";
            case RTL8139 -> "rtl8139";
        };
    }

    /** Returns the arguments for the whole block graph of a disk that uses only its local copy. */
    public static List<String> localDiskArgs(
            QemuSettings settings, Epoch epoch, VmSpec spec, int index, int nbdPort) {
        var args = new ArrayList<>(localCopyArgs(settings, epoch, spec, index, nbdPort));
        args.addAll(
                topNodeArgs(
                        index,
                        localCopyNodeName(index, epoch),
                        spec.disks().get(index).readOnly()));
        return args;
    }

    public static List<String> localCopyArgs(
            QemuSettings settings, Epoch epoch, VmSpec spec, int index, int nbdPort) {
        return List.of(
                "-blockdev", localCopyNode(settings, epoch, spec, index, nbdPort).toString());
    }

    public static ObjectNode localCopyNode(
            QemuSettings settings, Epoch epoch, VmSpec spec, int index, int nbdPort) {
        return namedLocalCopyNode(
                localCopyNodeName(index, epoch), settings, epoch, spec, index, nbdPort);
    }

    /**
     * Returns the block node for the local disk copy. For a fast-path disk, QEMU opens the file
     * directly instead of going through the storage daemon. Only the daemon still has a file that
     * was deleted or replaced (safety rule 46).
     */
    public static ObjectNode namedLocalCopyNode(
            String name, QemuSettings settings, Epoch epoch, VmSpec spec, int index, int nbdPort) {
        var disk = spec.disks().get(index);
        if (disk.fastPath() && new DiskCopyFiles(settings).isInPlace(spec.name(), disk)) {
            return DiskNodes.forFastPath(
                    name, disk, index, DiskStorage.of(settings, spec.name(), disk, epoch));
        }
        var node = nbdNode(name, settings.nbdAddress(), nbdPort, exportName(spec, index, epoch));
        return disk.readOnly() ? node.put("read-only", true) : node;
    }

    public static List<String> topNodeArgs(int index, String childNode) {
        return topNodeArgs(index, childNode, false);
    }

    public static ObjectNode topNode(int index, String childNode) {
        return JSON.createObjectNode()
                .put("driver", "raw")
                .put("node-name", topNodeName(index))
                // Blocks that the guest discards are also freed on the server's disk.
                .put("discard", "unmap")
                .put("file", childNode);
    }

    private static List<String> topNodeArgs(int index, String childNode, boolean readOnly) {
        var node = topNode(index, childNode);
        if (readOnly) {
            node.put("read-only", true);
        }
        return List.of("-blockdev", node.toString());
    }

    /**
     * Returns the arguments for a disk's device. QEMU normally pauses the guest on an I/O error,
     * because the VM may be able to continue on another server that can access the disk.
     */
    public static List<String> diskDeviceArgs(VmSpec spec, int index) {
        return diskDeviceArgs(spec, index, passesReadErrorsToGuest(spec, index));
    }

    /** Like {@link #diskDeviceArgs(VmSpec, int)}, but the caller decides about read errors. */
    public static List<String> diskDeviceArgs(VmSpec spec, int index, boolean passesReadErrors) {
        if (spec.disks().get(index).isFirmwareStorage()) {
            // This disk holds UEFI variables or TPM state, so the guest must not see it as a disk.
            return List.of();
        }
        var device = Slots.disk(spec, index);
        boolean isSata = spec.disks().get(index).bus() == DiskBus.SATA;
        return List.of(
                "-device",
                (isSata ? "ide-hd" : "virtio-blk-pci")
                        + ",id="
                        + DISK_ID_PREFIX
                        + index
                        + ",drive="
                        + topNodeName(index)
                        + (isSata
                                ? ",bus=ahci0." + device.slotIn(spec)
                                : position(FIRST_DISK_SLOT, device, spec))
                        + ",werror=stop,rerror="
                        + (passesReadErrors ? "report" : "stop")
                        + BootIndexes.option(spec, device));
    }

    /**
     * Pausing on a read error is useless if no other server can supply the sector: the disk exists
     * only on this server, or the read has also failed on the mirror. In lockstep (level SYSTEM),
     * errors never reach the guest, because both instances must see the same results.
     */
    private static boolean passesReadErrorsToGuest(VmSpec spec, int index) {
        var kind = spec.disks().get(index).kind();
        return spec.level() != ProtectionLevel.SYSTEM
                && (kind == DiskKind.MIRRORED || kind == DiskKind.LOCAL);
    }

    /** Returns the index of the disk to which a QEMU object (QOM) path belongs. */
    static OptionalInt diskIndexOfPath(String qomPath) {
        var device = DISK_QOM_PATH.matcher(qomPath);
        return device.find()
                ? OptionalInt.of(Integer.parseInt(device.group(1)))
                : OptionalInt.empty();
    }

    /**
     * Returns the index of the disk to which a block node belongs. This is the fallback for QEMU
     * before 9.2, which reports I/O errors without a QOM path. While disks are being copied, the
     * reported node is a filter whose name does not identify a disk, so disk 0 is assumed.
     */
    static OptionalInt diskIndexOfNode(String nodeName) {
        return nodeName.startsWith("libvirt-")
                ? OptionalInt.empty()
                : OptionalInt.of(
                        nodeName.matches("vd\\d{1,3}")
                                ? Integer.parseInt(nodeName.substring(2))
                                : 0);
    }

    public static ObjectNode nbdNode(String nodeName, String host, int port, String export) {
        var nbd = JSON.createObjectNode().put("driver", "nbd").put("node-name", nodeName);
        nbd.putObject("server")
                .put("type", "inet")
                .put("host", host)
                .put("port", Integer.toString(port));
        return nbd.put("export", export).put("reconnect-delay", 0).put("discard", "unmap");
    }

    /**
     * Returns the storage daemon's command line. Disks are added later through QMP, which reports
     * errors as ordinary replies.
     */
    public static List<String> storageDaemonArgs(QemuSettings settings, ReplicaFiles files) {
        var args = new ArrayList<String>();
        args.add(settings.storageDaemon().toString());
        args.addAll(
                monitorArgs(
                        "--chardev",
                        "--monitor",
                        "chardev=qmp0,mode=control",
                        files,
                        Role.STORAGE));
        // Disable polling, which would take CPU time from the guests.
        args.addAll(
                List.of("--object", "iothread,id=" + StorageDaemon.IOTHREAD + ",poll-max-ns=0"));
        return args;
    }

    /**
     * Returns the QMP monitor arguments. The chardev flag and its value must not change, because
     * {@link ReplicaCleaner} uses them to recognize Belay's processes, including those of earlier
     * versions.
     */
    private static List<String> monitorArgs(
            String chardevFlag,
            String monitorFlag,
            String monitorOptions,
            ReplicaFiles files,
            Role role) {
        return List.of(
                chardevFlag,
                "socket,id=qmp0,path="
                        + escapeOption(files.qmpSocket(role).toString())
                        + ",server=on,wait=off",
                monitorFlag,
                monitorOptions);
    }

    public static String topNodeName(int index) {
        return "vd" + index;
    }

    /** In node names, "leg" means a disk copy. */
    public static String localCopyNodeName(int index, Epoch epoch) {
        return "leg" + index + "L." + epoch;
    }

    /**
     * Returns the NBD export name. The name includes the epoch, so an old instance of the VM cannot
     * connect to a newer instance's export. Deleting the old export thus locks the old instance
     * out.
     */
    public static String exportName(VmSpec spec, int index, Epoch epoch) {
        return spec.name() + "-" + spec.disks().get(index).name() + "." + epoch;
    }

    private static String position(int firstSlot, Slots.Device device, VmSpec spec) {
        return device.isOnBridgeIn(spec) && Slots.hasBridge(spec)
                ? ",bus=%s,addr=%s"
                        .formatted(
                                BRIDGE_ID,
                                pciAddress(
                                        firstSlot + device.slotIn(spec) - device.bus().slotCount()))
                : ",addr=" + pciAddress(firstSlot + device.slotIn(spec));
    }

    private static String pciAddress(int slot) {
        return "0x" + Integer.toHexString(slot);
    }

    /** Doubles commas, which would otherwise end a QEMU option. */
    public static String escapeOption(String value) {
        return value.replace(",", ",,");
    }

    /**
     * Hides the offloads that only recent host kernels have, so that the guest can migrate to any
     * server. A migration's target keeps them, because its guest may have started with them.
     */
    public static List<String> withPortableOffloads(List<String> command) {
        return command.contains("-incoming")
                ? command
                : command.stream()
                        .map(argument ->
                                !argument.startsWith("virtio-net-pci,")
                                        ? argument
                                        : argument
                                                + NO_UDP_OFFLOADS
                                                + (argument.contains(NO_TUNNEL_OFFLOADS)
                                                        ? ""
                                                        : NO_TUNNEL_OFFLOADS))
                        .toList();
    }
}
