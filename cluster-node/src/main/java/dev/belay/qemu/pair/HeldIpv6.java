package dev.belay.qemu.pair;

import dev.belay.model.Ipv6;
import dev.belay.qemu.network.Gate;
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
    private final Gate gate;
    private final List<Integer> nics;
    private final Map<Integer, FrameRelay> relays = new HashMap<>();
    private boolean isStopped;

    HeldIpv6(Replica replica, PairQmp qmp, Gate gate) {
        this.replica = replica;
        this.qmp = qmp;
        this.gate = gate;
        var all = replica.manifest().spec().nics();
        this.nics =
                IntStream.range(0, all.size())
                        .filter(k -> all.get(k).ipv6() == Ipv6.HELD)
                        .boxed()
                        .toList();
    }

    /** The name of the filter that injects tickets, and of its chardev. */
    static String filter(int nic) {
        return "held0-" + nic;
    }

    /** Call before the comparison begins. A restarted node finds the filters in place. */
    public synchronized void start() throws IOException {
        if (isStopped) {
            return;
        }
        for (int nic : nics) {
            if (relays.containsKey(nic)) {
                continue;
            }
            var socket = replica.files().filter("held" + nic);
            if (!qmp.hasObject(filter(nic))) {
                Files.deleteIfExists(socket);
                var chardev = QmpClient.arguments().put("id", filter(nic));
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
                                .put("id", filter(nic))
                                .put("netdev", "hn" + nic)
                                .put("queue", "rx")
                                .put("indev", filter(nic))
                                .put("vnet_hdr_support", true));
            }
            var tap = replica.taps().get(nic);
            gate.setIpv6(tap, Ipv6Rule.HOLD);
            relays.put(nic, FrameRelay.start(replica, tap, socket));
        }
    }

    /** Call once the guest runs without a secondary. Sends what is still held. May be repeated. */
    synchronized void stop() {
        isStopped = true;
        if (nics.isEmpty()) {
            return;
        }
        nics.forEach(nic -> gate.setIpv6(replica.taps().get(nic), Ipv6Rule.PASS));
        relays.values().forEach(FrameRelay::finish);
        relays.clear();
        var filters = nics.stream().map(HeldIpv6::filter).toList();
        qmp.removeObjects(filters);
        qmp.removeChardevs(filters);
    }
}
