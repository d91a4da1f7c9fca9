package dev.belay.link;

import dev.belay.decision.link.LinkReport.NicAddress;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.NetworkInterface;
import java.util.ArrayList;
import java.util.List;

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
}
