package dev.belay.cluster.lease;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.concurrent.CompletionStage;

/**
 * Grants leases. A lease is a server's short-lived permission to run VMs, and applies to one
 * incarnation (generation number) of that server. Each verdict comes from the quorum, through a
 * linearizable read that begins after the request arrives (safety rule 8).
 */
public interface LeaseAuthority {
    enum Verdict {
        /**
         * The incarnation is the server's latest and is not fenced. The lease period starts when
         * the request was sent.
         */
        GRANTED,
        /** The incarnation is fenced or superseded, so the server must stop all its VMs. */
        FENCED,
        /**
         * The server is suspected of having failed, and the cluster is waiting for the last lease
         * to expire. The renewal is denied for now, but a later request may succeed.
         */
        @WireName("DOUBTED")
        SUSPECTED,
        /** The journal has no record that this incarnation was admitted to the cluster. */
        UNKNOWN
    }

    /**
     * Requests a lease renewal. The stage fails, and no lease is granted, if no quorum responds in
     * time.
     */
    CompletionStage<Verdict> renew(ServerName server, Incarnation incarnation);

    /** Returns whether a further request would only delay the pending one. */
    default boolean isOverloaded() {
        return false;
    }
}
