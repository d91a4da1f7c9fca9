package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.util.Map;

/**
 * Temporarily gives a machine in a test cluster two additional IP addresses: one on the cluster
 * network and one on the client network.
 */
final class AlternateAddress implements AutoCloseable {
    /** Chosen below the guests' address range to avoid conflicts. */
    private static final String LAST_OCTET = "99";

    private final Lab lab;
    private final String server;
    private final String machine;

    /**
     * Adds the addresses.
     *
     * @param server the server whose addresses {@link #applyTo} replaces
     * @param machine the machine that gets the additional addresses
     */
    AlternateAddress(Lab lab, String server, String machine)
            throws IOException, InterruptedException {
        this.lab = lab;
        this.server = server;
        this.machine = machine;
        runIpAddressCommand("add");
    }

    /**
     * Returns the server's configuration with its addresses replaced by the alternate addresses.
     */
    String applyTo(String config) {
        return config.replace('"' + lab.clusterAddress(server) + '"', '"' + clusterAddress() + '"')
                .replace(lab.apiUri(server).getHost() + '"', clientAddress() + '"')
                .replace(lab.apiUri(server).getHost() + ':', clientAddress() + ':');
    }

    private String clusterAddress() {
        return replaceLastOctet(lab.clusterAddress(server));
    }

    private String clientAddress() {
        return replaceLastOctet(lab.apiUri(server).getHost());
    }

    private static String replaceLastOctet(String address) {
        return address.substring(0, address.lastIndexOf('.') + 1) + LAST_OCTET;
    }

    @Override
    public void close() throws IOException, InterruptedException {
        runIpAddressCommand("del");
    }

    private void runIpAddressCommand(String verb) throws IOException, InterruptedException {
        for (var deviceAndAddress :
                Map.of("cl0", clusterAddress(), "br0", clientAddress()).entrySet()) {
            var process =
                    new ProcessBuilder(
                                    "ip",
                                    "-n",
                                    lab.namespace(machine),
                                    "address",
                                    verb,
                                    deviceAndAddress.getValue() + "/24",
                                    "dev",
                                    deviceAndAddress.getKey())
                            .inheritIO()
                            .start();
            assertThat(process.waitFor()).as("%s %s", verb, deviceAndAddress).isZero();
        }
    }
}
