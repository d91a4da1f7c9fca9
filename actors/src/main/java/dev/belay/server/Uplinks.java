package dev.belay.server;

import dev.belay.decision.server.Uplink;
import dev.belay.decision.server.UplinkFailover;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * Inspects and reconfigures the uplinks (NICs) that connect this server's bridges to the network on
 * which clients reach the VMs. In an uplink failover, a server with a failed uplink (the borrower)
 * tunnels its guest traffic through another server (the lender). Queries return quickly. Changes
 * are idempotent and are applied in the order requested.
 */
public interface Uplinks {
    /** Returns all bridges on this server except those that Belay uses internally. */
    Set<String> bridges();

    Uplink inspect(String bridge);

    /** Adds a listener that is called, on any thread, whenever an uplink may have changed. */
    void addChangeListener(Runnable listener);

    /**
     * Returns the failovers that an earlier node process left in place. This server may be the
     * borrower or the lender.
     */
    CompletionStage<List<UplinkFailover>> existingFailovers();

    /** Prepares for {@link #rerouteGuests} without affecting the guests. */
    CompletionStage<Void> prepareReroute(UplinkFailover failover);

    /**
     * Routes guest traffic through the lender, for the bridge that {@code failover} names. A
     * repeated call also reroutes guests that were added in the meantime.
     */
    CompletionStage<Void> rerouteGuests(UplinkFailover failover);

    /** Reconnects all rerouted guests to their original bridge. */
    CompletionStage<Void> restoreGuestRoute(String bridge);

    /** Connects the borrowing server's guests to this server's bridge. */
    CompletionStage<Void> lendUplink(UplinkFailover failover);

    CompletionStage<Void> stopLendingUplink(UplinkFailover failover);
}
