package dev.belay.feature.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests which addresses an image may be downloaded from. The tests perform no name lookups and open
 * no connections.
 */
class DownloadPolicyTest {
    /**
     * The first list holds the node addresses, and the second holds the advertised API addresses.
     */
    private final DownloadPolicy policy =
            new DownloadPolicy(
                    List.of(InetAddress.ofLiteral("10.0.0.11"), InetAddress.ofLiteral("fd00::11")),
                    List.of(socketAddress("192.0.2.1", 8443)));

    private static InetSocketAddress socketAddress(String address, int port) {
        return new InetSocketAddress(InetAddress.ofLiteral(address), port);
    }

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1,loopback",
        "127.255.0.9,loopback",
        "2130706433,loopback",
        "::1,loopback",
        "::ffff:127.0.0.1,loopback",
        "::127.0.0.1,loopback",
        "0.0.0.0,wildcard",
        "0.1.2.3,wildcard",
        "::,wildcard",
        "224.0.0.1,multicast",
        "ff02::1,multicast",
        "169.254.169.254,link-local",
        "fe80::1,link-local",
        "64:ff9b::169.254.0.1,link-local",
        "fd00:ec2::254,metadata",
        "100.100.100.200,metadata",
        "10.0.0.11,node",
        "64:ff9b::10.0.0.11,node",
        "fd00::11,node"
    })
    void refusesSpecialAndNodeAddressesOnEveryPort(String address, String kind) {
        for (int port : List.of(80, 7350, 40_000)) {
            assertThat(policy.forbiddenAddressKind(socketAddress(address, port)).orElseThrow())
                    .contains(kind);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "10.0.0.12",
                "192.168.1.1",
                "203.0.113.7",
                "fd00::12",
                "2001:db8::7f00:1",
                "64:ff9b::203.0.113.7"
            })
    void allowsOrdinaryPrivateAndPublicAddresses(String address) {
        assertThat(policy.forbiddenAddressKind(socketAddress(address, 80))).isEmpty();
    }

    @Test
    void refusesAdvertisedApiAddressOnlyOnApiPort() {
        assertThat(policy.forbiddenAddressKind(socketAddress("192.0.2.1", 8443))).isPresent();
        assertThat(policy.forbiddenAddressKind(socketAddress("192.0.2.1", 443))).isEmpty();
    }

    /**
     * Java converts an IPv4-mapped literal to IPv4, but the same address from an AAAA record can
     * remain an {@code Inet6Address}.
     */
    @Test
    void treatsMappedAddressFromDnsAsIpv4() throws IOException {
        var mapped =
                Inet6Address.getByAddress(
                        "images.test",
                        HexFormat.of().parseHex("00000000000000000000ffff0a00000b"),
                        0);

        assertThat(policy.forbiddenAddressKind(new InetSocketAddress(mapped, 80)).orElseThrow())
                .contains("node");
    }
}
