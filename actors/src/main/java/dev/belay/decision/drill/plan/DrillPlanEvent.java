package dev.belay.decision.drill.plan;

import dev.belay.model.WireName;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.Optional;

/** What happened to drills, as stored for ever. */
public sealed interface DrillPlanEvent extends JournalEvent {
    /**
     * Somebody wants drills.
     *
     * @param schedule empty: no longer
     */
    record DrillsPlanned(Instant at, @WireName("monthly") Optional<TimeOfDay> schedule) implements DrillPlanEvent {}

    /** A server has its turn, and one node cuts it off. */
    record DrillBegan(Instant at, ServerName server) implements DrillPlanEvent {}

    /** A drill is over, also one that a person began, or there was none after all. */
    record DrillEnded(Instant at, ServerName server, @WireName("course") Verdict verdict, String result)
            implements DrillPlanEvent {}
}
