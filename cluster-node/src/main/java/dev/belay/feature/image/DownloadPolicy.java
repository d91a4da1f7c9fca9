package dev.belay.feature.image;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Limits server-side request forgery by restricting the addresses from which a node may download.
 * Services on the nodes and on link-local addresses often trust a client because of its address,
 * and a user-supplied URL must not exploit that trust. Other hosts on private networks are allowed.
 *
 * @param nodeAddresses the addresses of this machine and the other nodes. Every port on these
 *     addresses is forbidden, because the ports that replication uses are not fixed.
 * @param apiEndpoints the nodes' advertised API endpoints, which may be on a proxy
 */
record DownloadPolicy(List<InetAddress> nodeAddresses, List<InetSocketAddress> apiEndpoints) {
    /** The IPv6 prefixes that embed an IPv4 address: IPv4-mapped, IPv4-compatible and NAT64. */
    private static final Set<String> IPV4_EMBEDDING_PREFIXES =
            Set.of(
                    "00000000000000000000ffff",
                    "000000000000000000000000",
                    "0064ff9b0000000000000000");

    /** Cloud metadata services outside the link-local ranges. */
    private static final List<InetAddress> METADATA_ADDRESSES =
            Stream.of("100.100.100.200", "168.63.129.16", "fd00:ec2::254", "fd20:ce::254")
                    .map(InetAddress::ofLiteral)
                    .toList();

    /** Returns a description such as "a loopback address", or empty if the target is allowed. */
    Optional<String> forbiddenAddressKind(InetSocketAddress target) {
        var address = unwrapIpv4(target.getAddress());
        if (address.isLoopbackAddress()) {
            return Optional.of("a loopback address");
        }
        if (address.isLinkLocalAddress() || METADATA_ADDRESSES.contains(address)) {
            return Optional.of("a link-local or cloud metadata address");
        }
        if (address.isMulticastAddress()
                || (address instanceof Inet4Address && address.getAddress()[0] == 0)) {
            return Optional.of("a wildcard or multicast address");
        }
        return nodeAddresses.contains(address)
                        || apiEndpoints.contains(new InetSocketAddress(address, target.getPort()))
                ? Optional.of("an address of a cluster node")
                : Optional.empty();
    }

    private static InetAddress unwrapIpv4(InetAddress address) {
        var bytes = address.getAddress();
        if (bytes.length == 4
                || address.isLoopbackAddress()
                || !IPV4_EMBEDDING_PREFIXES.contains(HexFormat.of().formatHex(bytes, 0, 12))) {
            return address;
        }
        return InetAddress.ofLiteral(
                "%s.%s.%s.%s"
                        .formatted(
                                bytes[12] & 0xff,
                                bytes[13] & 0xff,
                                bytes[14] & 0xff,
                                bytes[15] & 0xff));
    }
}
