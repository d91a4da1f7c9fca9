package dev.belay.qemu.replica;

import dev.belay.model.DiskSpec;
import dev.belay.model.PairAddress;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.ImageDependencies;
import dev.belay.qemu.disk.LegPaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Grants a replica's confined processes what they need at each stage, and nothing else. */
public record ReplicaAccess(QemuSettings settings, Replica replica) {
    private static final String STARTUP = "startup";
    private static final String PEER = "peer";

    public void beforeStorage(boolean confined) throws IOException {
        var grants = replica.files().grants(Role.STORAGE);
        grants.reset(confined);
        var own = resyncFiles();
        own.add(Grant.socket(replica.files().qmp(Role.STORAGE)));
        own.add(Grant.read(settings.seekLibrary().toString()));
        grants.set("own", own);
    }

    /** Lets the storage daemon open these disks, and the files that they depend on. Blocks. */
    public void toDisks(List<Integer> disks) throws IOException {
        var grants = replica.files().grants(Role.STORAGE);
        if (grants.isConfined()) {
            for (var k : disks) {
                grants.set("disk" + k, disk(spec().disks().get(k)));
            }
        }
    }

    private List<Grant> disk(DiskSpec disk) throws IOException {
        var file = new DiskFiles(settings).file(spec().name(), disk, replica.right().epoch());
        var grants = new ArrayList<Grant>();
        grants.add(disk.readOnly() ? Grant.read(file.toString()) : Grant.write(file));
        var below = ImageDependencies.of(settings, disk);
        below.read().forEach(path -> grants.add(Grant.read(path)));
        below.written().forEach(path -> grants.add(Grant.write(path)));
        below.servers().forEach(nbd -> grants.add(Grant.connect(nbd.getHost(), nbd.getPort())));
        return grants;
    }

    public void beforeQemu(boolean confined) throws IOException {
        qemu().reset(confined);
        qemu().set(STARTUP, startup());
        qemu().set("own", own());
        for (var disk : spec().disks()) {
            if (confined && disk.fastPath()) {
                qemu().set("disk-" + disk.name(), disk(disk));
            }
        }
    }

    /**
     * Call before the guest runs: with /dev/net/tun, QEMU could attach to another VM's idle tap.
     */
    public void afterQemuStarted() {
        qemu().set(STARTUP, List.of());
    }

    private List<Grant> startup() {
        var read =
                new ArrayList<>(
                        List.of(
                                replica.files().seed().toString(),
                                settings.seekLibrary().toString()));
        spec().boot().ifPresent(boot -> read.addAll(List.of(boot.kernel(), boot.initrd())));
        spec().cdroms().forEach(drive -> drive.image().ifPresent(read::add));
        settings.uefi().code(spec().firmware()).map(Path::toString).ifPresent(read::add);
        return Stream.of(
                        read.stream().map(Grant::read),
                        Stream.of("/dev/kvm", "/dev/net/tun", "/dev/vhost-net").map(Grant::write),
                        spec().tpmDisk().stream()
                                .map(_ -> Grant.socket(replica.files().tpmSocket())))
                .flatMap(grants -> grants)
                .toList();
    }

    private List<Grant> own() {
        var files = replica.files();
        var own = resyncFiles();
        own.add(Grant.write(files.serial()));
        Stream.of(files.qmp(Role.QEMU), files.console(), files.agent(), files.screen())
                .map(Grant::socket)
                .forEach(own::add);
        for (int nic = 0; nic < spec().nics().size(); nic++) {
            own.add(Grant.socket(files.filter("cmp" + nic)));
            own.add(Grant.socket(files.filter("out" + nic)));
            own.add(Grant.socket(files.filter("held" + nic)));
        }
        spec().tpmDisk().ifPresent(_ -> own.add(Grant.socket(files.tpmExport())));
        own.add(Grant.connect(settings.nbdAddress(), replica.manifest().nbdPort()));
        var legs = new LegPaths(settings);
        var epoch = replica.right().epoch();
        for (var k : spec().mirroredDisks()) {
            own.add(Grant.write(legs.hidden(spec().name(), spec().disks().get(k), epoch)));
            own.add(Grant.write(legs.active(spec().name(), spec().disks().get(k), epoch)));
        }
        return own;
    }

    private List<Grant> resyncFiles() {
        var grants = new ArrayList<Grant>();
        spec().mirroredDisks().forEach(k -> grants.add(Grant.write(replica.files().sums(k))));
        if (spec().isMirrored()) {
            grants.add(Grant.write(new LegPaths(settings).flushCounter(spec().name())));
        }
        return grants;
    }

    /** Lets QEMU connect to its secondary, mirror or migration target. */
    public void toPeer(PairAddress at) {
        var ports =
                Stream.concat(
                        Stream.of(at.migration(), at.disks()),
                        at.nics().stream().flatMap(nic -> Stream.of(nic.mirror(), nic.compare())));
        if (qemu().isConfined()) {
            qemu().set(PEER, ports.map(port -> Grant.connect(at.host(), port)).toList());
        }
    }

    /** Another VM may get the peer's ports next. */
    public void afterPeerLeft() {
        qemu().revoke(PEER);
    }

    private Grants qemu() {
        return replica.files().grants(Role.QEMU);
    }

    private VmSpec spec() {
        return replica.manifest().spec();
    }
}
