package dev.belay.decision.vm.state;

import dev.belay.decision.server.ServerExplanation;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;

/**
 * The reason why a server did not accept a VM.
 *
 * @param reportedByServer true if the server itself refused, in which case it is not asked again
 *     for a while; false if it was ruled out without being asked
 */
public record PlacementRefusal(
        ServerName server,
        @WireName("why") String reason,
        @WireName("asked") boolean reportedByServer) {
    /**
     * The start of an alternative wording of the maintenance reason, stored by releases up to
     * 0.2.0.
     */
    private static final String LEGACY_MAINTENANCE_PREFIX = "it is in maintenance and";

    public boolean isForMaintenance() {
        return reason.equals(ServerExplanation.maintenanceReason(server))
                || reason.startsWith(LEGACY_MAINTENANCE_PREFIX);
    }

    /** Returns the text that is displayed to users after the server's name. */
    public String explanation() {
        return isForMaintenance()
                ? "it is in maintenance mode until you run belay server activate " + server
                : reason;
    }
}
