package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/**
 * An input to the local state machine that manages this server's {@link Incarnation}. An
 * incarnation is a generation number, which increases after a reboot or fencing. It is assigned by
 * the server's entity (the cluster-wide actor that manages the server).
 */
public sealed interface IncarnationInput {
    /** The hypervisor has reattached to the VMs that were running when the node process started. */
    record Reattached() implements IncarnationInput {}

    /** A periodic timer fired, so pending requests are retried. */
    record Tick() implements IncarnationInput {}

    /** The server's entity admitted this incarnation. */
    record Admitted(Incarnation incarnation) implements IncarnationInput {}

    /**
     * A command from the server's entity to terminate all processes of incarnations up to and
     * including {@code upTo}.
     *
     * @param fenced whether {@code upTo} was fenced. If this flag is false and the node is running
     *     as {@code upTo}, the command is stale: the entity sent it before receiving the node's
     *     join request. The node may then skip the cleanup.
     */
    record CleanUp(Incarnation upTo, boolean fenced) implements IncarnationInput {}

    /** All processes that Belay started on this server have terminated. */
    record CleanupCompleted() implements IncarnationInput {}

    /** Some processes could not be terminated and may still be running. */
    record CleanupFailed() implements IncarnationInput {}

    /** The quorum refused to renew this incarnation's lease. */
    record LeaseRefused(Incarnation incarnation) implements IncarnationInput {}

    /**
     * The server should leave the cluster: its operating system is shutting down, and all VMs that
     * could migrate have done so.
     */
    record Leave() implements IncarnationInput {}

    /** The attempt to shut down the remaining guests has finished. */
    record GuestsShutDown() implements IncarnationInput {}
}
