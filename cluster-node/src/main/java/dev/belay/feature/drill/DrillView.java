package dev.belay.feature.drill;

import dev.belay.model.WireName;
import dev.belay.decision.drill.Drill;
import dev.belay.decision.status.VmForecast;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.DrillActor;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The last drill of a server that the node has begun: for each VM the forecast, and what came of
 * it.
 *
 * @param stage empty: there was none
 * @param matchedForecast empty until it is over
 */
public record DrillView(
        ServerName server,
        Optional<Drill.Stage> stage,
        Optional<Instant> startedAt,
        @WireName("asForecast") Optional<Boolean> matchedForecast,
        @WireName("sentence") String summary,
        Optional<Long> secondsLeft,
        List<VmResultView> vms) {
    public record VmResultView(VmName vm, VmForecast forecast, Optional<Drill.Measurement> measured) {}

    static DrillView of(Drill drill) {
        return new DrillView(
                drill.server(),
                Optional.of(drill.stage()),
                Optional.of(drill.startedAt()),
                Optional.of(drill.isAsForecast()).filter(_ -> drill.stage().isOver()),
                drill.summary(),
                Optional.of(
                                Math.max(
                                        0,
                                        Duration.between(
                                                        Instant.now(),
                                                        drill.startedAt().plus(DrillActor.ISOLATION_DURATION))
                                                .toSeconds()))
                        .filter(_ -> drill.stage() == Drill.Stage.CUT),
                drill.vmResults().stream()
                        .map(result ->
                                new VmResultView(
                                        result.forecast().vm(), result.forecast(), result.measurement()))
                        .toList());
    }

    static DrillView none(ServerName server) {
        return new DrillView(
                server,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                "No drill for %s has been started from this node".formatted(server),
                Optional.empty(),
                List.of());
    }
}
