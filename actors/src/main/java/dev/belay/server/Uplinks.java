package dev.belay.server;

import dev.belay.decision.server.UplinkFailover;
import dev.belay.decision.server.Uplink;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * The ways between this server's bridges and the clients, as the kernel has them. Looks are quick.
 * What changes something is done one after the other, in the order in which it was asked for, and
 * may be asked for again.
 */
public interface Uplinks {
    /** Every bridge here but Belay's own. */
    Set<String> bridges();

    Uplink inspect(String bridge);

    /** Runs this, on any thread, whenever a look may see something new. One listener. */
    void setChangeListener(Runnable listener);

    /**
     * What an earlier process of this node left: those of its own guests, and those that it lent.
     */
    CompletionStage<List<UplinkFailover>> existingFailovers();

    /** Makes ready what {@link #rerouteGuests} needs; the guests go on as they are. */
    CompletionStage<Void> prepare(UplinkFailover failover);

    /**
     * Leads the guests on this server's bridge through the other one; also those that came since.
     */
    CompletionStage<Void> rerouteGuests(UplinkFailover failover);

    /** Leads all guests back into this bridge of theirs. */
    CompletionStage<Void> restoreGuestRoute(String bridge);

    /** Lets the other server's guests into this one's bridge. */
    CompletionStage<Void> lend(UplinkFailover failover);

    CompletionStage<Void> endLoan(UplinkFailover failover);
}
