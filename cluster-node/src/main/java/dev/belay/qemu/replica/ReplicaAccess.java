package dev.belay.qemu.replica;

import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.disk.ImageDependencies;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.runtime.AccessGrant;
import dev.belay.qemu.runtime.AccessGrants;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.storage.DiskStorage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Controls which files and sockets a VM's confined (sandboxed) QEMU and storage daemon may open.
 * Grants are set and revoked in named groups as a process's needs change. The group "own" holds the
 * base grants, which are never revoked.
 */
public record ReplicaAccess(QemuSettings settings, Replica replica) {
    private static final String STARTUP_GROUP = "startup";
    private static final String PEER_GROUP = "peer";

    public void initStorageGrants(boolean confined) throws IOException {
        var grants = replica.files().accessGrants(Role.STORAGE);
        grants.reset(confined);
        var baseGrants = resyncGrants();
        baseGrants.add(AccessGrant.socket(replica.files().qmpSocket(Role.STORAGE)));
        baseGrants.add(AccessGrant.read(settings.lseekPreloadLibrary().toString()));
        baseGrants.add(AccessGrant.read(replica.files().addedChangeMaps().toString()));
        grants.set("own", baseGrants);
    }

    /**
     * Lets the storage daemon open these disks and the files that they depend on. This method
     * blocks.
     */
    public void allowDisks(List<Integer> diskIndexes) throws IOException {
        var grants = replica.files().accessGrants(Role.STORAGE);
        if (grants.isConfined()) {
            for (var diskIndex : diskIndexes) {
                grants.set("disk" + diskIndex, diskGrants(spec().disks().get(diskIndex)));
            }
        }
    }

    private List<AccessGrant> diskGrants(DiskSpec disk) throws IOException {
        var storage = DiskStorage.of(settings, spec().name(), disk, replica.replicaId().epoch());
        var grants = new ArrayList<>(storage.grants(disk));
        var dependencies = ImageDependencies.of(settings, disk);
        dependencies.readableFiles().forEach(path -> grants.add(AccessGrant.read(path)));
        dependencies.writableFiles().forEach(path -> grants.add(AccessGrant.write(path)));
        dependencies
                .nbdServers()
                .forEach(nbd -> grants.add(AccessGrant.connect(nbd.getHost(), nbd.getPort())));
        return grants;
    }

    /**
     * Sets the grants with which QEMU starts. They include the fast-path disks, which QEMU opens
     * directly instead of through the storage daemon.
     */
    public void initQemuGrants(boolean confined) throws IOException {
        qemuGrants().reset(confined);
        qemuGrants().set(STARTUP_GROUP, startupGrants());
        qemuGrants().set("own", qemuBaseGrants());
        for (var disk : spec().disks()) {
            if (confined && disk.fastPath()) {
                qemuGrants().set("disk-" + disk.name(), diskGrants(disk));
            }
        }
    }

    /**
     * Revokes the access that QEMU needs only at startup, which includes /dev/net/tun. Call this
     * before the guest runs. A guest that compromised QEMU could otherwise use /dev/net/tun to
     * attach to another VM's tap device.
     */
    public void revokeStartupGrants() {
        qemuGrants().set(STARTUP_GROUP, List.of());
    }

    /** Returns the grants for the files that QEMU reads while it starts. */
    public static List<AccessGrant> bootFileGrants(
            QemuSettings settings, VmSpec spec, ReplicaFiles files) {
        var paths =
                new ArrayList<>(
                        List.of(
                                files.cloudInitIso().toString(),
                                settings.lseekPreloadLibrary().toString()));
        spec.kernelBoot().ifPresent(boot -> paths.addAll(List.of(boot.kernel(), boot.initrd())));
        spec.cdroms().forEach(drive -> drive.image().ifPresent(paths::add));
        settings.uefiFiles()
                .firmwareImage(spec.firmware())
                .map(Path::toString)
                .ifPresent(paths::add);
        return paths.stream().map(AccessGrant::read).toList();
    }

    private List<AccessGrant> startupGrants() {
        return Stream.of(
                        bootFileGrants(settings, spec(), replica.files()).stream(),
                        Stream.of(LockstepRepair.values())
                                .map(repair ->
                                        AccessGrant.read(repair.library(settings).toString())),
                        Stream.of(AccessGrant.read(settings.ringLibrary().toString())),
                        Stream.of("/dev/kvm", "/dev/net/tun", "/dev/vhost-net")
                                .map(AccessGrant::write),
                        spec().tpmDiskIndex().stream()
                                .map(_ -> AccessGrant.socket(replica.files().tpmSocket())))
                .flatMap(grants -> grants)
                .toList();
    }

    /** Returns the grants that QEMU always needs, including the disk overlays of lockstep. */
    private List<AccessGrant> qemuBaseGrants() {
        var files = replica.files();
        var baseGrants = resyncGrants();
        baseGrants.add(AccessGrant.write(files.serialLog()));
        Stream.of(
                        files.qmpSocket(Role.QEMU),
                        files.consoleSocket(),
                        files.agentSocket(),
                        files.vncSocket())
                .map(AccessGrant::socket)
                .forEach(baseGrants::add);
        spec().tpmDiskIndex()
                .ifPresent(_ -> baseGrants.add(AccessGrant.socket(files.tpmExportSocket())));
        baseGrants.add(AccessGrant.connect(settings.nbdAddress(), replica.manifest().nbdPort()));
        spec().mirroredDiskIndexes()
                .forEach(diskIndex -> baseGrants.addAll(overlayGrants(diskIndex)));
        return baseGrants;
    }

    private List<AccessGrant> overlayGrants(int diskIndex) {
        var paths = new DiskCopyPaths(settings);
        var disk = spec().disks().get(diskIndex);
        var epoch = replica.replicaId().epoch();
        return List.of(
                AccessGrant.write(paths.hiddenOverlay(spec().name(), disk, epoch)),
                AccessGrant.write(paths.activeOverlay(spec().name(), disk, epoch)));
    }

    /**
     * Grants what a start would have granted for a mirrored disk. The map's grant is never revoked,
     * because the daemon fails every write while it cannot open a listed map.
     */
    public void allowAddedDisk(int diskIndex) throws IOException {
        allowDisks(List.of(diskIndex));
        var disk = spec().disks().get(diskIndex);
        var grants =
                new ArrayList<>(
                        List.of(
                                AccessGrant.write(replica.files().checksumExchangeFile(diskIndex)),
                                AccessGrant.write(
                                        new DiskCopyPaths(settings)
                                                .changeMap(spec().name(), disk)
                                                .file())));
        var purpose = "added-" + disk.name();
        replica.files().accessGrants(Role.STORAGE).set(purpose, grants);
        grants.addAll(overlayGrants(diskIndex));
        qemuGrants().set(purpose, grants);
    }

    private List<AccessGrant> resyncGrants() {
        var grants = new ArrayList<AccessGrant>();
        spec().mirroredDiskIndexes()
                .forEach(diskIndex ->
                        grants.add(
                                AccessGrant.write(
                                        replica.files().checksumExchangeFile(diskIndex))));
        if (spec().isMirrored()) {
            var paths = new DiskCopyPaths(settings);
            grants.add(AccessGrant.write(paths.flushCounter(spec().name())));
            grants.add(AccessGrant.write(paths.intactDisksFile(spec().name())));
            ChangeTracker.mapsOf(settings, spec())
                    .values()
                    .forEach(map -> grants.add(AccessGrant.write(map.file())));
        }
        return grants;
    }

    /** Lets QEMU connect to the VM's other server, and to the lockstep relay. */
    public void allowPeer(PairAddress peer) {
        if (qemuGrants().isConfined()) {
            var grants = new ArrayList<AccessGrant>();
            grants.add(AccessGrant.connect(peer.host(), peer.nbdPort()));
            if (peer.purpose() == PairPurpose.LOCKSTEP) {
                for (var socket : replica.files().relay().qemuSockets(spec().nics().size())) {
                    grants.add(AccessGrant.socket(socket));
                }
            } else {
                grants.add(AccessGrant.connect(peer.host(), peer.migrationPort()));
            }
            qemuGrants().set(PEER_GROUP, grants);
        }
    }

    /** Revokes access to the peer's ports, which may be assigned to another VM next. */
    public void revokePeerAccess() {
        qemuGrants().revoke(PEER_GROUP);
    }

    private AccessGrants qemuGrants() {
        return replica.files().accessGrants(Role.QEMU);
    }

    private VmSpec spec() {
        return replica.spec();
    }
}
