package dev.belay.decision.vm.state;

import dev.belay.decision.RefusalReason;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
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
        @WireName("asked") boolean reportedByServer,
        @Since(5) RefusalReason.Kind kind) {

    public PlacementRefusal(ServerName server, RefusalReason reason, boolean reportedByServer) {
        this(server, reason.text(), reportedByServer, reason.kind());
    }

    /** Creates a refusal that is due to neither maintenance mode nor memory. */
    public PlacementRefusal(ServerName server, String reason, boolean reportedByServer) {
        this(server, RefusalReason.other(reason), reportedByServer);
    }

    public boolean isForMaintenance() {
        return kind == RefusalReason.Kind.MAINTENANCE;
    }

    public boolean lacksMemory() {
        return kind == RefusalReason.Kind.MEMORY;
    }

    /** Returns the text that is displayed to users after the server's name. */
    public String explanation() {
        return isForMaintenance()
                ? "it is in maintenance mode until you run belay server activate " + server
                : reason;
    }
}
