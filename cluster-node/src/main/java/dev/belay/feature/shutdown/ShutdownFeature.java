package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Phrases;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;

/** Wires up the cluster shutdown. */
public final class ShutdownFeature {
    private ShutdownFeature() {}

    public static Feature of(NodeContext node) {
        var clock = new ShutdownClock(node);
        var localPowerOff = new LocalPowerOff(node, clock);
        node.statusSources()
                .addConcernSource(() -> concerns(node.reader().state(Singletons.SHUTDOWN)));
        return new Feature(
                api -> resources(api, localPowerOff::onRequested),
                new PeriodicTask(
                        "shutdown-vms",
                        "coordinate the cluster shutdown",
                        new ShutdownDriver(node, clock)::poll),
                new PeriodicTask(
                        "shutdown-node", "take part in the cluster shutdown", localPowerOff::poll));
    }

    public static List<Resource> resources(ApiContext api, Consumer<Instant> onRequested) {
        return List.of(new ShutdownResource(api, onRequested));
    }

    private static List<Concern> concerns(ClusterShutdown shutdown) {
        return shutdown.keepsVmsStopped()
                ? List.of(
                        Concern.notice(
                                "power/cluster",
                                Concern.Kind.SERVER,
                                shutdown.hasAnyNodeReturned()
                                        ? "The cluster is waiting for its nodes after a shutdown"
                                        : "The cluster is shutting down",
                                "Nodes that are reported as down meanwhile need no repair. When the nodes have booted, %s will start again."
                                        .formatted(Phrases.count(shutdown.vms().size(), "VM")),
                                "To start them now: belay cluster shutdown --cancel"))
                : List.of();
    }
}
