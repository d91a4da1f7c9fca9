package dev.belay.qemu;

import dev.belay.backup.LocalBackups;
import dev.belay.cluster.OtherQemus;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.replica.Remains;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;

/**
 * What starting, ending, pairing and looking have in common on one server.
 *
 * @param saved VMs of which a backup is on its way
 * @param verifying VMs whose disk copies are being compared
 */
record SharedParts(
        QemuSettings settings,
        Installation installation,
        SpecCheck specCheck,
        TapNames names,
        Gate gate,
        LegFiles legs,
        Remains remains,
        GrantedLeases leases,
        VmWork work,
        BulkQueue bulk,
        KnownReplicas replicas,
        QemuFolders qemus,
        Set<VmName> saved,
        Set<VmName> verifying,
        LocalBackups backups,
        ServerImages images,
        Confinement confinement,
        IntSupplier clusterVersion) {
    static SharedParts of(QemuSettings settings, OtherQemus others, IntSupplier clusterVersion) {
        var names = TapNames.of(settings);
        var gate = new Gate(names.table(), settings.killBudget());
        var legs = new LegFiles(settings);
        var installation = new Installation(settings);
        var replicas = new KnownReplicas();
        var bulk = new BulkQueue();
        return new SharedParts(
                settings,
                installation,
                new SpecCheck(installation),
                names,
                gate,
                legs,
                new Remains(gate, legs, settings.runDir()),
                new GrantedLeases(settings.killBudget()),
                new VmWork(),
                bulk,
                replicas,
                new QemuFolders(installation, others, replicas, clusterVersion),
                ConcurrentHashMap.newKeySet(),
                ConcurrentHashMap.newKeySet(),
                new LocalBackups(StartCopy.admission(bulk, 0, "backup verifications")),
                new ServerImages(settings, bulk),
                new Confinement(settings, clusterVersion),
                clusterVersion);
    }
}
