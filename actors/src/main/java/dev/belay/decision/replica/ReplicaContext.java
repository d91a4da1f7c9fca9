package dev.belay.decision.replica;

import java.util.Optional;

/**
 * The server's local state at the moment when a replica (a VM's process on this server) handles an
 * input. {@code isRunning} and {@code problem} are used only for a {@link
 * dev.belay.decision.VmAction.ReplicaQuery}.
 *
 * @param hasValidLease whether the server is currently permitted to run VMs
 * @param isRunning whether the hypervisor lists the replica as running
 * @param problem a user-facing description of any problem with the guest
 */
public record ReplicaContext(boolean hasValidLease, boolean isRunning, Optional<String> problem) {}
