package dev.belay.feature.server;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.http.Caller;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The API's view of a server in maintenance mode. All VMs are evacuated from such a server.
 *
 * @param restartVms whether VMs that cannot be live-migrated may be restarted elsewhere
 * @param empty whether evacuation is complete: no VM is on the server or migrating to it, and the
 *     evacuated VMs run elsewhere
 * @param unprotected the VMs that have no standby copy because this server is in maintenance mode
 */
public record MaintenanceView(
        Instant since,
        boolean restartVms,
        boolean empty,
        List<VmEvacuationStatus> remaining,
        List<VmName> unprotected) {

    static Optional<MaintenanceView> of(NodeInfo node, ClusterReader reader) {
        return node.server()
                .flatMap(state ->
                        state instanceof Registered registered
                                ? Optional.of(registered)
                                : Optional.empty())
                .flatMap(server -> of(server, reader));
    }

    private static Optional<MaintenanceView> of(Registered server, ClusterReader reader) {
        return server.maintenance()
                .map(maintenance -> {
                    var vms = reader.vms();
                    var remaining = VmEvacuationStatus.of(server, maintenance, vms, reader.view());
                    return new MaintenanceView(
                            maintenance.since(),
                            maintenance.restartVms(),
                            remaining.isEmpty(),
                            remaining,
                            VmEvacuationStatus.unprotectedVms(server.server().name(), vms));
                });
    }

    MaintenanceView filterFor(Caller caller) {
        return new MaintenanceView(
                since,
                restartVms,
                empty,
                remaining.stream().filter(status -> caller.canAccess(status.vm())).toList(),
                unprotected.stream().filter(caller::canAccess).toList());
    }

    String describe(ServerName server) {
        return "It is in maintenance mode and accepts no VMs (to exit: belay server activate %s). %s"
                .formatted(server, describeProgress());
    }

    private String describeProgress() {
        if (empty) {
            return "Evacuation is complete.";
        }
        long blockedCount = remaining.stream().filter(status -> !status.inProgress()).count();
        return blockedCount == 0
                ? "VMs that the evacuation is waiting for: %d.".formatted(remaining.size())
                : "VMs that are still on this server, or have left it but are not running yet: %d (%d requiring manual action)."
                        .formatted(remaining.size(), blockedCount);
    }
}
