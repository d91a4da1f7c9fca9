package dev.belay.bench;

import dev.belay.bench.Requests.Output;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * What encryption between the nodes costs: the same VM in one lab, whose nodes first speak readably
 * and then through the tunnel.
 */
final class TunnelCost {
    private static final String ENCRYPTION = "/api/v1/cluster/encryption";
    private static final Duration SETTLING = Duration.ofSeconds(3);
    private static final double NANOS_PER_MILLI = 1e6;

    private final PairStage stage;
    private final Duration time;
    private final LabOptions.Progress progress;

    /**
     * What was measured of one way to speak, in ms each.
     *
     * @param writes to a mirrored disk, each until the guest has acknowledged it
     * @param pauses of the guest for a checkpoint, on average
     * @param gaps the longest that a client waited when the power of the VM's first server was cut
     */
    private record Costs(List<Double> writes, List<Double> pauses, List<Double> gaps) {}

    private TunnelCost(PairStage stage, Duration time, LabOptions.Progress progress) {
        this.stage = stage;
        this.time = time;
        this.progress = progress;
    }

    static List<Figure> measure(int runs, Duration time, LabOptions.Progress progress) {
        try (var stage = PairStage.set("RESTART", progress)) {
            var cost = new TunnelCost(stage, time, progress);
            var readable = cost.part("unencrypted", runs);
            progress.say("encrypting");
            stage.lab().post(ENCRYPTION);
            PairStage.await(
                    "all nodes to enable encryption",
                    () ->
                            stage.lab()
                                    .get(ENCRYPTION)
                                    .filter(state -> state.path("closed").asBoolean())
                                    .isPresent());
            var encrypted = cost.part("encrypted", runs);
            return List.of(
                    Figure.of("a mirrored write, readable", "ms", readable.writes()),
                    Figure.of("... encrypted", "ms", encrypted.writes()),
                    Figure.of("pause for a checkpoint, readable", "ms", readable.pauses()),
                    Figure.of("... encrypted", "ms", encrypted.pauses()),
                    Figure.of("longest wait at a power cut, readable", "ms", readable.gaps()),
                    Figure.of("... encrypted", "ms", encrypted.gaps()));
        }
    }

    /** Each two figures that belong together, and the second as a multiple of the first. */
    static String table(List<Figure> figures) {
        var text = new StringBuilder("unencrypted : encrypted (ratio)");
        for (int i = 0; i + 1 < figures.size(); i += 2) {
            text.append(
                    "\n%-24s  %s ms"
                            .formatted(
                                    figures.get(i).what().replace(", readable", ""),
                                    CostFigures.ratio(
                                            figures.get(i).median(), figures.get(i + 1).median())));
        }
        return text.toString();
    }

    private Costs part(String how, int runs) {
        var part = new Costs(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (int run = 0; run < runs; run++) {
            awaitCopy();
            progress.say(how + ": writes");
            part.writes().addAll(writes());
            stage.raise();
            Stage.sleep(SETTLING);
            progress.say(how + ": checkpoints");
            var before = Checkpoints.soFar(stage);
            Requests.latencies(stage.address(), Output.DIVERGING, time);
            part.pauses().add(Checkpoints.since(before, stage).pauseMillis());
            progress.say(how + ": power cut");
            part.gaps().add(gap());
            stage.lower();
        }
        return part;
    }

    private void awaitCopy() {
        PairStage.await("the disk to be mirrored", () -> stage.vm().path("secondary").isTextual());
        Stage.sleep(SETTLING);
    }

    private List<Double> writes() {
        try (var lines = new DiskLines(stage.address())) {
            Stage.sleep(time);
            lines.broken()
                    .ifPresent(why -> {
                        throw new LabException(
                                "the guest's disk service is not responding: " + why);
                    });
            return lines.took();
        }
    }

    private double gap() {
        var first = stage.primary();
        try (var lines = new DiskLines(stage.address())) {
            Stage.sleep(SETTLING);
            lines.forget();
            var at = System.nanoTime();
            stage.lab().kill(first);
            PairStage.await("the other server to take over", () -> !stage.primary().equals(first));
            Stage.sleep(SETTLING);
            lines.broken()
                    .ifPresent(why -> {
                        throw new LabException(
                                "%.0f ms after the power cut, the client lost its connection: %s"
                                        .formatted(
                                                (System.nanoTime() - at) / NANOS_PER_MILLI, why));
                    });
            return lines.longestMillis();
        } finally {
            stage.lab().start(first);
            stage.lab().awaitReady(PairStage.PATIENCE);
            stage.awaitLockstep();
        }
    }
}
