package dev.belay.model.spec;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A guest's network configuration for cloud-init. In a VM specification, these fields are part of
 * the {@code cloudInit} section.
 *
 * @param refreshNetwork whether cloud-init configures the network at every boot, and so picks up a
 *     new MAC address. Empty if the VM predates this setting or a request omits it
 * @param networkConfig a network configuration in cloud-init's own format
 * @param address the first NIC's address, with its prefix length
 */
public record CloudNetwork(
        Optional<Boolean> refreshNetwork,
        Optional<String> networkConfig,
        Optional<String> address,
        Optional<String> gateway,
        List<String> dns) {
    private static final Pattern IPV6_SETTING =
            Pattern.compile("::|dhcp6|static6|ipv6_|:\\p{XDigit}{1,4}/\\d");
    private static final Pattern IPV4_SETTING =
            Pattern.compile(
                    "(?i)\\d\\.\\d{1,3}\\.\\d{1,3}\\.\\d|dhcp4\\W{1,9}(true|yes|on)|type\\W{1,9}dhcp4?\\b");

    public static final CloudNetwork NONE =
            new CloudNetwork(
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    List.of());

    public CloudNetwork {
        dns = List.copyOf(dns);
    }

    /** Returns the static address without its prefix length. */
    public Optional<String> ip() {
        return address.map(cidr -> cidr.replaceFirst("/.*", ""));
    }

    /** Returns whether {@code networkConfig} has IPv6 settings but no IPv4 settings. */
    public boolean configuresOnlyIpv6() {
        return networkConfig
                .filter(IPV6_SETTING.asPredicate().and(IPV4_SETTING.asPredicate().negate()))
                .isPresent();
    }
}
