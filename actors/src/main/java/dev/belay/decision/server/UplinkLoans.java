package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.UplinkFailoverCommand.LendUplink;
import dev.belay.decision.server.UplinkFailoverCommand.Refuse;
import dev.belay.decision.server.UplinkFailoverCommand.StopLendingUplink;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Tracks the other servers that tunnel guest traffic through this server's uplinks (its NICs to the
 * client network). Each such use is a loan, identified by the borrowing server's {@link
 * UplinkFailover}. The borrower renews its loan every second. If the borrower fails, the renewals
 * stop and the loan expires.
 */
public record UplinkLoans(Map<UplinkFailover, Integer> pollsSinceRenewal) {
    private static final int MAX_POLLS_WITHOUT_RENEWAL = 10;

    public UplinkLoans {
        pollsSinceRenewal = Map.copyOf(pollsSinceRenewal);
    }

    /**
     * Handles a new or renewed request to use an uplink.
     *
     * @param requireGateway whether to refuse unless this server can reach the gateway
     */
    public Transition<UplinkLoans, UplinkFailoverCommand> onRequest(
            UplinkFailover failover, boolean requireGateway, Uplink uplink) {
        var updatedLoans = new HashMap<>(pollsSinceRenewal);
        var commands = new ArrayList<UplinkFailoverCommand>();
        for (var other : pollsSinceRenewal.keySet()) {
            if (hasSameBorrowerAndBridge(failover, other) && !other.equals(failover)) {
                updatedLoans.remove(other);
                commands.add(new StopLendingUplink(other));
            }
        }
        var refusal =
                refusalReason(uplink)
                        .or(() ->
                                requireGateway && !uplink.gatewayReachable()
                                        ? Optional.of("it cannot reach the gateway either")
                                        : Optional.empty());
        if (refusal.isEmpty()) {
            updatedLoans.put(failover, 0);
            commands.add(new LendUplink(failover));
        } else {
            if (updatedLoans.remove(failover) != null) {
                commands.add(new StopLendingUplink(failover));
            }
            commands.add(new Refuse(failover, refusal.get()));
        }
        return new Transition<>(new UplinkLoans(updatedLoans), commands);
    }

    public Transition<UplinkLoans, UplinkFailoverCommand> onRelease(UplinkFailover failover) {
        var updatedLoans = new HashMap<>(pollsSinceRenewal);
        return updatedLoans.remove(failover) == null
                ? Transition.of(this)
                : Transition.of(new UplinkLoans(updatedLoans), new StopLendingUplink(failover));
    }

    /**
     * Ends the uplink's expired loans. If the uplink can no longer be lent, ends all of its loans.
     *
     * @param periodic whether this is the regular poll that runs every second. Extra polls do not
     *     count toward expiry.
     */
    public Transition<UplinkLoans, UplinkFailoverCommand> onPoll(Uplink uplink, boolean periodic) {
        var updatedLoans = new HashMap<>(pollsSinceRenewal);
        var commands = new ArrayList<UplinkFailoverCommand>();
        var refusal = refusalReason(uplink);
        pollsSinceRenewal.forEach((failover, previousPolls) -> {
            if (!failover.bridge().equals(uplink.bridge())) {
                return;
            }
            int polls = previousPolls + (periodic ? 1 : 0);
            if (refusal.isPresent()) {
                updatedLoans.remove(failover);
                commands.add(new StopLendingUplink(failover));
                commands.add(new Refuse(failover, refusal.get()));
            } else if (polls > MAX_POLLS_WITHOUT_RENEWAL) {
                updatedLoans.remove(failover);
                commands.add(new StopLendingUplink(failover));
            } else {
                updatedLoans.put(failover, polls);
            }
        });
        return new Transition<>(new UplinkLoans(updatedLoans), commands);
    }

    /**
     * Returns the reason not to lend the uplink, if any. An uplink of unknown health is not lent.
     */
    private static Optional<String> refusalReason(Uplink uplink) {
        return uplink.failoverBlocker()
                .or(() ->
                        uplink.health() == Health.HEALTHY
                                ? Optional.empty()
                                : Optional.of(uplink.reason()));
    }

    private static boolean hasSameBorrowerAndBridge(UplinkFailover failover, UplinkFailover other) {
        return failover.bridge().equals(other.bridge())
                && failover.uplinkBorrower().equals(other.uplinkBorrower());
    }
}
