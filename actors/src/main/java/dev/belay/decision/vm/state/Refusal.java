package dev.belay.decision.vm.state;

import dev.belay.decision.server.ServerExplanation;
import dev.belay.model.ServerName;

/**
 * Why a server did not take the VM.
 *
 * @param asked the server said so itself, and is not asked again for a while; otherwise it only
 *     looks so from here
 */
public record Refusal(ServerName server, String why, boolean asked) {
    /** Releases up to 0.2.0 also stored a reason that starts like this. */
    private static final String RELEASED_MAINTENANCE = "it is in maintenance and";

    public boolean isForMaintenance() {
        return why.equals(ServerExplanation.maintained(server))
                || why.startsWith(RELEASED_MAINTENANCE);
    }

    /** Returns the reason as users see it, after the server's name. */
    public String explanation() {
        return isForMaintenance()
                ? "it is in maintenance mode until you run belay server activate " + server
                : why;
    }
}
