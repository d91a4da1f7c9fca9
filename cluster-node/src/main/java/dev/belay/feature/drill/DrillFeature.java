package dev.belay.feature.drill;

import dev.belay.decision.status.Concern;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.util.List;
import java.util.Set;

/** Wires up manual and monthly drills. */
public final class DrillFeature {
    private DrillFeature() {}

    public static Feature of(NodeContext node, DrillRunner.Servers servers) {
        var settings = node.settings();
        var runner =
                new DrillRunner(
                        node.reader(),
                        settings.directory(),
                        servers,
                        settings.fenceAgents().agents()::containsKey,
                        Clock.systemUTC());
        var monthly =
                new MonthlyDrills(
                        node.reader(),
                        node.entities(),
                        () -> Set.copyOf(node.versions().builds().values()).size() > 1,
                        settings.self().name(),
                        runner,
                        Clock.systemUTC());
        node.notices()
                .add(() -> runner.inProgress().stream().map(Concern::drillInProgress).toList());
        return new Feature(
                api -> resources(api, runner),
                new PeriodicTask("drills", "monitor drills", runner::look),
                new PeriodicTask("monthly-drills", "start a scheduled drill", monthly::look));
    }

    public static List<Resource> resources(ApiContext api, Drills drills) {
        return List.of(new DrillResource(api, drills), new DrillPlanResource(api));
    }
}
