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
    /** This value is below the range that is assigned to guests. */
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
        runIpAddress("add");
    }

    /**
     * Returns the server's configuration with its addresses replaced by the alternate addresses.
     */
    String applyTo(String config) {
        return config.replace('"' + lab.clusterAddress(server) + '"', '"' + clusterAddress() + '"')
                .replace(lab.api(server).getHost() + '"', clientAddress() + '"')
                .replace(lab.api(server).getHost() + ':', clientAddress() + ':');
    }

    private String clusterAddress() {
        return replaceLastOctet(lab.clusterAddress(server));
    }

    private String clientAddress() {
        return replaceLastOctet(lab.api(server).getHost());
    }

    private static String replaceLastOctet(String address) {
        return address.substring(0, address.lastIndexOf('.') + 1) + LAST_OCTET;
    }

    @Override
    public void close() throws IOException, InterruptedException {
        runIpAddress("del");
    }

    private void runIpAddress(String verb) throws IOException, InterruptedException {
        for (var address : Map.of("cl0", clusterAddress(), "br0", clientAddress()).entrySet()) {
            var process =
                    new ProcessBuilder(
                                    "ip",
                                    "-n",
                                    lab.namespace(machine),
                                    "address",
                                    verb,
                                    address.getValue() + "/24",
                                    "dev",
                                    address.getKey())
                            .inheritIO()
                            .start();
            assertThat(process.waitFor()).as("%s %s", verb, address).isZero();
        }
    }
}
