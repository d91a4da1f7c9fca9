package dev.belay.model;

import java.util.List;
import java.util.Optional;

/**
 * Where a VM should run: only on {@code only} (empty: anywhere), rather on {@code prefer}, rather
 * not on {@code avoid}, and rather not beside VMs with the same {@code apart} group.
 */
public record Placement(
        List<ServerName> only,
        List<ServerName> prefer,
        List<ServerName> avoid,
        Optional<String> apart) {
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
