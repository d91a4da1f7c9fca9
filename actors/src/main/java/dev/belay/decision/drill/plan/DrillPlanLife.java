package dev.belay.decision.drill.plan;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.drill.plan.DrillPlan.Course;
import dev.belay.decision.drill.plan.DrillPlan.Held;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillBegan;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillEnded;
import dev.belay.decision.drill.plan.DrillPlanEvent.DrillsPlanned;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/**
 * Lets one node at a time begin a drill. That it began is stored before, so whoever comes second,
 * or next after a failover, begins none.
 */
public final class DrillPlanLife {
    private DrillPlanLife() {}

    public static Decision<DrillPlanEvent, Void> decide(
            DrillPlan state, Instant at, DrillPlanInput input) {
        return switch (input) {
            case DrillPlanInput.PlanDrills(var monthly) when monthly.equals(state.monthly()) ->
                    new Ignored<>("schedule unchanged");
            case DrillPlanInput.PlanDrills(var monthly)
                    when monthly.filter(time -> !time.exists()).isPresent() ->
                    new Rejected<>(
                            Reason.UNSUPPORTED,
                            "Invalid time of day or unknown time zone '%s'"
                                    .formatted(monthly.get().zone()));
            case DrillPlanInput.PlanDrills(var monthly) -> accepted(new DrillsPlanned(at, monthly));
            case DrillPlanInput.BeginDrill(var server, var servers) ->
                    state.turn(at, servers).filter(server::equals).isPresent()
                            ? accepted(new DrillBegan(at, server))
                            : new Rejected<>(
                                    Reason.CONFLICT, "No drill is due on %s".formatted(server));
            case DrillPlanInput.TellDrill(var server, var course, var result) ->
                    accepted(new DrillEnded(at, server, course, result));
        };
    }

    private static Decision<DrillPlanEvent, Void> accepted(DrillPlanEvent event) {
        return new Accepted<>(List.of(event), List.of());
    }

    /** Exhaustive over events and free of rules. */
    public static DrillPlan apply(DrillPlan state, DrillPlanEvent event) {
        return switch (event) {
            case DrillsPlanned(var at, var monthly) -> new DrillPlan(monthly, at, state.last());
            // Whoever has to look at the last one has to until this one has gone well.
            case DrillBegan(var at, var server) ->
                    with(
                            state,
                            state.of(server)
                                    .filter(Held::needsSomebody)
                                    .map(held ->
                                            new Held(server, at, Course.OTHERWISE, held.result()))
                                    .orElse(new Held(server, at, Course.UNKNOWN, "")));
            case DrillEnded(var at, var server, var course, var result) ->
                    with(state, new Held(server, at, course, result));
        };
    }

    private static DrillPlan with(DrillPlan state, Held held) {
        return new DrillPlan(
                state.monthly(),
                state.since(),
                Stream.concat(others(state, held.server()), Stream.of(held)).toList());
    }

    private static Stream<Held> others(DrillPlan state, ServerName server) {
        return state.last().stream().filter(held -> !held.server().equals(server));
    }
}
