package dev.belay.model.spec;

import java.util.List;
import java.util.Optional;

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
}
