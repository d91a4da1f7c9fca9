package dev.belay.model.spec;

import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Optional;

/**
 * Constraints and preferences for choosing a VM's server.
 *
 * @param only the allowed servers; if empty, all servers are allowed
 * @param prefer the servers to choose first
 * @param avoid the servers to choose last
 * @param antiAffinityGroup VMs in the same group run on different servers if possible
 */
public record Placement(
        List<ServerName> only,
        List<ServerName> prefer,
        List<ServerName> avoid,
        @Since(3) @WireName("apart") Optional<String> antiAffinityGroup) {
    public static final Placement ANYWHERE = new Placement(List.of(), List.of(), List.of());

    public Placement {
        only = List.copyOf(only);
        prefer = List.copyOf(prefer);
        avoid = List.copyOf(avoid);
    }

    public Placement(List<ServerName> only, List<ServerName> prefer, List<ServerName> avoid) {
        this(only, prefer, avoid, Optional.empty());
    }

    public boolean allows(ServerName server) {
        return only.isEmpty() || only.contains(server);
    }
}
