package dev.belay.qemu.lockstep;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.PairAddress;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairCommand;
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
     * One day, so effectively never. QEMU connects asynchronously only if reconnecting is enabled,
     * but it must not actually reconnect.
     */
    private static final long RECONNECT_DELAY_MILLIS = 86_400_000;

    private final PairQmp qmp;
    private final PairAddress peerAddress;
    private final int nicCount;
    private final ReplicaFiles files;

    /**
     * Maps each NIC to the existing filter before which the new filters are inserted. That is the
     * TCP rewriter if this QEMU used to be a secondary, and otherwise the {@link HeldIpv6} filter.
     * Outgoing packets pass through the filters from last to first, so they are compared after that
     * filter has processed them.
     */
    private final Map<Integer, String> insertBeforeByNic = new HashMap<>();

    public ColoNicFilters(PairQmp qmp, PairAddress peerAddress, int nicCount, ReplicaFiles files) {
        this.qmp = qmp;
        this.peerAddress = peerAddress;
        this.nicCount = nicCount;
        this.files = files;
    }

    /** Starts connecting to the secondary. Poll {@link #disconnectedChardevs} for completion. */
    public void connect() throws IOException {
        for (var nic = 0; nic < nicCount; nic++) {
            var ports = peerAddress.nics().get(nic);
            // The long delay prevents a reconnect, which would lose packets without any error.
            addChardev(
                    "mirror0-" + nic,
                    clientBackend(inetAddress(ports.mirror()))
                            .put("reconnect-ms", RECONNECT_DELAY_MILLIS));
            addChardev(
                    "compare1-" + nic,
                    clientBackend(inetAddress(ports.compare()))
                            .put("reconnect-ms", RECONNECT_DELAY_MILLIS));
            addLocalSocketPair("compare0-" + nic, "compare0in-" + nic, "cmp" + nic);
            addLocalSocketPair("compareout-" + nic, "compareout0-" + nic, "out" + nic);
        }
    }

    /** Adds in advance the objects that do not affect traffic until {@link #activate} is called. */
    public void prepare() {
        for (var nic = 0; nic < nicCount; nic++) {
            if (qmp.hasObject(PairCommand.rewriterId(nic))) {
                insertBeforeByNic.put(nic, PairCommand.rewriterId(nic));
            } else if (qmp.hasObject(HeldIpv6.filterId(nic))) {
                insertBeforeByNic.put(nic, HeldIpv6.filterId(nic));
            }
        }
        runForEachNic(nic ->
                Stream.of(
                        redirectorCommand(nic, "redire0-", "indev", "compareout-"),
                        objectAddCommand("iothread", "iocmp-" + nic, QmpClient.arguments()),
                        compareCommand(nic)));
    }

    /** Activates the filters. Output is then released only if it matches the secondary's. */
    public void activate() {
        runForEachNic(nic ->
                Stream.of(
                        netFilterCommand(nic, "filter-mirror", "m0-", "tx", "outdev", "mirror0-"),
                        redirectorCommand(nic, "redire1-", "outdev", "compare0-")));
    }

    private void runForEachNic(IntFunction<Stream<Command>> commandsForNic) {
        qmp.runAll(IntStream.range(0, nicCount).boxed().flatMap(commandsForNic::apply));
    }

    /** Describes the character devices that are not currently connected to the secondary. */
    public List<String> disconnectedChardevs() {
        var chardevs = qmp.chardevs();
        return IntStream.range(0, nicCount)
                .mapToObj(PairCommand::peerChardevs)
                .flatMap(List::stream)
                .map(id -> chardevs.getOrDefault(id, id + " is missing"))
                .filter(endpoint -> !endpoint.contains("<->"))
                .toList();
    }

    private void addLocalSocketPair(String server, String client, String socket)
            throws IOException {
        var path = files.filterSocket(socket);
        Files.deleteIfExists(path);
        addChardev(server, backend(unixAddress(path.toString()), true).put("wait", false));
        addChardev(client, clientBackend(unixAddress(path.toString())));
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

    private static ObjectNode backend(ObjectNode address, boolean server) {
        var data = QmpClient.arguments();
        data.set("addr", address);
        return data.put("server", server);
    }

    private void addChardev(String id, ObjectNode data) {
        var arguments = QmpClient.arguments().put("id", id);
        arguments.putObject("backend").put("type", "socket").set("data", data);
        qmp.run("chardev-add", arguments);
    }

    private static Command compareCommand(int nic) {
        return objectAddCommand(
                "colo-compare",
                "comp0-" + nic,
                QmpClient.arguments()
                        .put("primary_in", "compare0in-" + nic)
                        .put("secondary_in", "compare1-" + nic)
                        .put("outdev", "compareout0-" + nic)
                        .put("iothread", "iocmp-" + nic)
                        .put("vnet_hdr_support", true));
    }

    private Command redirectorCommand(
            int nic, String idPrefix, String direction, String chardevPrefix) {
        return netFilterCommand(nic, "filter-redirector", idPrefix, "rx", direction, chardevPrefix);
    }

    private Command netFilterCommand(
            int nic,
            String type,
            String idPrefix,
            String queue,
            String direction,
            String chardevPrefix) {
        var arguments =
                QmpClient.arguments()
                        .put("netdev", "hn" + nic)
                        .put("queue", queue)
                        .put(direction, chardevPrefix + nic)
                        .put("vnet_hdr_support", true);
        if (insertBeforeByNic.containsKey(nic)) {
            arguments.put("insert", "before").put("position", "id=" + insertBeforeByNic.get(nic));
        }
        return objectAddCommand(type, idPrefix + nic, arguments);
    }

    private static Command objectAddCommand(String type, String id, ObjectNode arguments) {
        return new Command("object-add", arguments.put("qom-type", type).put("id", id));
    }
}
