package dev.belay.qemu.pair;

import dev.belay.model.Ipv6;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.Ipv6Rule;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Sets up and removes {@link HeldFrames} for a primary's NICs with {@code ipv6: held}. Blocks. */
public final class HeldIpv6 {
    private final Replica replica;
    private final PairQmp qmp;
    private final PacketFilter packetFilter;
    private final List<Integer> nicIndexes;
    private final Map<Integer, FrameRelay> relays = new HashMap<>();
    private boolean isStopped;

    HeldIpv6(Replica replica, PairQmp qmp, PacketFilter packetFilter) {
        this.replica = replica;
        this.qmp = qmp;
        this.packetFilter = packetFilter;
        var nicSpecs = replica.manifest().spec().nics();
        this.nicIndexes =
                IntStream.range(0, nicSpecs.size())
                        .filter(i -> nicSpecs.get(i).ipv6() == Ipv6.HELD)
                        .boxed()
                        .toList();
    }

    /** The name of the filter that injects tickets, and of its chardev. */
    static String filterId(int nic) {
        return "held0-" + nic;
    }

    /** Call before the comparison begins. A restarted node finds the filters in place. */
    public synchronized void start() throws IOException {
        if (isStopped) {
            return;
        }
        for (int nic : nicIndexes) {
            if (relays.containsKey(nic)) {
                continue;
            }
            var socket = replica.files().filterSocket("held" + nic);
            if (!qmp.hasObject(filterId(nic))) {
                Files.deleteIfExists(socket);
                var chardev = QmpClient.arguments().put("id", filterId(nic));
                var data = chardev.putObject("backend").put("type", "socket").putObject("data");
                data.put("server", true).put("wait", false);
                data.putObject("addr")
                        .put("type", "unix")
                        .putObject("data")
                        .put("path", socket.toString());
                qmp.run("chardev-add", chardev);
                qmp.run(
                        "object-add",
                        QmpClient.arguments()
                                .put("qom-type", "filter-redirector")
                                .put("id", filterId(nic))
                                .put("netdev", "hn" + nic)
                                .put("queue", "rx")
                                .put("indev", filterId(nic))
                                .put("vnet_hdr_support", true));
            }
            var tap = replica.taps().get(nic);
            packetFilter.setIpv6(tap, Ipv6Rule.HOLD);
            relays.put(nic, FrameRelay.start(replica, tap, socket));
        }
    }

    /** Call once the guest runs without a secondary. Sends what is still held. May be repeated. */
    synchronized void stop() {
        isStopped = true;
        if (nicIndexes.isEmpty()) {
            return;
        }
        nicIndexes.forEach(nic -> packetFilter.setIpv6(replica.taps().get(nic), Ipv6Rule.PASS));
        relays.values().forEach(FrameRelay::finish);
        relays.clear();
        var filters = nicIndexes.stream().map(HeldIpv6::filterId).toList();
        qmp.removeObjects(filters);
        qmp.removeChardevs(filters);
    }
}
