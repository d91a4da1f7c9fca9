package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.input.Mappers;
import dev.belay.model.CardModel;
import dev.belay.model.CpuFlags;
import dev.belay.model.DiskBus;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Level;
import dev.belay.model.RunRight;
import dev.belay.model.Slots;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.regex.Pattern;

/**
 * Command lines and block nodes. Names and PCI addresses are fixed by the spec alone, so that a
 * second replica on another server can be made the same (lockstep, live migration).
 *
 * <p>A disk's graph is {@code vd<k> (raw) → leg<k>L.e<epoch> (nbd) → storage daemon}. {@code vd<k>}
 * never changes its name: every later level is reached by reopening it over another graph.
 */
public final class QemuCommand {
    public static final int MOST_NICS = 4;
    public static final int MOST_DISKS = 20;
    private static final int FIRST_NIC_SLOT = 0x4;
    private static final int FIRST_DISK_SLOT = 0x8;
    private static final String PANIC_SLOT = "0x3";
    private static final String AGENT_SLOT = "0x1e";
    private static final String VIDEO_SLOT = "0x2";
    private static final String SATA_SLOT = "0x1c";

    /** A VM has at most 16 disks, so none reaches this slot. */
    private static final String RNG_SLOT = "0x1a";

    /** Their devices are called so, with a number. */
    static final String CD_DRIVE = "cdrom";

    private static final String USB_SLOT = "0x1d";
    private static final String SANDBOX =
            "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny";

    /**
     * With vhost these features depend on the kernel, and would block migration to an older one.
     */
    private static final String PORTABLE_VHOST =
            ",queue_reset=off,guest_tunnel=off,guest_tunnel_csum=off,host_tunnel=off,host_tunnel_csum=off";

    private static final String UEFI = "uefi0";
    private static final String DEVICE = "vblk";
    private static final Pattern DEVICE_PATH =
            Pattern.compile("/(?:ua-)?" + DEVICE + "(\\d{1,3})(/|$)");
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private QemuCommand() {}

    /**
     * @param machine a versioned machine type
     */
    public static List<String> system(
            QemuSettings settings,
            String machine,
            RunRight right,
            VmSpec spec,
            ReplicaFiles files,
            List<String> taps,
            int nbdPort) {
        return system(
                settings,
                machine,
                spec,
                files,
                taps,
                k -> onLeg(settings, right.epoch(), spec, k, nbdPort));
    }

    /**
     * @param disk the nodes that one stands on, up to its topmost, by its number
     */
    public static List<String> system(
            QemuSettings settings,
            String machine,
            VmSpec spec,
            ReplicaFiles files,
            List<String> taps,
            IntFunction<List<String>> disk) {
        var line = head(settings, machine, spec, files, List.of("-S"));
        for (var k = 0; k < spec.nics().size(); k++) {
            nic(spec, k, taps.get(k), line);
        }
        for (var k = 0; k < spec.disks().size(); k++) {
            line.addAll(disk.apply(k));
            line.addAll(device(spec, k));
        }
        return line;
    }

    /** Up to the first card: what does not depend on the replica's part. */
    public static List<String> head(
            QemuSettings settings,
            String machine,
            VmSpec spec,
            ReplicaFiles files,
            List<String> beginning) {
        var line = new ArrayList<String>();
        line.add(settings.system().toString());
        line.addAll(List.of("-name", "guest=" + spec.name()));
        line.addAll(List.of("-machine", machine(settings, machine, spec)));
        settings.uefi()
                .code(spec.firmware())
                .ifPresent(code -> line.addAll(List.of("-blockdev", uefi(code).toString())));
        if (spec.flash().isPresent()) {
            // Only the firmware may write there, or the guest's system could change the keys.
            line.addAll(List.of("-global", "driver=cfi.pflash01,property=secure,value=on"));
        }
        line.addAll(processor(settings, spec));
        line.addAll(List.of("-m", Integer.toString(spec.memoryMiB())));
        line.addAll(List.of("-smp", Integer.toString(spec.cpus())));
        line.addAll(List.of("-nodefaults", "-no-user-config", "-display", "none"));
        if (settings.confinement().enabled()) {
            line.addAll(List.of("-sandbox", SANDBOX));
        }
        if (!spec.hasVapic()) {
            line.addAll(List.of("-global", "apic-common.vapic=off"));
        }
        line.addAll(beginning);
        // Its end alone would not tell whether the guest or somebody else ended it.
        line.addAll(List.of("-action", "panic=pause,shutdown=pause"));
        line.addAll(
                monitor(
                        "-chardev",
                        "-object",
                        "monitor-qmp,id=monitor0,chardev=qmp0",
                        files,
                        Role.QEMU));
        line.addAll(
                List.of(
                        "-chardev",
                        "socket,id=serial0,path="
                                + option(files.console().toString())
                                + ",server=on,wait=off,logappend=on,logfile="
                                + option(files.serial().toString())));
        line.addAll(List.of("-serial", "chardev:serial0"));
        line.addAll(List.of("-device", "pvpanic-pci,id=panic0,addr=" + PANIC_SLOT));
        if (spec.guestAgent()) {
            agent(files, line);
        }
        if (spec.hasScreen()) {
            screen(files, line);
        }
        hardware(spec, files, line);
        sata(spec, line);
        if (spec.cloudInit().isPresent()) {
            seed(files, line);
        }
        boot(spec, line);
        return line;
    }

    private static void hardware(VmSpec spec, ReplicaFiles files, List<String> line) {
        var hardware = spec.hardware();
        // Windows and license managers read the serial number, too.
        hardware.uuid()
                .ifPresent(uuid ->
                        line.addAll(List.of("-uuid", uuid, "-smbios", "type=1,serial=" + uuid)));
        hardware.generationId()
                .ifPresent(id -> line.addAll(List.of("-device", "vmgenid,guid=" + id)));
        if (hardware.hasRng()) {
            line.addAll(List.of("-device", "virtio-rng-pci,id=rng0,addr=" + RNG_SLOT));
        }
        if (spec.tpmDisk().isPresent()) {
            line.addAll(
                    List.of(
                            "-chardev",
                            "socket,id=swtpm0,path=" + option(files.tpmSocket().toString()),
                            "-tpmdev",
                            "emulator,id=tpm0,chardev=swtpm0",
                            "-device",
                            "tpm-tis,tpmdev=tpm0"));
        }
    }

    /**
     * QEMU reads its time zone only to set the guest's clock at startup, so a fixed offset will do
     * and the server needs no zone files.
     */
    public static List<String> environment(VmSpec spec, Instant now) {
        return spec.hardware().timeZone().stream()
                .map(zone -> ZoneId.of(zone).getRules().getOffset(now).getTotalSeconds() / 60)
                // POSIX counts westward.
                .map(east ->
                        "TZ=VMT%s%d:%02d"
                                .formatted(
                                        east > 0 ? "-" : "+",
                                        Math.abs(east) / 60,
                                        Math.abs(east) % 60))
                .toList();
    }

    /** The guest agent knows its device by this name. */
    private static void agent(ReplicaFiles files, List<String> line) {
        line.addAll(List.of("-device", "virtio-serial-pci,id=agentbus0,addr=" + AGENT_SLOT));
        line.addAll(
                List.of(
                        "-chardev",
                        "socket,id=agent0,path="
                                + option(files.agent().toString())
                                + ",server=on,wait=off"));
        line.addAll(
                List.of(
                        "-device",
                        "virtserialport,bus=agentbus0.0,chardev=agent0,name=org.qemu.guest_agent.0"));
    }

    /** What a guest takes its processor for; empty: what QEMU takes when it is told nothing. */
    public static String cpu(QemuSettings settings, VmSpec spec) {
        var cpu =
                spec.hardware()
                        .cpu()
                        .map(name -> GuestCpu.option(name, settings.cpu()) + ",enforce=on")
                        .orElse(settings.cpu());
        boolean isWindows = spec.system() == GuestSystem.WINDOWS;
        var flags =
                spec.hardware().flags().stream()
                        .filter(flag -> isWindows || !CpuFlags.HYPER_V.contains(flag))
                        .toList();
        var added = (isWindows ? GuestCpu.BASIC_HYPER_V : "") + GuestCpu.enable(flags);
        return (cpu.isBlank() && !added.isEmpty() ? GuestCpu.BASE_MODEL : cpu) + added;
    }

    private static List<String> processor(QemuSettings settings, VmSpec spec) {
        var line = new ArrayList<String>();
        var cpu = cpu(settings, spec);
        if (!cpu.isBlank()) {
            line.addAll(List.of("-cpu", cpu));
        }
        if (spec.system() == GuestSystem.WINDOWS) {
            // It keeps the clock of the machine in local time.
            line.addAll(List.of("-rtc", "base=localtime,driftfix=slew"));
        }
        return line;
    }

    /** A disk behind all others, and no CD drive: kernels of cloud images know few devices. */
    private static void seed(ReplicaFiles files, List<String> line) {
        line.addAll(
                List.of(
                        "-blockdev",
                        readOnly("seed", files.seed().toString()).toString(),
                        "-device",
                        "virtio-blk-pci,id=seed0,drive=seed,addr="
                                + slot(FIRST_DISK_SLOT + MOST_DISKS - 1)));
    }

    private static ObjectNode readOnly(String name, String path) {
        var node =
                JSON.createObjectNode()
                        .put("driver", "raw")
                        .put("node-name", name)
                        .put("read-only", true);
        node.putObject("file").put("driver", "file").put("filename", path);
        return node;
    }

    /** The controller of SATA disks and CD drives, and the latter. */
    private static void sata(VmSpec spec, List<String> line) {
        if (Slots.devices(spec).stream().anyMatch(device -> device.bus() == Slots.Bus.SATA)) {
            line.addAll(List.of("-device", "ich9-ahci,id=ahci0,addr=" + SATA_SLOT));
        }
        for (var k = 0; k < spec.cdroms().size(); k++) {
            drive(spec, k, line);
        }
    }

    private static void drive(VmSpec spec, int k, List<String> line) {
        var drive = Slots.cdrom(spec, k);
        var medium = spec.cdroms().get(k).image().map(path -> medium(k, path));
        medium.ifPresent(node -> line.addAll(List.of("-blockdev", node.toString())));
        line.addAll(
                List.of(
                        "-device",
                        "ide-cd,id=%s%d,bus=ahci0.%d%s%s"
                                .formatted(
                                        CD_DRIVE,
                                        k,
                                        drive.slotIn(spec),
                                        medium.map(node ->
                                                        ",drive=" + node.path("node-name").asText())
                                                .orElse(""),
                                        BootIndexes.option(spec, drive))));
    }

    /** The node of a medium in drive {@code k}. Another file has another name. */
    static ObjectNode medium(int k, String path) {
        var name = UUID.nameUUIDFromBytes(path.getBytes(StandardCharsets.UTF_8)).toString();
        // QEMU takes 31 characters.
        return readOnly("cd" + k + "." + name.substring(0, 23), path);
    }

    /** Several people may look at the same time. The mouse of such a tablet is where theirs is. */
    private static void screen(ReplicaFiles files, List<String> line) {
        line.addAll(List.of("-device", "VGA,id=video0,addr=" + VIDEO_SLOT));
        line.addAll(List.of("-device", "qemu-xhci,id=usb0,addr=" + USB_SLOT));
        line.addAll(List.of("-device", "usb-tablet,bus=usb0.0,port=1"));
        line.addAll(
                List.of(
                        "-vnc",
                        "unix:" + option(files.screen().toString()) + ",share=force-shared"));
    }

    /**
     * @param type a versioned one
     */
    public static String machine(QemuSettings settings, String type, VmSpec spec) {
        return type
                + ",accel="
                + settings.accel()
                + (spec.firmware() == Firmware.BIOS ? "" : ",pflash0=" + UEFI)
                + spec.flash().map(k -> ",smm=on,pflash1=" + vd(k)).orElse("");
    }

    /**
     * The code alone. QEMU does not mark a flash as changed when it writes there, so a second copy
     * would lack variables that were kept in one. Without it they are in the guest's memory. Only
     * Secure Boot cannot do without.
     */
    private static ObjectNode uefi(Path code) {
        return JSON.createObjectNode()
                .put("driver", "file")
                .put("node-name", UEFI)
                .put("read-only", true)
                .put("filename", code.toString());
    }

    private static void boot(VmSpec spec, List<String> line) {
        spec.boot()
                .ifPresent(boot -> {
                    line.addAll(List.of("-kernel", boot.kernel()));
                    if (!boot.initrd().isBlank()) {
                        line.addAll(List.of("-initrd", boot.initrd()));
                    }
                    line.addAll(List.of("-append", boot.commandLine()));
                });
    }

    public static void nic(VmSpec spec, int k, String tap, List<String> line) {
        boolean vhost = spec.nics().get(k).vhost();
        line.addAll(
                List.of(
                        "-netdev",
                        "tap,id=hn%s,vhost=%s,ifname=%s,script=no,downscript=no"
                                .formatted(k, vhost ? "on" : "off", tap)));
        line.addAll(
                List.of(
                        "-device",
                        card(spec.nics().get(k).model())
                                + ",id=e"
                                + k
                                + ",netdev=hn"
                                + k
                                + ",mac="
                                + spec.nics().get(k).mac()
                                + ",romfile=,addr="
                                + slot(FIRST_NIC_SLOT + Slots.nic(spec, k).slotIn(spec))
                                + (vhost ? PORTABLE_VHOST : "")));
    }

    private static String card(CardModel model) {
        return switch (model) {
            case VIRTIO -> "virtio-net-pci";
            case E1000E -> "e1000e";
            case E1000 -> "e1000";
            case RTL8139 -> "rtl8139";
        };
    }

    /** The nodes of a disk as an ordinary replica has them. */
    public static List<String> onLeg(
            QemuSettings settings, Epoch epoch, VmSpec spec, int k, int port) {
        var nodes = new ArrayList<>(leg(settings, epoch, spec, k, port));
        nodes.addAll(top(k, leg(k, epoch), spec.disks().get(k).readOnly()));
        return nodes;
    }

    /** This server's copy of a disk. */
    public static List<String> leg(
            QemuSettings settings, Epoch epoch, VmSpec spec, int k, int port) {
        return List.of("-blockdev", legNode(settings, epoch, spec, k, port).toString());
    }

    public static ObjectNode legNode(
            QemuSettings settings, Epoch epoch, VmSpec spec, int k, int port) {
        return localNode(leg(k, epoch), settings, epoch, spec, k, port);
    }

    /** A node for this server's copy of a disk. */
    public static ObjectNode localNode(
            String name, QemuSettings settings, Epoch epoch, VmSpec spec, int k, int port) {
        var disk = spec.disks().get(k);
        if (disk.fastPath()) {
            return DiskNodes.direct(
                    name, disk, k, new DiskFiles(settings).file(spec.name(), disk, epoch));
        }
        var leg = nbd(name, settings.nbdAddress(), port, export(spec, k, epoch));
        return disk.readOnly() ? leg.put("read-only", true) : leg;
    }

    /** What the guest's disk stands on, whatever is below it. */
    public static List<String> top(int k, String below) {
        return top(k, below, false);
    }

    private static List<String> top(int k, String below, boolean readOnly) {
        var node =
                JSON.createObjectNode()
                        .put("driver", "raw")
                        .put("node-name", vd(k))
                        // What the guest frees is free on the server's disk, too.
                        .put("discard", "unmap")
                        .put("file", below);
        if (readOnly) {
            node.put("read-only", true);
        }
        return List.of("-blockdev", node.toString());
    }

    /** What fails stops the guest, which may do better elsewhere. */
    public static List<String> device(VmSpec spec, int k) {
        if (spec.disks().get(k).isInternal()) {
            // The flash is part of the machine, and only the node uses the TPM's disk.
            return List.of();
        }
        var disk = Slots.disk(spec, k);
        boolean isSata = spec.disks().get(k).bus() == DiskBus.SATA;
        return List.of(
                "-device",
                (isSata ? "ide-hd" : "virtio-blk-pci")
                        + ",id="
                        + DEVICE
                        + k
                        + ",drive="
                        + vd(k)
                        + (isSata
                                ? ",bus=ahci0." + disk.slotIn(spec)
                                : ",addr=" + slot(FIRST_DISK_SLOT + disk.slotIn(spec)))
                        + ",werror=stop,rerror="
                        + (hearsReadErrors(spec, k) ? "report" : "stop")
                        + BootIndexes.option(spec, disk));
    }

    /**
     * A sector that cannot be read is the guest's own matter where no other server has it: of a
     * mirrored disk the other copy was tried before. Two in lockstep must not hear different
     * things.
     */
    private static boolean hearsReadErrors(VmSpec spec, int k) {
        var kind = spec.disks().get(k).kind();
        return spec.level() != Level.SYSTEM
                && (kind == DiskKind.MIRRORED || kind == DiskKind.LOCAL);
    }

    /** The number of the disk whose device, or a part of it, has this path in QEMU. */
    static OptionalInt diskAt(String qomPath) {
        var device = DEVICE_PATH.matcher(qomPath);
        return device.find()
                ? OptionalInt.of(Integer.parseInt(device.group(1)))
                : OptionalInt.empty();
    }

    /**
     * For a QEMU before 9.2, which names only the node. During a sync that is a filter, which could
     * be on any disk.
     */
    static OptionalInt diskOn(String node) {
        return node.startsWith("libvirt-")
                ? OptionalInt.empty()
                : OptionalInt.of(
                        node.matches("vd\\d{1,3}") ? Integer.parseInt(node.substring(2)) : 0);
    }

    public static ObjectNode nbd(String node, String host, int port, String export) {
        var nbd = JSON.createObjectNode().put("driver", "nbd").put("node-name", node);
        nbd.putObject("server")
                .put("type", "inet")
                .put("host", host)
                .put("port", Integer.toString(port));
        return nbd.put("export", export).put("reconnect-delay", 0).put("discard", "unmap");
    }

    /** The storage daemon; its disks come by QMP, where an error is a plain answer. */
    public static List<String> storage(QemuSettings settings, ReplicaFiles files) {
        var line = new ArrayList<String>();
        line.add(settings.storageDaemon().toString());
        line.addAll(
                monitor(
                        "--chardev",
                        "--monitor",
                        "chardev=qmp0,mode=control",
                        files,
                        Role.STORAGE));
        // Polling would take CPU time from the guests.
        line.addAll(
                List.of("--object", "iothread,id=" + StorageDaemon.IOTHREAD + ",poll-max-ns=0"));
        return line;
    }

    /**
     * {@link Remains} knows our processes by its first two words, also those of earlier versions.
     */
    private static List<String> monitor(
            String chardev, String monitor, String kind, ReplicaFiles files, Role role) {
        return List.of(
                chardev,
                "socket,id=qmp0,path=" + option(files.qmp(role).toString()) + ",server=on,wait=off",
                monitor,
                kind);
    }

    public static String vd(int k) {
        return "vd" + k;
    }

    public static String leg(int k, Epoch epoch) {
        return "leg" + k + "L." + epoch;
    }

    /** Carries the epoch: once it is deleted, a stale writer is refused by the disk itself. */
    public static String export(VmSpec spec, int k, Epoch epoch) {
        return spec.name() + "-" + spec.disks().get(k).name() + "." + epoch;
    }

    private static String slot(int number) {
        return "0x" + Integer.toHexString(number);
    }

    /** A comma ends an option, unless doubled. */
    public static String option(String value) {
        return value.replace(",", ",,");
    }
}
