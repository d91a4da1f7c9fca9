package dev.belay.qemu.pair;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.Laps;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** A server that gets a running VM from another one and goes on with it. Blocks. */
public final class MigrationTarget {
    private static final Duration ARRIVED_LIMIT = Duration.ofSeconds(2);

    /** The first server's end gives its disks free; a storage that waits for it takes longer. */
    private static final Duration FREE_LIMIT = Duration.ofMinutes(2);

    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;

    public MigrationTarget(QemuSettings settings, Replica replica, PairQmp qmp) {
        this.settings = settings;
        this.replica = replica;
        this.qmp = qmp;
    }

    public PairAddress listen() {
        var host = settings.nbdAddress();
        if (replica.manifest().spec().adopted().isPresent()) {
            new ResumeGuard(qmp).addToTarget();
        }
        qmp.capabilities(true, "return-path");
        qmp.run(
                "migrate-incoming",
                QmpClient.arguments().put("uri", PairCommand.migrationUri(host, 0)));
        var port = qmp.run("query-migrate").path("socket-address").path(0).path("port");
        return PairAddress.ofMigration(
                host, Integer.parseInt(port.asText()), replica.manifest().nbdPort());
    }

    /**
     * The journal has picked it. May be repeated after any failure in between.
     *
     * @param openOutput lets out what its guest sends
     */
    public List<Timing> finish(Waiting.Step openOutput) throws IOException {
        var laps = new Laps();
        if (!hasArrived()) {
            throw new HypervisorException(
                    replica.right()
                            + " cannot resume because the migration is incomplete; QEMU reports '"
                            + qmp.migration()
                            + "' and '"
                            + qmp.status()
                            + "'.",
                    true);
        }
        openShared();
        laps.lap("opened the shared disks");
        new DiskFiles(settings).inUse(replica.right());
        replica.joinBridges();
        openOutput.take();
        if (replica.manifest().spec().adopted().isPresent()) {
            new ResumeGuard(qmp).removeFromTarget();
        }
        qmp.run("cont");
        laps.lap("unblocked network output and resumed the guest");
        Takeover.announce(qmp, replica.manifest().spec().nics().size());
        qmp.capabilities(false, "return-path");
        return laps.all();
    }

    /** All of its guest is here, paused until it is told to go on; or it goes on already. */
    public boolean hasArrived() {
        return Waiting.until(ARRIVED_LIMIT, () -> !qmp.status().equals("inmigrate"));
    }

    private void openShared() {
        var spec = replica.manifest().spec();
        var epoch = replica.right().epoch();
        var nodes = qmp.nodes().keySet();
        var left =
                DiskFiles.openedLast(spec).stream()
                        .filter(k -> nodes.contains(PairCommand.standIn(k, epoch)))
                        .toList();
        if (left.isEmpty()) {
            return;
        }
        var storage = new StorageDaemon(settings, replica.storageQmp());
        var unopened =
                left.stream().filter(k -> !nodes.contains(QemuCommand.leg(k, epoch))).toList();
        storage.serveWhenFree(
                replica.right(), spec, new DiskFiles(settings), unopened, FREE_LIMIT, () -> {});
        storage.handOver(replica.right(), spec, unopened);
        for (var k : left) {
            var leg = QemuCommand.leg(k, epoch);
            if (!nodes.contains(leg)) {
                qmp.run(
                        "blockdev-add",
                        QemuCommand.legNode(
                                settings, epoch, spec, k, replica.manifest().nbdPort()));
            }
            qmp.reopen(k, leg);
            qmp.deleteNodes(PairCommand.standInNames(k, epoch));
        }
    }
}
