package dev.belay.tunnel;

import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles a change of the node's address. The tunnel device has a copy of that address, which lets
 * the node bind its ports even if no NIC has the address any longer.
 */
public final class TunnelAddressCheck {
    private static final Logger LOG = LoggerFactory.getLogger(TunnelAddressCheck.class);

    private TunnelAddressCheck() {}

    /**
     * Removes earlier addresses from the device, and logs an error if no NIC has the current one.
     */
    public static void run(SystemTools tools, String address) {
        try {
            var device = NetworkInterface.getByName(TunnelDevice.NAME);
            if (device == null) {
                return;
            }
            ipv4Addresses(device)
                    .filter(other -> !other.equals(address))
                    .forEach(old ->
                            tools.run(
                                    "",
                                    List.of(
                                            "ip",
                                            "address",
                                            "del",
                                            old + "/32",
                                            "dev",
                                            TunnelDevice.NAME)));
            if (NetworkInterface.networkInterfaces()
                    .filter(nic -> !nic.getName().equals(TunnelDevice.NAME))
                    .flatMap(TunnelAddressCheck::ipv4Addresses)
                    .noneMatch(address::equals)) {
                LOG.error(
                        "no NIC has this node's address {}. If it has changed, stop the node and run: belay cluster set-address <node>=<address>",
                        address);
            }
        } catch (IOException e) {
            LOG.warn("cannot list this machine's addresses: {}", e.getMessage());
        }
    }

    private static Stream<String> ipv4Addresses(NetworkInterface nic) {
        return nic.inetAddresses()
                .filter(Inet4Address.class::isInstance)
                .map(InetAddress::getHostAddress);
    }
}
