package dev.belay.feature.drill;

import dev.belay.decision.drill.Drill;
import dev.belay.decision.status.Fate;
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
 * @param asForecast empty until it is over
 */
public record DrillView(
        ServerName server,
        Optional<Drill.Stage> stage,
        Optional<Instant> startedAt,
        Optional<Boolean> asForecast,
        String sentence,
        Optional<Long> secondsLeft,
        List<TrialView> vms) {
    public record TrialView(VmName vm, Fate forecast, Optional<Drill.Measured> measured) {}

    static DrillView of(Drill drill) {
        return new DrillView(
                drill.server(),
                Optional.of(drill.stage()),
                Optional.of(drill.startedAt()),
                Optional.of(drill.isAsForecast()).filter(_ -> drill.stage().isOver()),
                drill.sentence(),
                Optional.of(
                                Math.max(
                                        0,
                                        Duration.between(
                                                        Instant.now(),
                                                        drill.startedAt().plus(DrillActor.LENGTH))
                                                .toSeconds()))
                        .filter(_ -> drill.stage() == Drill.Stage.CUT),
                drill.trials().stream()
                        .map(trial ->
                                new TrialView(
                                        trial.forecast().vm(), trial.forecast(), trial.measured()))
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
