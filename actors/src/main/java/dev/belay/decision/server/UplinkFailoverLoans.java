package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.UplinkFailoverCommand.EndLoan;
import dev.belay.decision.server.UplinkFailoverCommand.Lend;
import dev.belay.decision.server.UplinkFailoverCommand.Refuse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Tracks the other servers that tunnel guest traffic through this server's uplinks (its NICs to the
 * client network). Each such use is a loan. The borrowing server renews its request every second,
 * so the loan expires if that server fails.
 */
public record UplinkFailoverLoans(Map<UplinkFailover, Integer> pollsSinceRenewal) {
    private static final int MAX_POLLS_WITHOUT_RENEWAL = 10;

    public UplinkFailoverLoans {
        pollsSinceRenewal = Map.copyOf(pollsSinceRenewal);
    }

    /**
     * Handles a new or renewed request to use an uplink.
     *
     * @param requireGateway whether to refuse unless this server can reach the gateway
     */
    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onRequest(
            UplinkFailover failover, boolean requireGateway, Uplink uplink) {
        var loans = new HashMap<>(pollsSinceRenewal);
        var commands = new ArrayList<UplinkFailoverCommand>();
        for (var other : pollsSinceRenewal.keySet()) {
            if (hasSameSource(other, failover) && !other.equals(failover)) {
                loans.remove(other);
                commands.add(new EndLoan(other));
            }
        }
        var refusal =
                refusalReason(uplink)
                        .or(() ->
                                requireGateway && !uplink.gatewayReachable()
                                        ? Optional.of("it cannot reach the gateway either")
                                        : Optional.empty());
        if (refusal.isEmpty()) {
            loans.put(failover, 0);
            commands.add(new Lend(failover));
        } else {
            if (loans.remove(failover) != null) {
                commands.add(new EndLoan(failover));
            }
            commands.add(new Refuse(failover, refusal.get()));
        }
        return new Transition<>(new UplinkFailoverLoans(loans), commands);
    }

    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onRelease(
            UplinkFailover failover) {
        var loans = new HashMap<>(pollsSinceRenewal);
        return loans.remove(failover) == null
                ? Transition.of(this)
                : Transition.of(new UplinkFailoverLoans(loans), new EndLoan(failover));
    }

    /**
     * Ends the uplink's expired loans, or all of its loans if the uplink can no longer be lent.
     *
     * @param periodic true for the once-per-second poll, which counts toward expiry; false for a
     *     check that an event triggered
     */
    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onPoll(
            Uplink uplink, boolean periodic) {
        var loans = new HashMap<>(pollsSinceRenewal);
        var commands = new ArrayList<UplinkFailoverCommand>();
        var refusal = refusalReason(uplink);
        pollsSinceRenewal.forEach((failover, previousPolls) -> {
            if (!failover.bridge().equals(uplink.bridge())) {
                return;
            }
            int polls = previousPolls + (periodic ? 1 : 0);
            if (refusal.isPresent()) {
                loans.remove(failover);
                commands.add(new EndLoan(failover));
                commands.add(new Refuse(failover, refusal.get()));
            } else if (polls > MAX_POLLS_WITHOUT_RENEWAL) {
                loans.remove(failover);
                commands.add(new EndLoan(failover));
            } else {
                loans.put(failover, polls);
            }
        });
        return new Transition<>(new UplinkFailoverLoans(loans), commands);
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

    private static boolean hasSameSource(UplinkFailover failover, UplinkFailover other) {
        return failover.bridge().equals(other.bridge()) && failover.from().equals(other.from());
    }
}
