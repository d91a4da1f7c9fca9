package dev.belay.decision.server;

/** What to do about the way of guests. All may come again. */
public sealed interface UplinkFailoverCommand {
    /**
     * Asks the other server to open its end, or to keep it open.
     *
     * @param requireGateway only if it hears the gateway, which is silent here
     */
    record RequestUplink(UplinkFailover failover, boolean requireGateway) implements UplinkFailoverCommand {}

    /** Makes this end ready meanwhile. */
    record Prepare(UplinkFailover failover) implements UplinkFailoverCommand {}

    /** Leads all guests of the bridge through it, also those that came since. */
    record RerouteGuests(UplinkFailover failover) implements UplinkFailoverCommand {}

    /** Leads them back into their own bridge. */
    record RestoreGuestRoute(String bridge) implements UplinkFailoverCommand {}

    /** Tells the other server that its end is not needed any more. */
    record ReleaseUplink(UplinkFailover failover) implements UplinkFailoverCommand {}

    /** Opens this server's end for the guests of another, and tells that one. */
    record Lend(UplinkFailover failover) implements UplinkFailoverCommand {}

    record EndLoan(UplinkFailover failover) implements UplinkFailoverCommand {}

    record Refuse(UplinkFailover failover, String reason) implements UplinkFailoverCommand {}
}
