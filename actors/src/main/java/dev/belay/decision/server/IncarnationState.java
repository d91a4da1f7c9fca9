package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/**
 * A server's progress in acquiring, holding and giving up its {@link Incarnation}, the generation
 * number that increases after a reboot or fencing.
 */
public sealed interface IncarnationState {
    /** Returns the newest incarnation that this server has recorded for itself. */
    Incarnation lastIncarnation();

    /**
     * The node is discovering which VMs its previous process left running.
     *
     * @param rebooted whether the server has rebooted since it received its last incarnation. If
     *     so, the server never uses that incarnation again, even if a delayed reply from the
     *     cluster confirms it.
     */
    record Reattaching(Incarnation lastIncarnation, boolean cleanedUp, boolean rebooted)
            implements IncarnationState {}

    /**
     * The server is requesting admission to the cluster.
     *
     * @param cleanedUp whether the VM processes of {@code lastIncarnation} and all earlier
     *     incarnations have been killed. Once a join request has reported the cleanup, {@code
     *     lastIncarnation} must never be used again.
     */
    record Joining(Incarnation lastIncarnation, boolean cleanedUp) implements IncarnationState {}

    /** The server is admitted, renews its lease and executes VM commands. */
    record Serving(Incarnation lastIncarnation) implements IncarnationState {}

    /**
     * The operating system is shutting down, so the server stops its VMs and accepts no new VMs.
     */
    record Leaving(Incarnation lastIncarnation) implements IncarnationState {}

    /** The server is killing its remaining VM processes before it shuts down. */
    record FinalCleanup(Incarnation lastIncarnation, boolean inProgress)
            implements IncarnationState {}

    /**
     * The server has announced its shutdown to the cluster, and does not rejoin until it reboots.
     */
    record Left(Incarnation lastIncarnation) implements IncarnationState {}

    /**
     * The server is killing all its VM processes.
     *
     * @param upTo the newest incarnation that the cleanup covers
     * @param inProgress false if the attempt failed and will be retried
     */
    record CleaningUp(Incarnation lastIncarnation, Incarnation upTo, boolean inProgress)
            implements IncarnationState {}
}
