package dev.belay.decision.drill.plan;

import static dev.belay.decision.Decision.accepted;
import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.drill.plan.DrillPlan.LastDrill;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillBegan;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillEnded;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillsPlanned;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * The pure state machine for scheduled drills, which rehearse a server failure. A drill is recorded
 * in the journal before it starts, so it never starts twice, even if the node that runs it fails.
 */
public final class DrillPlanStateMachine {
    private DrillPlanStateMachine() {}

    public static Decision<DrillPlanEvent, Void> decide(
            DrillPlan state, Instant at, DrillPlanInput input) {
        return switch (input) {
            case DrillPlanInput.PlanDrills(var schedule) when schedule.equals(state.schedule()) ->
                    new Ignored<>("schedule unchanged");
            case DrillPlanInput.PlanDrills(var schedule)
                    when schedule.filter(newSchedule -> !newSchedule.hasValidTime()).isPresent() ->
                    unsupported(
                            "Invalid time of day or unknown time zone '%s'"
                                    .formatted(schedule.get().zone()));
            case DrillPlanInput.PlanDrills(var schedule) ->
                    accepted(new DrillsPlanned(at, schedule));
            case DrillPlanInput.BeginDrill(var server, var servers) ->
                    state.dueServer(at, servers).filter(server::equals).isPresent()
                            ? accepted(new DrillBegan(at, server))
                            : conflict("No drill is due on %s".formatted(server));
            case DrillPlanInput.RecordDrillResult(var server, var verdict, var result) ->
                    accepted(new DrillEnded(at, server, verdict, result));
        };
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static DrillPlan apply(DrillPlan state, DrillPlanEvent event) {
        return switch (event) {
            case DrillsPlanned(var at, var schedule) ->
                    new DrillPlan(schedule, at, state.lastDrills());
            // A server whose previous drill needs attention stays flagged until the new one
            // succeeds.
            case DrillBegan(var at, var server) ->
                    withLastDrill(
                            state,
                            state.lastDrillOf(server)
                                    .filter(LastDrill::needsAttention)
                                    .map(drill ->
                                            new LastDrill(
                                                    server,
                                                    at,
                                                    Verdict.DIFFERED_FROM_FORECAST,
                                                    drill.result()))
                                    .orElse(new LastDrill(server, at, Verdict.UNKNOWN, "")));
            case DrillEnded(var at, var server, var verdict, var result) ->
                    withLastDrill(state, new LastDrill(server, at, verdict, result));
        };
    }

    private static DrillPlan withLastDrill(DrillPlan state, LastDrill drill) {
        return new DrillPlan(
                state.schedule(),
                state.scheduleSetAt(),
                Stream.concat(drillsExcept(state, drill.server()), Stream.of(drill)).toList());
    }

    private static Stream<LastDrill> drillsExcept(DrillPlan state, ServerName server) {
        return state.lastDrills().stream().filter(drill -> !drill.server().equals(server));
    }
}
