package dev.belay.decision.server;

/**
 * A side effect of uplink failover. An uplink is a server's NIC to the client network. When it
 * fails, the server tunnels its guests' traffic through another server (the uplink lender). Every
 * command is idempotent.
 */
public sealed interface UplinkFailoverCommand {
    /**
     * Asks the lender to open its end of the tunnel, or to keep it open.
     *
     * @param requireGateway if true, the lender must refuse unless it can reach the gateway. This
     *     is set when the requesting server cannot reach the gateway.
     */
    record RequestUplink(UplinkFailover failover, boolean requireGateway)
            implements UplinkFailoverCommand {}

    /** Prepares the local end of the tunnel while the request is pending. */
    record PrepareTunnel(UplinkFailover failover) implements UplinkFailoverCommand {}

    /**
     * Routes the guests on the failed uplink's bridge through the tunnel, including guests that
     * start later.
     */
    record RerouteGuests(UplinkFailover failover) implements UplinkFailoverCommand {}

    /** Reconnects the guests to their local bridge. */
    record RestoreGuestRoute(String bridge) implements UplinkFailoverCommand {}

    /** Notifies the lender that the tunnel is no longer needed. */
    record ReleaseUplink(UplinkFailover failover) implements UplinkFailoverCommand {}

    /** Opens the lender's end of the tunnel, and notifies the requesting server. */
    record LendUplink(UplinkFailover failover) implements UplinkFailoverCommand {}

    record StopLendingUplink(UplinkFailover failover) implements UplinkFailoverCommand {}

    record Refuse(UplinkFailover failover, String reason) implements UplinkFailoverCommand {}
}
