package dev.belay.feature.drill;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.status.Concern;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Wires up manual and monthly drills, which test failover by temporarily isolating a server. A
 * running drill appears in the cluster status as a {@link Concern}.
 */
public final class DrillFeature {
    private DrillFeature() {}

    public static Feature of(NodeContext node, DrillRunner.DrillActorGateway drillActors) {
        var settings = node.settings();
        var runner =
                new DrillRunner(
                        node.reader(),
                        settings.nodeDirectory(),
                        drillActors,
                        settings.fenceAgents().agents()::containsKey,
                        Clock.systemUTC());
        var scheduler =
                new DrillScheduler(
                        node.reader(),
                        node.entities(),
                        () -> Set.copyOf(node.versions().builds().values()).size() > 1,
                        settings.self().name(),
                        runner,
                        Clock.systemUTC());
        Supplier<List<Concern>> monitored =
                () ->
                        runner.serversInDrill().stream()
                                .filter(_ -> node.reader().isCaughtUp())
                                .map(Concern::drillInProgress)
                                .toList();
        node.statusSources().addConcernSource(monitored);
        // Belay 0.4.0 would raise an alert for it.
        node.statusSources()
                .addOwnConcernSource(() ->
                        node.reader().supports(ClusterFeature.PASSED_CHECKS)
                                ? monitored.get()
                                : List.of());
        var marker = new DrillMarker(settings.runDir());
        node.statusSources()
                .addConcernSource(() ->
                        !node.reader().isCaughtUp() && marker.isRecent()
                                ? List.of(Concern.drillInProgress(settings.self().name()))
                                : List.of());
        return new Feature(
                api -> resources(api, runner),
                new PeriodicTask("drills", "monitor drills", runner::updateRunningDrills),
                new PeriodicTask("monthly-drills", "start a scheduled drill", scheduler::poll));
    }

    public static List<Resource> resources(ApiContext api, DrillService drills) {
        return List.of(new DrillResource(api, drills), new DrillPlanResource(api));
    }
}
