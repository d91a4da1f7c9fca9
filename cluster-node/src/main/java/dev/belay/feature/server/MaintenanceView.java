package dev.belay.feature.server;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.server.ServerState.Known;
import dev.belay.decision.vm.words.Departure;
import dev.belay.http.Caller;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * How far a server in maintenance is with getting empty.
 *
 * @param empty nothing of any VM is on it, nothing comes, and what left it runs elsewhere
 * @param unprotected VMs that run on one server only because this one takes no second copy
 */
public record MaintenanceView(
        Instant since,
        boolean restartVms,
        boolean empty,
        List<Departure> remaining,
        List<VmName> unprotected) {

    static Optional<MaintenanceView> of(NodeInfo node, ClusterReader reader) {
        return node.server()
                .flatMap(state ->
                        state instanceof Known known ? Optional.of(known) : Optional.empty())
                .flatMap(server -> of(server, reader));
    }

    private static Optional<MaintenanceView> of(Known server, ClusterReader reader) {
        return server.maintenance()
                .map(now -> {
                    var vms = reader.vms();
                    var remaining = Departure.of(server, now, vms, reader.view());
                    return new MaintenanceView(
                            now.since(),
                            now.restartVms(),
                            remaining.isEmpty(),
                            remaining,
                            Departure.unprotected(server.server().name(), vms));
                });
    }

    MaintenanceView seenBy(Caller caller) {
        return new MaintenanceView(
                since,
                restartVms,
                empty,
                remaining.stream().filter(one -> caller.mayAskFor(one.vm())).toList(),
                unprotected.stream().filter(caller::mayAskFor).toList());
    }

    String inWords(ServerName server) {
        return "It is in maintenance mode and accepts no VMs (to exit: belay server activate %s). %s"
                .formatted(server, left());
    }

    private String left() {
        if (empty) {
            return "Evacuation is complete.";
        }
        long stay = remaining.stream().filter(departure -> !departure.moves()).count();
        return stay == 0
                ? "VMs still being evacuated: %d.".formatted(remaining.size())
                : "VMs still on this server, or down since leaving it: %d (%d requiring manual action)."
                        .formatted(remaining.size(), stay);
    }
}
