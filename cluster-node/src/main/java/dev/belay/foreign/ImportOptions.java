package dev.belay.foreign;

import dev.belay.model.GuestOs;
import java.util.List;
import java.util.Optional;

/**
 * What the user adds to a description, or overrides in it.
 *
 * @param name the VM's name, or a prefix if the description has several VMs
 * @param networks each is {@code [SOURCE=]BRIDGE[:VLAN]}
 */
public record ImportOptions(
        Optional<String> name, Optional<GuestOs> guestOs, List<String> networks) {
    public ImportOptions {
        networks = List.copyOf(networks);
    }
}
