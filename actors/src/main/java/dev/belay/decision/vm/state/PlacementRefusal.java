package dev.belay.decision.vm.state;

import dev.belay.decision.server.ServerExplanation;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;

/**
 * The reason why a server did not accept a VM.
 *
 * @param reportedByServer true if the server refused or is treated as having refused, for example
 *     because a start or sync failed there. Such a server is not asked again for a while. False if
 *     the reason is derived from the cluster view at each attempt.
 */
public record PlacementRefusal(
        ServerName server,
        @WireName("why") String reason,
        @WireName("asked") boolean reportedByServer) {
    /** In refusals stored by releases up to 0.2.0, the reason may begin with this text. */
    private static final String LEGACY_MAINTENANCE_PREFIX = "it is in maintenance and";

    public boolean isForMaintenance() {
        return reason.equals(ServerExplanation.maintenanceReason(server))
                || reason.startsWith(LEGACY_MAINTENANCE_PREFIX);
    }

    public boolean lacksMemory() {
        return reason.matches("only -?\\d+ MiB of \\d+ MiB free.*");
    }

    /** Returns the text that is displayed to users after the server's name. */
    public String explanation() {
        return isForMaintenance()
                ? "it is in maintenance mode until you run belay server activate " + server
                : reason;
    }
}
