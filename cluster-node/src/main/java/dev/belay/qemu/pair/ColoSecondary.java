package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.PairAddress;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;

/** The second of a pair, which waits for its primary. Blocks. */
public final class ColoSecondary {
    private static final int PORT_ATTEMPTS = 5;

    private final QemuSettings settings;
    private final Replica replica;
    private final int nics;
    private final int disks;

    public ColoSecondary(QemuSettings settings, Replica replica) {
        this.settings = settings;
        this.replica = replica;
        this.nics = replica.manifest().spec().nics().size();
        this.disks = replica.manifest().spec().disks().size();
    }

    public PairAddress listen(PairQmp qmp) {
        var host = settings.nbdAddress();
        qmp.capabilities(true, "x-colo", "return-path");
        qmp.run(
                "migrate-incoming",
                QmpClient.arguments().put("uri", PairCommand.migrationUri(host, 0)));
        var migration = qmp.run("query-migrate").path("socket-address").path(0).path("port");
        var door = openDoor(qmp, host);
        var chardevs = qmp.chardevs();
        var ports = new ArrayList<PairAddress.NicPorts>();
        for (var nic = 0; nic < nics; nic++) {
            var ids = PairCommand.secondaryChardevs(nic);
            ports.add(
                    new PairAddress.NicPorts(
                            port(chardevs.getOrDefault(ids.get(0), "")),
                            port(chardevs.getOrDefault(ids.get(1), ""))));
        }
        return new PairAddress(host, Integer.parseInt(migration.asText()), door, ports);
    }

    /** From {@code disconnected:tcp:127.0.0.1:4711,server=on}. */
    static int port(String chardev) {
        var address = chardev.split(",", 2)[0];
        var digits = address.substring(address.lastIndexOf(':') + 1);
        if (!digits.matches("\\d{1,5}")) {
            throw new HypervisorException(
                    "Cannot parse the NIC filter's port from QEMU's reply '" + chardev + "'.",
                    true);
        }
        return Integer.parseInt(digits);
    }

    /** QEMU does not tell which port it chose, so we choose; somebody may be quicker. */
    private int openDoor(PairQmp qmp, String host) {
        for (var attempt = 1; ; attempt++) {
            var port = freePort(host);
            try {
                qmp.run("nbd-server-start", address(host, port));
                for (var k = 0; k < disks; k++) {
                    qmp.run(
                            "block-export-add",
                            QmpClient.arguments()
                                    .put("type", "nbd")
                                    .put("id", PairCommand.door(k))
                                    .put("node-name", PairCommand.parent(k))
                                    .put("name", PairCommand.door(k))
                                    .put("writable", true));
                }
                return port;
            } catch (QmpException e) {
                if (attempt == PORT_ATTEMPTS || e.kind() != QmpException.Kind.REFUSED) {
                    throw new HypervisorException(
                            "The secondary of "
                                    + replica.right().vm()
                                    + " cannot listen on "
                                    + host
                                    + ": "
                                    + e.description(),
                            true);
                }
            }
        }
    }

    private static ObjectNode address(String host, int port) {
        var server = QmpClient.arguments();
        server.putObject("addr")
                .put("type", "inet")
                .putObject("data")
                .put("host", host)
                .put("port", Integer.toString(port));
        return server;
    }

    private static int freePort(String host) {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName(host))) {
            return socket.getLocalPort();
        } catch (IOException e) {
            throw new HypervisorException(
                    "Cannot allocate a port on " + host + ": " + e.getMessage(), true);
        }
    }
}
