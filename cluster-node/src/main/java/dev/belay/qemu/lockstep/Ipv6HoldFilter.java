package dev.belay.qemu.lockstep;

import dev.belay.model.spec.Ipv6;
import dev.belay.qemu.network.Ipv6Rule;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Implements the NIC setting {@code ipv6: held}, which delays a lockstep primary's IPv6 output
 * until the next checkpoint. The delay is needed because COLO cannot compare that output with the
 * secondary's. This class sets up and removes the QEMU filters and relay threads; {@link
 * HeldFrames} explains the mechanism. All methods block.
 */
public final class Ipv6HoldFilter {
    private final Replica replica;
    private final PairQmp qmp;
    private final PacketFilter packetFilter;
    private final List<Integer> nicIndexes;
    private final Map<Integer, FrameRelay> relays = new HashMap<>();
    private boolean isStopped;

    public Ipv6HoldFilter(Replica replica, PairQmp qmp, PacketFilter packetFilter) {
        this.replica = replica;
        this.qmp = qmp;
        this.packetFilter = packetFilter;
        var nicSpecs = replica.spec().nics();
        this.nicIndexes =
                IntStream.range(0, nicSpecs.size())
                        .filter(i -> nicSpecs.get(i).ipv6() == Ipv6.HELD)
                        .boxed()
                        .toList();
    }

    /**
     * Returns the ID of the filter that injects frames into QEMU. The filter's chardev has the same
     * ID.
     */
    static String filterId(int nicIndex) {
        return "held0-" + nicIndex;
    }

    /**
     * Starts holding IPv6 frames. Call this before COLO starts comparing the output of the primary
     * and the secondary. After a node restart, the existing filters are reused.
     */
    public synchronized void start() throws IOException {
        if (isStopped) {
            return;
        }
        for (int nicIndex : nicIndexes) {
            if (relays.containsKey(nicIndex)) {
                continue;
            }
            var socket = replica.files().filterSocket("held" + nicIndex);
            if (!qmp.hasObject(filterId(nicIndex))) {
                Files.deleteIfExists(socket);
                var chardev = QmpClient.arguments().put("id", filterId(nicIndex));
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
                                .put("id", filterId(nicIndex))
                                .put("netdev", "hn" + nicIndex)
                                .put("queue", "rx")
                                .put("indev", filterId(nicIndex))
                                .put("vnet_hdr_support", true));
            }
            var tap = replica.taps().get(nicIndex);
            packetFilter.setIpv6Rule(tap, Ipv6Rule.HOLD);
            relays.put(nicIndex, FrameRelay.start(replica, tap, socket));
        }
    }

    /**
     * Releases all frames and stops holding new ones. Call this once the guest runs without a
     * secondary. This method is idempotent.
     */
    public synchronized void stop() {
        isStopped = true;
        if (nicIndexes.isEmpty()) {
            return;
        }
        nicIndexes.forEach(
                nicIndex -> packetFilter.setIpv6Rule(replica.taps().get(nicIndex), Ipv6Rule.PASS));
        relays.values().forEach(FrameRelay::finish);
        relays.clear();
        var filterIds = nicIndexes.stream().map(Ipv6HoldFilter::filterId).toList();
        qmp.removeObjects(filterIds);
        qmp.removeChardevs(filterIds);
    }
}
