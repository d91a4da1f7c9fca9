package dev.belay.link;

import dev.belay.decision.link.LinkReport.NicAddress;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Lists this machine's IPv4 addresses. */
final class LocalNics {
    private static final int MAX_ADDRESSES = 256;

    private LocalNics() {}

    /** Omits loopback, and addresses without a subnet such as that of the tunnel. */
    static List<NicAddress> list() throws IOException {
        var addresses = new ArrayList<NicAddress>();
        for (var nic : NetworkInterface.networkInterfaces().toList()) {
            for (var entry : nic.getInterfaceAddresses()) {
                if (entry.getAddress() instanceof Inet4Address address
                        && !address.isLoopbackAddress()
                        && entry.getNetworkPrefixLength() < 32
                        && addresses.size() < MAX_ADDRESSES) {
                    addresses.add(
                            new NicAddress(
                                    nic.getName(),
                                    address.getHostAddress(),
                                    entry.getNetworkPrefixLength(),
                                    nic.getMTU()));
                }
            }
        }
        // Java lists a NIC's primary address last. The kernel sends probes from that one.
        return addresses.reversed();
    }

    /**
     * Detects links in one VLAN. By default, Linux answers ARP for each of its addresses on every
     * NIC, so both links can end up on one cable.
     */
    static Optional<String> findCrossedLink(
            List<NicAddress> nics, Map<String, Integer> receivingDevices) {
        for (var probe : receivingDevices.entrySet()) {
            var expected =
                    nics.stream()
                            .filter(nic -> nic.network().contains(probe.getKey()))
                            .map(NicAddress::device)
                            .toList();
            if (!expected.isEmpty()
                    && expected.stream()
                            .noneMatch(device -> mayHaveIndex(device, probe.getValue()))) {
                return Optional.of(
                        "Probes from %s do not arrive on %s, so one cable may carry two links. Put the links in separate VLANs, or set arp_ignore=1 and arp_announce=2 on all nodes."
                                .formatted(probe.getKey(), expected.getFirst()));
            }
        }
        return Optional.empty();
    }

    private static boolean mayHaveIndex(String device, int index) {
        try {
            return Files.readString(Path.of("/sys/class/net", device, "ifindex"))
                    .strip()
                    .equals(Integer.toString(index));
        } catch (IOException _) {
            return true;
        }
    }
}
