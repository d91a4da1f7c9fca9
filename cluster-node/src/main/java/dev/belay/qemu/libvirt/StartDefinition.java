package dev.belay.qemu.libvirt;

import static java.util.stream.Collectors.joining;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.VmSpec;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Builds the domain XML for one start of a libvirt VM that Belay controls. The guest sees the
 * hardware of its original definition, but Belay supplies the backends: disks, tap devices and TPM.
 * The XML carries a single-use ticket, without which Belay's libvirt hook refuses the start.
 */
public final class StartDefinition {
    /**
     * This prefix and the VM's runtime directory form a QEMU argument by which Belay recognizes the
     * process.
     */
    public static final String IDENTITY_ARG_PREFIX = "authz-simple,id=belay,identity=";

    private final VmSpec spec;
    private final StartDirectory directory;
    private final XmlElement domain;

    public StartDefinition(VmSpec spec, StartDirectory directory) {
        this.spec = spec;
        this.directory = directory;
        domain = XmlElement.parse(spec.adopted().orElseThrow().definition());
        domain.removeAll("metadata/belay:start")
                .getOrAddChild("metadata")
                .addChild("belay:start")
                .setAttribute("xmlns:belay", "urn:belay:vm")
                .setAttribute("ticket", directory.ticket());
    }

    /**
     * Adapts the domain for QEMU. The extra arguments must create one block node per disk: {@code
     * vd0}, {@code vd1} and so on.
     */
    public StartDefinition forQemu(List<String> taps, List<String> extraQemuArguments) {
        domain.setAttribute("xmlns:qemu", "http://libvirt.org/schemas/domain/qemu/1.0");
        // Only Belay may decide to start a guest again.
        domain.getOrAddChild("on_poweroff").setText("destroy");
        domain.getOrAddChild("on_crash").setText("destroy");
        spec.hardware().generationId().ifPresent(id -> domain.getOrAddChild("genid").setText(id));
        var disks = DomainDefinition.diskElements(domain);
        for (int i = 0; i < disks.size(); i++) {
            adaptDisk(disks.get(i), i);
        }
        // Disable I/O threads. Disk mirroring changes QEMU's block graph, and such changes have
        // been tested only on the main thread.
        Stream.concat(
                        domain.findAll("devices/controller/driver").stream(),
                        domain.findAll("devices/disk/driver").stream())
                .forEach(driver -> driver.removeAttributes("iothread").removeAll("iothreads"));
        var nics = domain.findAll("devices/interface");
        for (int i = 0; i < nics.size(); i++) {
            var nic =
                    nics.get(i)
                            .setAttribute("type", "ethernet")
                            .removeAll("source", "target", "vlan");
            nic.addChild("target").setAttribute("dev", taps.get(i)).setAttribute("managed", "no");
            if (nic.attribute("model", "type").startsWith("virtio")) {
                nic.getOrAddChild("driver").setAttribute("name", "qemu");
            }
        }
        domain.findAll("devices/tpm")
                .forEach(tpm ->
                        tpm.removeAll("backend")
                                .addChild("backend")
                                .setAttribute("type", "external")
                                .addChild("source")
                                .setAttribute("type", "unix")
                                .setAttribute("mode", "connect")
                                .setAttribute("path", directory.tpmSocket().toString()));
        var commandLine = domain.addChild("qemu:commandline");
        Stream.concat(
                        Stream.of(
                                "-chardev",
                                "socket,id=qmp0,path=%s/qemu.qmp,server=on,wait=off"
                                        .formatted(directory.path()),
                                // Use -qmp, because QEMU 11.1 deprecates -mon and older versions
                                // lack its replacement.
                                "-qmp",
                                "chardev:qmp0"),
                        extraQemuArguments.stream())
                .forEach(arg -> commandLine.addChild("qemu:arg").setAttribute("value", arg));
        return this;
    }

    private void adaptDisk(XmlElement disk, int index) {
        var alias = "ua-vblk" + index;
        var frontend =
                domain.getOrAddChild("qemu:override")
                        .addChild("qemu:device")
                        .setAttribute("alias", alias)
                        .addChild("qemu:frontend");
        addOverride(frontend, "drive", "vd" + index);
        if (disk.attribute("target", "bus").equals("scsi") && !disk.has("serial")) {
            // The disk's name in the guest depends on the device ID, which libvirt derives from the
            // alias. The alias changes below, so set the original ID explicitly.
            addOverride(
                    frontend,
                    "device_id",
                    "drive-"
                            + (disk.has("alias")
                                    ? disk.attribute("alias", "name")
                                    : Stream.of("controller", "bus", "target", "unit")
                                            .map(attribute -> disk.attribute("address", attribute))
                                            .collect(joining("-", "scsi", ""))));
        }
        disk.getOrAddChild("alias").setAttribute("name", alias);
        DomainDefinition.setSource(disk, "file", directory.diskPath(index));
        var driver =
                disk.getOrAddChild("driver")
                        .removeAttributes("io", "copy_on_read", "detect_zeroes", "discard_no_unref")
                        .removeAll("metadata_cache");
        // Avoid cache modes that need direct I/O. libvirt sees only a placeholder file for the
        // disk, and that file is on tmpfs, which does not support direct I/O.
        driver.setAttribute("type", "raw")
                .setAttribute(
                        "cache",
                        Set.of("directsync", "writethrough").contains(driver.attribute("cache"))
                                ? "writethrough"
                                : "writeback")
                .setAttribute("error_policy", "stop")
                .setAttribute(
                        "rerror_policy",
                        spec.disks().get(index).kind() == DiskKind.MIRRORED ? "report" : "stop");
    }

    private static void addOverride(XmlElement frontend, String name, String value) {
        frontend.addChild("qemu:property")
                .setAttribute("name", name)
                .setAttribute("type", "string")
                .setAttribute("value", value);
    }

    public StartDefinition forXen(List<String> vifs, List<Path> blockDevices) {
        // Disable automatic restarts. Xen would create a new domain, whose NIC would bypass Belay's
        // packet filter.
        Stream.of("on_poweroff", "on_reboot", "on_crash")
                .forEach(event -> domain.getOrAddChild(event).setText("preserve"));
        var disks = DomainDefinition.diskElements(domain);
        for (int i = 0; i < disks.size(); i++) {
            DomainDefinition.setSource(disks.get(i), "block", blockDevices.get(i));
            disks.get(i)
                    .removeAll("driver")
                    .addChild("driver")
                    .setAttribute("name", "phy")
                    .setAttribute("type", "raw");
        }
        var nics = domain.findAll("devices/interface");
        for (int i = 0; i < nics.size(); i++) {
            var nic = nics.get(i).setAttribute("type", "bridge").removeAll("source", "target");
            nic.addChild("source").setAttribute("bridge", spec.nics().get(i).bridge());
            nic.addChild("target").setAttribute("dev", vifs.get(i));
        }
        return this;
    }

    /**
     * Logs the output of the first serial port to {@code file}, unless that port already has a log
     * file.
     */
    public StartDefinition withSerialLog(Path file) {
        domain.findAll("devices/serial").stream()
                .limit(1)
                .filter(serial -> !serial.has("log"))
                .forEach(serial ->
                        serial.addChild("log")
                                .setAttribute("file", file.toString())
                                .setAttribute("append", "on"));
        return this;
    }

    /** Marks the start as a {@link TrialStart} so that third-party hooks can ignore it. */
    StartDefinition asTrial() {
        domain.getOrAddChild("metadata").getOrAddChild("belay:start").setAttribute("trial", "yes");
        return this;
    }

    StartDefinition withoutElements(String... paths) {
        domain.removeAll(paths);
        return this;
    }

    public String toXml() {
        return domain.toXml();
    }
}
