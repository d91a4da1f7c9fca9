package dev.belay.qemu;

import dev.belay.backup.LocalBackupStore;
import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.site.SourceSessions;
import dev.belay.qemu.site.Standbys;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Holds the services and state shared by the components of one {@link QemuHypervisor}.
 *
 * @param configuredInstallation the QEMU that the settings select
 * @param installations all QEMU builds on this server
 * @param vmsBeingVerified the VMs whose disks are being compared with their mirrors
 */
record HypervisorContext(
        QemuSettings settings,
        QemuInstallation configuredInstallation,
        SpecCheck specCheck,
        TapNames tapNames,
        PacketFilter packetFilter,
        DiskCopyFiles diskCopies,
        ReplicaCleaner cleaner,
        GrantedLeases leases,
        VmWorkQueue workQueue,
        BulkQueue bulkQueue,
        ReplicaRegistry replicas,
        QemuInstallations installations,
        Set<VmName> vmsInBackupOrResize,
        Set<VmName> vmsBeingVerified,
        LocalBackupStore backups,
        LocalImageStore images,
        Confinement confinement,
        QemuIsolatedGuests isolatedGuests,
        StoppedVmFiles stoppedVmFiles,
        SourceSessions siteSessions,
        Standbys standbys) {
    static HypervisorContext of(QemuSettings settings, PeerQemuBuilds peerBuilds) {
        var tapNames = TapNames.of(settings);
        var packetFilter = new PacketFilter(tapNames.filterTableName(), settings.killBudget());
        var diskCopies = new DiskCopyFiles(settings);
        var configuredInstallation = new QemuInstallation(settings);
        var replicas = new ReplicaRegistry();
        var bulkQueue = new BulkQueue();
        var images = new LocalImageStore(settings, bulkQueue);
        var confinement = new Confinement(settings);
        var backups =
                new LocalBackupStore(
                        QueuedCopyTracker.admissionControl(bulkQueue, 0, "backup verifications"));
        var workQueue = new VmWorkQueue();
        var stoppedVmFiles =
                new StoppedVmFiles(workQueue, replicas, diskCopies, ImportedDisks.of(settings));
        return new HypervisorContext(
                settings,
                configuredInstallation,
                new SpecCheck(configuredInstallation),
                tapNames,
                packetFilter,
                diskCopies,
                new ReplicaCleaner(packetFilter, diskCopies, settings),
                new GrantedLeases(settings.killBudget()),
                workQueue,
                bulkQueue,
                replicas,
                new QemuInstallations(configuredInstallation, peerBuilds, replicas),
                ConcurrentHashMap.newKeySet(),
                ConcurrentHashMap.newKeySet(),
                backups,
                images,
                confinement,
                new QemuIsolatedGuests(configuredInstallation, confinement, images, backups),
                stoppedVmFiles,
                new SourceSessions(settings),
                new Standbys(settings, disks -> stoppedVmFiles.use(disks, files -> files)));
    }
}
