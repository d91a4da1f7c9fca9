package dev.belay.decision.drill.plan;

import dev.belay.decision.drill.plan.DrillPlan.Course;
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
     * @param monthly empty: no longer
     */
    record DrillsPlanned(Instant at, Optional<TimeOfDay> monthly) implements DrillPlanEvent {}

    /** A server has its turn, and one node cuts it off. */
    record DrillBegan(Instant at, ServerName server) implements DrillPlanEvent {}

    /** A drill is over, also one that a person began, or there was none after all. */
    record DrillEnded(Instant at, ServerName server, Course course, String result)
            implements DrillPlanEvent {}
}
