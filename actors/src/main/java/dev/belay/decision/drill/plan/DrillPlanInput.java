package dev.belay.decision.drill.plan;

import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Optional;

/**
 * A request to schedule or start a drill, or to record its result. A drill tests failover by
 * temporarily isolating one server.
 */
public sealed interface DrillPlanInput {
    /** Sets the drill schedule, or disables automatic drills if {@code schedule} is empty. */
    record PlanDrills(@WireName("monthly") Optional<Schedule> schedule) implements DrillPlanInput {}

    /**
     * Requests permission to isolate a server whose drill is due.
     *
     * @param servers all servers of the cluster
     */
    record BeginDrill(ServerName server, List<ServerName> servers) implements DrillPlanInput {
        public BeginDrill {
            servers = List.copyOf(servers);
        }
    }

    /** Records a drill's result. The node that monitored the drill sends this request. */
    @WireName("TellDrill")
    record RecordDrillResult(ServerName server, @WireName("course") Verdict verdict, String result)
            implements DrillPlanInput {}
}
