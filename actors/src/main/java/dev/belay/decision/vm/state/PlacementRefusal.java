package dev.belay.decision.vm.state;

import dev.belay.model.WireName;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.model.ServerName;

/**
 * Why a server did not take the VM.
 *
 * @param reportedByServer the server said so itself, and is not asked again for a while; otherwise it only
 *     looks so from here
 */
public record PlacementRefusal(ServerName server, @WireName("why") String reason, @WireName("asked") boolean reportedByServer) {
    /** Releases up to 0.2.0 also stored a reason that starts like this. */
    private static final String LEGACY_MAINTENANCE_PREFIX = "it is in maintenance and";

    public boolean isForMaintenance() {
        return reason.equals(ServerExplanation.maintenanceReason(server))
                || reason.startsWith(LEGACY_MAINTENANCE_PREFIX);
    }

    /** Returns the reason as users see it, after the server's name. */
    public String explanation() {
        return isForMaintenance()
                ? "it is in maintenance mode until you run belay server activate " + server
                : reason;
    }
}
