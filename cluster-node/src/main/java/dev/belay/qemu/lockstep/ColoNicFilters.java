package dev.belay.qemu.lockstep;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.PairAddress;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Sets up the QEMU network filters for lockstep (COLO). They copy the primary's incoming packets to
 * the secondary and compare the two guests' outgoing packets. All methods block.
 */
public final class ColoNicFilters {
    /**
     * QEMU connects asynchronously only if reconnecting is enabled, but an actual reconnect would
     * silently lose packets. With a delay of one day, no reconnect happens in practice.
     */
    private static final long RECONNECT_DELAY_MILLIS = 86_400_000;

    private final PairQmp qmp;
    private final PairAddress peerAddress;
    private final int nicCount;
    private final ReplicaFiles files;

    /**
     * The filter that each NIC already has. This is the TCP rewriter if this QEMU used to be a
     * secondary, and otherwise the redirector of {@link Ipv6HoldFilter}, if any.
     *
     * <p>New filters are inserted before the existing filter. Outgoing packets traverse the filter
     * list backward, so they pass the existing filter before they are compared.
     */
    private final Map<Integer, String> existingFilterIdByNic = new HashMap<>();

    public ColoNicFilters(PairQmp qmp, PairAddress peerAddress, int nicCount, ReplicaFiles files) {
        this.qmp = qmp;
        this.peerAddress = peerAddress;
        this.nicCount = nicCount;
        this.files = files;
    }

    /** Starts connecting to the secondary. Poll {@link #disconnectedChardevs} for completion. */
    public void connect() throws IOException {
        for (var nicIndex = 0; nicIndex < nicCount; nicIndex++) {
            var ports = peerAddress.nics().get(nicIndex);
            addChardev(
                    "mirror0-" + nicIndex,
                    clientBackend(inetAddress(ports.mirror()))
                            .put("reconnect-ms", RECONNECT_DELAY_MILLIS));
            addChardev(
                    "compare1-" + nicIndex,
                    clientBackend(inetAddress(ports.compare()))
                            .put("reconnect-ms", RECONNECT_DELAY_MILLIS));
            addLocalSocketPair("compare0-" + nicIndex, "compare0in-" + nicIndex, "cmp" + nicIndex);
            addLocalSocketPair(
                    "compareout-" + nicIndex, "compareout0-" + nicIndex, "out" + nicIndex);
        }
    }

    /** Adds those QEMU objects that have no effect on traffic until {@link #activate} is called. */
    public void prepare() {
        for (var nicIndex = 0; nicIndex < nicCount; nicIndex++) {
            if (qmp.hasObject(PairQemuArguments.rewriterId(nicIndex))) {
                existingFilterIdByNic.put(nicIndex, PairQemuArguments.rewriterId(nicIndex));
            } else if (qmp.hasObject(Ipv6HoldFilter.filterId(nicIndex))) {
                existingFilterIdByNic.put(nicIndex, Ipv6HoldFilter.filterId(nicIndex));
            }
        }
        runForEachNic(nicIndex ->
                Stream.of(
                        redirectorCommand(nicIndex, "redire0-", "indev", "compareout-"),
                        objectAddCommand("iothread", "iocmp-" + nicIndex, QmpClient.arguments()),
                        compareCommand(nicIndex)));
    }

    /**
     * Activates the filters. From then on, the primary's IPv4 output is held until the secondary
     * sends the same output or a checkpoint completes.
     */
    public void activate() {
        runForEachNic(nicIndex ->
                Stream.of(
                        netFilterCommand(
                                nicIndex, "filter-mirror", "m0-", "tx", "outdev", "mirror0-"),
                        redirectorCommand(nicIndex, "redire1-", "outdev", "compare0-")));
    }

    private void runForEachNic(IntFunction<Stream<Command>> commandsForNic) {
        qmp.runAll(IntStream.range(0, nicCount).boxed().flatMap(commandsForNic::apply));
    }

    /** Describes the character devices that are not currently connected to the secondary. */
    public List<String> disconnectedChardevs() {
        var chardevs = qmp.chardevs();
        return IntStream.range(0, nicCount)
                .mapToObj(PairQemuArguments::peerChardevs)
                .flatMap(List::stream)
                .map(id -> chardevs.getOrDefault(id, id + " is missing"))
                .filter(endpoint -> !endpoint.contains("<->"))
                .toList();
    }

    private void addLocalSocketPair(String listenerId, String clientId, String socketName)
            throws IOException {
        var path = files.filterSocket(socketName);
        Files.deleteIfExists(path);
        addChardev(listenerId, backend(unixAddress(path.toString()), true).put("wait", false));
        addChardev(clientId, clientBackend(unixAddress(path.toString())));
    }

    private ObjectNode inetAddress(int port) {
        var address = QmpClient.arguments().put("type", "inet");
        address.putObject("data")
                .put("host", peerAddress.host())
                .put("port", Integer.toString(port));
        return address;
    }

    private static ObjectNode unixAddress(String path) {
        var address = QmpClient.arguments().put("type", "unix");
        address.putObject("data").put("path", path);
        return address;
    }

    private static ObjectNode clientBackend(ObjectNode address) {
        return backend(address, false);
    }

    private static ObjectNode backend(ObjectNode address, boolean isListener) {
        var data = QmpClient.arguments();
        data.set("addr", address);
        return data.put("server", isListener);
    }

    private void addChardev(String id, ObjectNode data) {
        var arguments = QmpClient.arguments().put("id", id);
        arguments.putObject("backend").put("type", "socket").set("data", data);
        qmp.run("chardev-add", arguments);
    }

    private static Command compareCommand(int nicIndex) {
        return objectAddCommand(
                "colo-compare",
                "comp0-" + nicIndex,
                QmpClient.arguments()
                        .put("primary_in", "compare0in-" + nicIndex)
                        .put("secondary_in", "compare1-" + nicIndex)
                        .put("outdev", "compareout0-" + nicIndex)
                        .put("iothread", "iocmp-" + nicIndex)
                        .put("vnet_hdr_support", true));
    }

    private Command redirectorCommand(
            int nicIndex, String idPrefix, String chardevProperty, String chardevPrefix) {
        return netFilterCommand(
                nicIndex, "filter-redirector", idPrefix, "rx", chardevProperty, chardevPrefix);
    }

    private Command netFilterCommand(
            int nicIndex,
            String type,
            String idPrefix,
            String queue,
            String chardevProperty,
            String chardevPrefix) {
        var arguments =
                QmpClient.arguments()
                        .put("netdev", "hn" + nicIndex)
                        .put("queue", queue)
                        .put(chardevProperty, chardevPrefix + nicIndex)
                        .put("vnet_hdr_support", true);
        if (existingFilterIdByNic.containsKey(nicIndex)) {
            arguments
                    .put("insert", "before")
                    .put("position", "id=" + existingFilterIdByNic.get(nicIndex));
        }
        return objectAddCommand(type, idPrefix + nicIndex, arguments);
    }

    private static Command objectAddCommand(String type, String id, ObjectNode arguments) {
        return new Command("object-add", arguments.put("qom-type", type).put("id", id));
    }
}
