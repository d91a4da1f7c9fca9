package dev.belay.qemu.libvirt;

import dev.belay.model.DiskKind;
import dev.belay.model.VmSpec;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Derives the XML for one start. The guest sees the same machine, but Belay's disks, taps and TPM
 * are behind it.
 */
public final class StartDefinition {
    /** Followed by the instance's run directory, this argument identifies its QEMU. */
    public static final String MARKER = "authz-simple,id=belay,identity=";

    private final VmSpec spec;
    private final StartDirectory directory;
    private final Tag domain;

    public StartDefinition(VmSpec spec, StartDirectory directory) {
        this.spec = spec;
        this.directory = directory;
        domain = Tag.parse(spec.adopted().orElseThrow().definition());
        domain.remove("metadata/belay:start")
                .child("metadata")
                .add("belay:start")
                .set("xmlns:belay", "urn:belay:vm")
                .set("ticket", directory.ticket());
    }

    /**
     * Adapts the domain for QEMU.
     *
     * @param arguments must create the block node {@code vd<k>} for each disk
     */
    public StartDefinition onQemu(List<String> taps, List<String> arguments) {
        domain.set("xmlns:qemu", "http://libvirt.org/schemas/domain/qemu/1.0");
        // Only Belay may decide to start a guest again.
        domain.child("on_poweroff").setText("destroy");
        domain.child("on_crash").setText("destroy");
        spec.hardware().generationId().ifPresent(id -> domain.child("genid").setText(id));
        var disks = Definition.disks(domain);
        for (int k = 0; k < disks.size(); k++) {
            disk(disks.get(k), k);
        }
        // Mirroring changes the block graph, which is tested only in QEMU's main thread.
        Stream.concat(
                        domain.all("devices/controller/driver").stream(),
                        domain.all("devices/disk/driver").stream())
                .forEach(driver -> driver.unset("iothread").remove("iothreads"));
        var nics = domain.all("devices/interface");
        for (int k = 0; k < nics.size(); k++) {
            var nic = nics.get(k).set("type", "ethernet").remove("source", "target", "vlan");
            nic.add("target").set("dev", taps.get(k)).set("managed", "no");
            if (nic.get("model", "type").startsWith("virtio")) {
                nic.child("driver").set("name", "qemu");
            }
        }
        domain.all("devices/tpm")
                .forEach(tpm ->
                        tpm.remove("backend")
                                .add("backend")
                                .set("type", "external")
                                .add("source")
                                .set("type", "unix")
                                .set("mode", "connect")
                                .set("path", directory.tpmSocket().toString()));
        var line = domain.add("qemu:commandline");
        Stream.concat(
                        Stream.of(
                                "-chardev",
                                "socket,id=qmp0,path=%s/qemu.qmp,server=on,wait=off"
                                        .formatted(directory.path()),
                                // QEMU 11.1 deprecates -mon, and older versions lack its successor.
                                "-qmp",
                                "chardev:qmp0"),
                        arguments.stream())
                .forEach(word -> line.add("qemu:arg").set("value", word));
        return this;
    }

    private void disk(Tag disk, int k) {
        var alias = "ua-vblk" + k;
        var overrides =
                domain.child("qemu:override")
                        .add("qemu:device")
                        .set("alias", alias)
                        .add("qemu:frontend");
        override(overrides, "drive", "vd" + k);
        if (disk.get("target", "bus").equals("scsi") && !disk.has("serial")) {
            // libvirt derives this ID from the alias, and the guest names the disk after it.
            override(
                    overrides,
                    "device_id",
                    "drive-"
                            + (disk.has("alias")
                                    ? disk.get("alias", "name")
                                    : Stream.of("controller", "bus", "target", "unit")
                                            .map(part -> disk.get("address", part))
                                            .collect(Collectors.joining("-", "scsi", ""))));
        }
        disk.child("alias").set("name", alias);
        Definition.setSource(disk, "file", directory.disk(k));
        var driver =
                disk.child("driver")
                        .unset("io", "copy_on_read", "detect_zeroes", "discard_no_unref")
                        .remove("metadata_cache");
        // The placeholder is on tmpfs, which has no direct I/O.
        driver.set("type", "raw")
                .set(
                        "cache",
                        Set.of("directsync", "writethrough").contains(driver.get("cache"))
                                ? "writethrough"
                                : "writeback")
                .set("error_policy", "stop")
                .set(
                        "rerror_policy",
                        spec.disks().get(k).kind() == DiskKind.MIRRORED ? "report" : "stop");
    }

    private static void override(Tag frontend, String name, String value) {
        frontend.add("qemu:property").set("name", name).set("type", "string").set("value", value);
    }

    /** Adapts the domain for Xen, with a block device for each disk. */
    public StartDefinition onXen(List<String> vifs, List<Path> devices) {
        // A reboot would create a new domain, with a NIC that no packet filter guards.
        Stream.of("on_poweroff", "on_reboot", "on_crash")
                .forEach(event -> domain.child(event).setText("preserve"));
        var disks = Definition.disks(domain);
        for (int k = 0; k < disks.size(); k++) {
            Definition.setSource(disks.get(k), "block", devices.get(k));
            disks.get(k).remove("driver").add("driver").set("name", "phy").set("type", "raw");
        }
        var nics = domain.all("devices/interface");
        for (int k = 0; k < nics.size(); k++) {
            var nic = nics.get(k).set("type", "bridge").remove("source", "target");
            nic.add("source").set("bridge", spec.nics().get(k).bridge());
            nic.add("target").set("dev", vifs.get(k));
        }
        return this;
    }

    /** Logs the first serial port, unless it already has a log. */
    public StartDefinition withSerialLog(Path file) {
        domain.all("devices/serial").stream()
                .limit(1)
                .filter(serial -> !serial.has("log"))
                .forEach(serial ->
                        serial.add("log").set("file", file.toString()).set("append", "on"));
        return this;
    }

    /** Marks the start, so that the site's hooks can skip it. */
    StartDefinition asTrial() {
        domain.child("metadata").child("belay:start").set("trial", "yes");
        return this;
    }

    StartDefinition without(String... paths) {
        domain.remove(paths);
        return this;
    }

    public String xml() {
        return domain.xml();
    }
}
