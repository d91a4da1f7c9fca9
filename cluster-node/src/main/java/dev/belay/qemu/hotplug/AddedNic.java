package dev.belay.qemu.hotplug;

import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.OpenFile;
import dev.belay.qemu.network.GuestNics;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** A NIC. Its output stays blocked until the next lease grant (safety rule 10). */
record AddedNic(
        Replica replica, PairQmp qmp, PacketFilter filter, String tap, VmSpec wanted, int index)
        implements Device {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    @Override
    public String description() {
        return "NIC " + wanted.nics().get(index).mac();
    }

    @Override
    public boolean isPresent() {
        return new GuestDevices(qmp).has(deviceArgs());
    }

    private List<String> deviceArgs() {
        var args = new ArrayList<String>();
        QemuCommand.addNicDevice(wanted, index, args);
        return QemuCommand.withPortableOffloads(args);
    }

    private String backendId() {
        return "hn" + index;
    }

    @Override
    public void add() throws IOException {
        var nic = wanted.nics().get(index);
        Taps.create(
                List.of(tap), replica.files().accessGrants(ReplicaFiles.Role.QEMU).isConfined());
        filter.install(List.of(tap));
        VlanPort.recreateDevices(tap, nic);
        GuestNics.attach(tap, nic);
        save(
                Stream.concat(replica.spec().nics().stream(), Stream.of(nic)).toList(),
                Stream.concat(replica.taps().stream(), Stream.of(tap)).toList());
        // A running QEMU may not open /dev/net/tun, through which it could reach other VMs' taps.
        try (var file = OpenFile.ofTap(tap)) {
            Await.result(qmp.client().passFile(backendId(), file, TIMEOUT));
        }
        qmp.run(
                "netdev_add",
                QmpClient.arguments()
                        .put("type", "tap")
                        .put("id", backendId())
                        .put("fd", backendId()));
        new GuestDevices(qmp).add(deviceArgs());
    }

    @Override
    public void undo() throws IOException {
        if (replica.taps().size() > index) {
            boolean _ =
                    qmp.tryRun("netdev_del", QmpClient.arguments().put("id", backendId()), TIMEOUT);
            boolean _ =
                    qmp.tryRun(
                            "closefd", QmpClient.arguments().put("fdname", backendId()), TIMEOUT);
            save(replica.spec().nics().subList(0, index), replica.taps().subList(0, index));
        }
        Taps.delete(List.of(tap));
        filter.uninstall(List.of(tap));
    }

    private void save(List<NicSpec> nics, List<String> taps) throws IOException {
        replica.saveDevices(Slots.withSlotsOf(wanted, replica.spec().withNics(nics)), taps);
    }
}
