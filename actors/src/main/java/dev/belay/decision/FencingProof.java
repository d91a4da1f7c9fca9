package dev.belay.decision;

import dev.belay.model.WireName;
import java.time.Instant;

/**
 * Confirmation that an incarnation (generation) of a server no longer runs any VMs, so that they
 * can safely start elsewhere. {@link Kind#LEASE} alone proves nothing about a lockstep replica,
 * which its peer can keep running (safety rule 14), or about a replica on the only disk copy
 * (safety rule 34).
 */
public record FencingProof(Kind kind, String detail, Instant at) {
    public enum Kind {
        /**
         * The cluster stopped renewing the server's lease, and then waited for it to expire (safety
         * rule 13).
         */
        LEASE,
        /** A fence agent powered the server off and confirmed that it is off (safety rule 15). */
        AGENT,
        /** The server has rebooted, which terminates all of its VMs. */
        REBOOTED,
        /** The server confirmed that it killed all VM processes of that incarnation. */
        @WireName("CLEANED")
        VMS_TERMINATED,
        /**
         * An operator confirmed the fencing after the lease had expired. This is trusted as much as
         * a fence agent's confirmation.
         */
        @WireName("PERSON")
        OPERATOR
    }
}
