package dev.belay.importer;

import dev.belay.model.spec.GuestOs;
import java.util.List;
import java.util.Optional;

/**
 * User-supplied settings that add to or override the settings of an imported VM.
 *
 * @param name the VM's name, or a name prefix if several VMs are imported together
 * @param networks network mappings in the form {@code [SOURCE=]BRIDGE[:VLAN]}
 */
public record ImportOptions(
        Optional<String> name, Optional<GuestOs> guestOs, List<String> networks) {
    public ImportOptions {
        networks = List.copyOf(networks);
    }
}
