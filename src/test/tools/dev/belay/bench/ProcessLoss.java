package dev.belay.bench;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** What a VM notices when one process dies. */
final class ProcessLoss {
    /**
     * Longer than any lease lasts: a VM that is undisturbed for so long has had its lease renewed.
     */
    private static final Duration LEASE_AND_MORE = Duration.ofMillis(4500);

    private ProcessLoss() {}

    static List<Figure> qemu(Benchmark.Plan plan) {
        var times = new ArrayList<Double>();
        try (var stage = Stage.set(Stage.options(), plan.progress())) {
            for (int run = 1; run <= plan.runs(); run++) {
                // Each run has a new VM, as one whose QEMU dies again and again is kept back.
                stage.createVm();
                stage.settle();
                var old = stage.qemu();
                var at = Instant.now();
                ProcessHandle.of(old.pid()).orElseThrow().destroyForcibly();
                times.add(stage.untilAnother(old, at));
                // Between the script that starts it and QEMU itself a process has no name.
                stage.settle();
                var now = stage.qemu().node();
                if (!now.equals(old.node())) {
                    throw new LabException(
                            "QEMU was killed on %s but restarted on a different server, %s"
                                    .formatted(old.node(), now));
                }
                plan.progress()
                        .say(
                                "QEMU killed on %s, restarted after %.0f ms"
                                        .formatted(now, times.getLast()));
                stage.deleteVm();
            }
        }
        return List.of(Figure.of("QEMU killed -> started again", "ms", times, 150));
    }

    static List<Figure> node(Benchmark.Plan plan) {
        var disturbed = 0;
        var ready = new ArrayList<Double>();
        var runs = 2 * plan.runs();
        try (var stage = Stage.set(Stage.options(), plan.progress())) {
            stage.createVm();
            for (int run = 1; run <= runs; run++) {
                stage.settle();
                var qemu = stage.qemu();
                var epoch = stage.epoch();
                var at = System.nanoTime();
                stage.lab().crash(qemu.node());
                stage.lab().awaitReady(qemu.node(), Duration.ofSeconds(60));
                ready.add((System.nanoTime() - at) / 1e6);
                var left = LEASE_AND_MORE.minusNanos(System.nanoTime() - at);
                Stage.sleep(left.isNegative() ? Duration.ZERO : left);
                var same =
                        stage.lab().qemus(Stage.VM).equals(List.of(qemu)) && stage.epoch() == epoch;
                disturbed += same ? 0 : 1;
                plan.progress()
                        .say(
                                "node process on %s killed: ready after %.0f ms, VM %s"
                                        .formatted(
                                                qemu.node(),
                                                ready.getLast(),
                                                same ? "undisturbed" : "DISTURBED"));
            }
        }
        return List.of(
                Figure.of("node process killed -> ready again", "ms", ready),
                Figure.of(
                        "... VMs disturbed in %d crashes".formatted(runs),
                        "VMs",
                        List.of((double) disturbed),
                        0));
    }
}
