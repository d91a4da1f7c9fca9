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
 * Whose guests use this server's bridges. Who borrows asks again each second, so one that has died
 * is forgotten.
 *
 * @param pollsSinceRenewal how many looks ago each was last asked for
 */
public record UplinkFailoverLoans(Map<UplinkFailover, Integer> pollsSinceRenewal) {
    private static final int MAX_POLLS_WITHOUT_RENEWAL = 10;

    public UplinkFailoverLoans {
        pollsSinceRenewal = Map.copyOf(pollsSinceRenewal);
    }

    /**
     * Another server asks for its guests.
     *
     * @param requireGateway only if the gateway is heard here
     */
    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onRequest(UplinkFailover failover, boolean requireGateway, Uplink uplink) {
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

    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onRelease(UplinkFailover failover) {
        var loans = new HashMap<>(pollsSinceRenewal);
        return loans.remove(failover) == null
                ? Transition.of(this)
                : Transition.of(new UplinkFailoverLoans(loans), new EndLoan(failover));
    }

    /**
     * A second has passed, or there is news.
     *
     * @param periodic one of the looks that are counted
     */
    public Transition<UplinkFailoverLoans, UplinkFailoverCommand> onPoll(Uplink uplink, boolean periodic) {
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

    /** Empty: it may be lent. What cannot be seen is not. */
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
