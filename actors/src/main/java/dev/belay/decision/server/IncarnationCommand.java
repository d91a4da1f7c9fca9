package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/**
 * A side effect of {@link IncarnationStateMachine}, which manages this server's incarnation
 * (generation number).
 */
public sealed interface IncarnationCommand {
    /**
     * Stores the incarnation on disk before any later command runs.
     *
     * @param cleanedUp true if all processes of the incarnation have been killed and cannot start
     *     again
     */
    record Persist(Incarnation incarnation, boolean cleanedUp) implements IncarnationCommand {}

    /** Selects the incarnation whose lease the node renews from now on. */
    record SetLeaseRenewal(Incarnation incarnation) implements IncarnationCommand {
        /** Stops renewing any lease. */
        public static final SetLeaseRenewal STOP = new SetLeaseRenewal(Incarnation.NONE);
    }

    /**
     * Requests admission from the server's entity (the cluster-wide actor that manages the server).
     */
    record Join(Incarnation lastIncarnation, boolean cleanedUp) implements IncarnationCommand {}

    /**
     * Tries again to discover the VMs that run on this server. The reply is {@link
     * IncarnationInput.Reattached}.
     */
    record Reattach() implements IncarnationCommand {}

    /**
     * Kills and discards all replicas (VM processes). The reply is {@link
     * IncarnationInput.CleanupCompleted} or {@link IncarnationInput.CleanupFailed}.
     *
     * @param isNewToCluster true if the journal has no record of this server. Any VM disks on the
     *     server then belong to an earlier cluster, and must be set aside before admission.
     */
    record KillAllReplicas(Incarnation upTo, boolean isNewToCluster) implements IncarnationCommand {
        public KillAllReplicas(Incarnation upTo) {
            this(upTo, false);
        }
    }

    /** Powers off every guest. The reply is {@link IncarnationInput.GuestsShutDown}. */
    record ShutDownGuests() implements IncarnationCommand {}

    /**
     * Notifies the server's entity that this incarnation has ended, and that the server will not
     * rejoin until it reboots.
     */
    record SignOff(Incarnation incarnation) implements IncarnationCommand {}
}
