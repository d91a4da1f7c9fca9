package dev.belay.decision.drill.plan;

import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Optional;

/**
 * A change to the {@link DrillPlan}, which holds the schedule and results of drills. A drill tests
 * failover by failing a server on purpose. These events are stored permanently.
 */
public sealed interface DrillPlanEvent extends JournalEvent {
    /**
     * The drill schedule was changed.
     *
     * @param schedule empty if automatic drills were disabled
     */
    record DrillsPlanned(Instant at, @WireName("monthly") Optional<Schedule> schedule)
            implements DrillPlanEvent {}

    /** A node started the scheduled drill for {@code server}. */
    record DrillBegan(Instant at, ServerName server) implements DrillPlanEvent {}

    /** A scheduled or manual drill finished, or was refused. */
    record DrillEnded(
            Instant at, ServerName server, @WireName("course") Verdict verdict, String result)
            implements DrillPlanEvent {}
}
