package dev.belay.decision.replica;

import dev.belay.model.spec.GuestProblem;
import java.util.Optional;

/**
 * The server's local state at the moment when a replica (a VM's process on this server) handles an
 * input. {@code isProcessRunning} and {@code guestProblem} are used only for a {@link
 * dev.belay.decision.VmAction.ReplicaQuery}.
 *
 * @param hasValidLease whether the server is currently permitted to run VMs
 * @param isProcessRunning whether the hypervisor lists the replica as running
 * @param guestProblem any problem with the guest
 */
public record ReplicaContext(
        boolean hasValidLease, boolean isProcessRunning, Optional<GuestProblem> guestProblem) {}
