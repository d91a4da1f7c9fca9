package dev.belay.qemu.lockstep;

import dev.belay.model.PairAddress;
import dev.belay.os.FreePort;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.ArrayList;
import tools.jackson.databind.node.ObjectNode;

/** Opens the ports on which a lockstep secondary waits for its primary. All methods block. */
public final class ColoSecondary {
    private static final int MAX_PORT_ATTEMPTS = 5;

    private final QemuSettings settings;
    private final Replica replica;
    private final int nicCount;
    private final int diskCount;

    public ColoSecondary(QemuSettings settings, Replica replica) {
        this.settings = settings;
        this.replica = replica;
        this.nicCount = replica.spec().nics().size();
        this.diskCount = replica.spec().disks().size();
    }

    public PairAddress listen(PairQmp qmp) {
        replica.spec()
                .uefiVariablesDiskIndex()
                .ifPresent(index ->
                        qmp.switchDiskTo(index, PairQemuArguments.checkpointedNodeName(index)));
        var host = settings.nbdAddress();
        qmp.setMigrationCapabilities(true, "x-colo", "return-path");
        // The guest repeats these rounds after every checkpoint. With none, QEMU would crash.
        qmp.run("migrate-set-parameters", QmpClient.arguments().put("announce-rounds", 1));
        qmp.run(
                "migrate-incoming",
                QmpClient.arguments().put("uri", PairQemuArguments.migrationUri(host, 0)));
        var migrationPort = qmp.run("query-migrate").path("socket-address").path(0).path("port");
        var nbdPort = startNbdServer(qmp, host);
        var chardevs = qmp.chardevs();
        var nics = new ArrayList<PairAddress.SecondaryNic>();
        for (var nicIndex = 0; nicIndex < nicCount; nicIndex++) {
            var chardevIds = PairQemuArguments.secondaryChardevs(nicIndex);
            nics.add(
                    new PairAddress.SecondaryNic(
                            parsePort(chardevs.getOrDefault(chardevIds.get(0), "")),
                            parsePort(chardevs.getOrDefault(chardevIds.get(1), "")),
                            parsePort(
                                    chardevs.getOrDefault(
                                            PairQemuArguments.markerId(nicIndex), ""))));
        }
        var relay = new PairAddress.RelayPorts(nics, LockstepHandshake.listen(qmp, host));
        return new PairAddress(host, Integer.parseInt(migrationPort.asString("")), nbdPort, relay);
    }

    /** Parses the port from a string such as {@code disconnected:tcp:127.0.0.1:4711,server=on}. */
    public static int parsePort(String chardevFilename) {
        var address = chardevFilename.split(",", 2)[0];
        var digits = address.substring(address.lastIndexOf(':') + 1);
        if (!digits.matches("\\d{1,5}")) {
            throw new HypervisorException(
                    "Cannot parse the NIC filter's port from QEMU's reply '"
                            + chardevFilename
                            + "'.",
                    true);
        }
        return Integer.parseInt(digits);
    }

    /**
     * Exports the disks and returns the NBD server's port. If the kernel assigned that port, QEMU
     * could not report it. This method therefore picks a free port itself, and retries if another
     * process takes the port first.
     */
    private int startNbdServer(PairQmp qmp, String host) {
        for (var attempt = 1; ; attempt++) {
            var port = findFreePort(host);
            try {
                qmp.run("nbd-server-start", nbdServerArguments(host, port));
                for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
                    qmp.run(
                            "block-export-add",
                            QmpClient.arguments()
                                    .put("type", "nbd")
                                    .put("id", PairQemuArguments.secondaryExportName(diskIndex))
                                    .put("node-name", PairQemuArguments.parentNodeName(diskIndex))
                                    .put("name", PairQemuArguments.secondaryExportName(diskIndex))
                                    .put("writable", true));
                }
                return port;
            } catch (QmpException e) {
                if (attempt == MAX_PORT_ATTEMPTS || e.kind() != QmpException.Kind.REFUSED) {
                    throw new HypervisorException(
                            "The secondary of "
                                    + replica.replicaId().vm()
                                    + " cannot listen on "
                                    + host
                                    + ": "
                                    + e.description(),
                            true);
                }
            }
        }
    }

    private static ObjectNode nbdServerArguments(String host, int port) {
        var arguments = QmpClient.arguments();
        arguments
                .putObject("addr")
                .put("type", "inet")
                .putObject("data")
                .put("host", host)
                .put("port", Integer.toString(port));
        return arguments;
    }

    private static int findFreePort(String host) {
        try {
            return FreePort.on(host);
        } catch (IOException e) {
            throw new HypervisorException(
                    "Cannot allocate a port on " + host + ": " + e.getMessage(), true);
        }
    }
}
