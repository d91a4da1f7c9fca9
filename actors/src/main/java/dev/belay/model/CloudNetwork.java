package dev.belay.model;

import java.util.List;
import java.util.Optional;

/**
 * What cloud-init is told about the guest's network. Users write these fields inside {@code
 * cloudInit}.
 *
 * @param refreshNetwork whether it configures the network at every boot, and so follows a new MAC
 *     address. Empty for a VM created before this existed, and in a request that leaves it open
 * @param networkConfig in cloud-init's own format
 * @param address of the first NIC, with its prefix length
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
}
