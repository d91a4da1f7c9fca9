package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.util.Map;

/** An address that no node of a lab has, on both of its networks, at one of its machines. */
final class AlternateAddress implements AutoCloseable {
    /** Below those of the guests. */
    private static final String LAST_OCTET = "99";

    private final Lab lab;
    private final String server;
    private final String machine;

    /**
     * @param server whose configuration is to say that it is there
     */
    AlternateAddress(Lab lab, String server, String machine) throws IOException, InterruptedException {
        this.lab = lab;
        this.server = server;
        this.machine = machine;
        runIpAddress("add");
    }

    /** The server's configuration, were it there. */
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
