package dev.belay.qemu.pair;

import dev.belay.model.DiskSpec;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Grows the disks of a guest that runs alone. Blocks, and may be repeated after a failure anywhere.
 *
 * <p>An NBD export cannot change its size. So the guest moves to a second export of the same file,
 * the usual one is recreated, and the guest moves back. It always has its real disk, and is never
 * paused (safety.md 30).
 */
public final class DiskResize {
    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;
    private final StorageDaemon daemon;
    private final DiskFiles files;

    public DiskResize(QemuSettings settings, Replica replica) {
        this.settings = settings;
        this.replica = replica;
        this.qmp = new PairQmp(replica.right(), replica::qmp);
        this.daemon = new StorageDaemon(settings, replica.storageQmp());
        this.files = new DiskFiles(settings);
    }

    public void to(List<DiskSpec> wanted) throws IOException {
        var old = replica.manifest().spec();
        var grown =
                IntStream.range(0, old.disks().size())
                        .filter(k -> wanted.get(k).sizeMiB() > old.disks().get(k).sizeMiB())
                        .boxed()
                        .toList();
        var disks = new ArrayList<>(old.disks());
        grown.forEach(k -> disks.set(k, disks.get(k).withSizeMiB(wanted.get(k).sizeMiB())));
        var spec = old.withDisks(disks);
        new LegFiles(settings).enlarge(spec);
        grown.forEach(k -> grow(spec, k));
        replica.record(replica.manifest().withSpec(spec));
    }

    private void grow(VmSpec spec, int k) {
        var right = replica.right();
        var disk = spec.disks().get(k);
        var leg = QemuCommand.leg(k, right.epoch());
        var interim = "resize" + k + "." + right.epoch();
        int port = replica.manifest().nbdPort();
        if (isOn(k, leg) && qmp.size(leg) < disk.sizeMiB() * QemuImg.MIB) {
            remove(interim);
            daemon.exportAgain(interim, disk, files.file(spec.name(), disk, right.epoch()));
            qmp.run("blockdev-add", QemuCommand.nbd(interim, settings.nbdAddress(), port, interim));
            qmp.reopen(k, interim);
        }
        if (isOn(k, interim)) {
            qmp.deleteNodes(List.of(leg));
            daemon.remove(
                    QemuCommand.export(spec, k, right.epoch()),
                    List.of("leg" + k, "lock" + k, "file" + k));
            daemon.serveWhenFree(right, spec, files, List.of(k), settings.patience(), () -> {});
            qmp.run("blockdev-add", QemuCommand.legNode(settings, right.epoch(), spec, k, port));
            qmp.reopen(k, leg);
        }
        if (!isOn(k, leg) || qmp.size(leg) < disk.sizeMiB() * QemuImg.MIB) {
            throw new HypervisorException(
                    "Disk '%s' is still being switched over.".formatted(disk.name()), false);
        }
        // The disk has this size already; the command tells the guest.
        qmp.run(
                "block_resize",
                QmpClient.arguments()
                        .put("node-name", QemuCommand.vd(k))
                        .put("size", qmp.size(leg)));
        remove(interim);
    }

    private boolean isOn(int k, String node) {
        return qmp.nodes().getOrDefault(QemuCommand.vd(k), Map.of()).containsValue(node);
    }

    private void remove(String interim) {
        qmp.deleteNodes(List.of(interim));
        daemon.remove(interim, List.of(interim));
    }
}
