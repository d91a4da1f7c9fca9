package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Turn;
import dev.belay.decision.server.DetourCommand.EndLoan;
import dev.belay.decision.server.DetourCommand.Lend;
import dev.belay.decision.server.DetourCommand.Refuse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Whose guests use this server's bridges. Who borrows asks again each second, so one that has died
 * is forgotten.
 *
 * @param silent how many looks ago each was last asked for
 */
public record DetourLoans(Map<Detour, Integer> silent) {
    private static final int SILENT = 10;

    public DetourLoans {
        silent = Map.copyOf(silent);
    }

    /**
     * Another server asks for its guests.
     *
     * @param ifHeard only if the gateway is heard here
     */
    public Turn<DetourLoans, DetourCommand> asked(Detour detour, boolean ifHeard, Uplink uplink) {
        var left = new HashMap<>(silent);
        var commands = new ArrayList<DetourCommand>();
        for (var other : silent.keySet()) {
            if (isForTheSame(other, detour) && !other.equals(detour)) {
                left.remove(other);
                commands.add(new EndLoan(other));
            }
        }
        var refusal =
                refusal(uplink)
                        .or(() ->
                                ifHeard && !uplink.heard()
                                        ? Optional.of("it cannot reach the gateway either")
                                        : Optional.empty());
        if (refusal.isEmpty()) {
            left.put(detour, 0);
            commands.add(new Lend(detour));
        } else {
            if (left.remove(detour) != null) {
                commands.add(new EndLoan(detour));
            }
            commands.add(new Refuse(detour, refusal.get()));
        }
        return new Turn<>(new DetourLoans(left), commands);
    }

    public Turn<DetourLoans, DetourCommand> givenBack(Detour detour) {
        var left = new HashMap<>(silent);
        return left.remove(detour) == null
                ? Turn.of(this)
                : Turn.of(new DetourLoans(left), new EndLoan(detour));
    }

    /**
     * A second has passed, or there is news.
     *
     * @param regular one of the looks that are counted
     */
    public Turn<DetourLoans, DetourCommand> looked(Uplink uplink, boolean regular) {
        var left = new HashMap<>(silent);
        var commands = new ArrayList<DetourCommand>();
        var refusal = refusal(uplink);
        silent.forEach((detour, looks) -> {
            if (!detour.bridge().equals(uplink.bridge())) {
                return;
            }
            int now = looks + (regular ? 1 : 0);
            if (refusal.isPresent()) {
                left.remove(detour);
                commands.add(new EndLoan(detour));
                commands.add(new Refuse(detour, refusal.get()));
            } else if (now > SILENT) {
                left.remove(detour);
                commands.add(new EndLoan(detour));
            } else {
                left.put(detour, now);
            }
        });
        return new Turn<>(new DetourLoans(left), commands);
    }

    /** Empty: it may be lent. What cannot be seen is not. */
    private static Optional<String> refusal(Uplink uplink) {
        return uplink.obstacle()
                .or(() ->
                        uplink.health() == Health.HEALTHY
                                ? Optional.empty()
                                : Optional.of(uplink.why()));
    }

    private static boolean isForTheSame(Detour one, Detour other) {
        return one.bridge().equals(other.bridge()) && one.from().equals(other.from());
    }
}
