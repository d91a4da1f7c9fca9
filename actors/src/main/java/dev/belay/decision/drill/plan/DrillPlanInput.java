package dev.belay.decision.drill.plan;

import dev.belay.model.WireName;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/** What is said about drills. */
public sealed interface DrillPlanInput {
    /** An operator wants them at this time; empty: no longer. */
    record PlanDrills(@WireName("monthly") Optional<TimeOfDay> schedule) implements DrillPlanInput {}

    /**
     * A node wants to cut this server off, as it is its turn.
     *
     * @param servers all that there are
     */
    record BeginDrill(ServerName server, List<ServerName> servers) implements DrillPlanInput {
        public BeginDrill {
            servers = List.copyOf(servers);
        }
    }

    /** The node that watched a drill tells what came of it. */
    @WireName("TellDrill") record RecordDrillResult(ServerName server, @WireName("course") Verdict verdict, String result) implements DrillPlanInput {}
}
