package dev.belay.feature.drill;

import dev.belay.decision.drill.Drill;
import dev.belay.decision.status.VmForecast;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.server.DrillActor;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A failover drill as the API shows it. A drill temporarily isolates a server, and compares each
 * VM's forecast with the measured outcome.
 *
 * @param stage empty if this node has started no drill on the server
 * @param matchedForecast empty until the drill has finished
 * @param secondsLeft present only while the server is isolated
 */
public record DrillView(
        ServerName server,
        Optional<Drill.Stage> stage,
        Optional<Instant> startedAt,
        @WireName("asForecast") Optional<Boolean> matchedForecast,
        @WireName("sentence") String summary,
        Optional<Long> secondsLeft,
        List<VmResultView> vms) {
    public record VmResultView(
            VmName vm, VmForecast forecast, Optional<Drill.Measurement> measured) {}

    static DrillView of(Drill drill) {
        return new DrillView(
                drill.server(),
                Optional.of(drill.stage()),
                Optional.of(drill.startedAt()),
                Optional.of(drill.matchesForecast()).filter(_ -> drill.stage().isOver()),
                drill.summary(),
                Optional.of(
                                Math.max(
                                        0,
                                        Duration.between(
                                                        Instant.now(),
                                                        drill.startedAt()
                                                                .plus(
                                                                        DrillActor
                                                                                .ISOLATION_DURATION))
                                                .toSeconds()))
                        .filter(_ -> drill.stage() == Drill.Stage.ISOLATED),
                drill.vmResults().stream()
                        .map(result ->
                                new VmResultView(
                                        result.forecast().vm(),
                                        result.forecast(),
                                        result.measurement()))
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
