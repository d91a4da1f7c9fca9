package dev.belay.bench;

import dev.belay.bench.CostFigures.Row;
import dev.belay.bench.CostFigures.Sample;
import dev.belay.bench.Requests.Output;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.model.KernelBoot;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * What level SYSTEM costs the clients of a guest: the same requests to the same guest within a
 * minute, on two servers, and after that on one.
 */
final class Cost {
    private static final Duration WARM_UP = Duration.ofSeconds(1);
    private static final Duration SETTLING = Duration.ofSeconds(1);

    /** The governor looks twice in this time. */
    private static final Duration GOVERNING = Duration.ofSeconds(11);

    /**
     * How often checkpoints are taken.
     *
     * @param every one is taken at least this often; empty: as Belay finds best
     */
    record Pace(Optional<Duration> every) {
        String words() {
            return every.map(delay -> delay.toMillis() + " ms").orElse("governed");
        }

        /**
         * The settings of this pace. The least and the greatest delay are alike, so that it stays
         * as it is.
         */
        private String settings() {
            return every.map(delay ->
                            """

                            belay.lockstep {
                              checkpoint-delay = %1$d ms
                              checkpoint-delay-min = %1$d ms
                              checkpoint-delay-max = %1$d ms
                            }
                            """
                                    .formatted(delay.toMillis()))
                    .orElse("");
        }
    }

    /**
     * How much is measured.
     *
     * @param time how long each of the eight measurements of a pace takes
     */
    record Plan(int runs, Duration time, List<Pace> paces, LabOptions.Progress progress) {}

    /** A node's file as it was, and the pace that it has now. */
    private record Paced(String file, Pace pace) {}

    private final Plan plan;
    private final List<Row> rows = new ArrayList<>();
    private int failed;

    private Cost(Plan plan) {
        this.plan = plan;
    }

    /**
     * Measures the paces in the order of the plan. What fails is told, and does not cost the
     * others.
     */
    static CostFigures measure(Plan plan) {
        var cost = new Cost(plan);
        var left = new ArrayList<Pace>();
        for (int run = 0; run < plan.runs(); run++) {
            left.addAll(plan.paces());
        }
        while (!left.isEmpty()) {
            cost.inOneLab(left);
        }
        cost.baseline();
        return new CostFigures(cost.rows, cost.failed);
    }

    private void baseline() {
        plan.progress().say("baseline: bare QEMU");
        var boot =
                new KernelBoot(
                        System.getenv("BELAY_GUEST_KERNEL"),
                        System.getenv("BELAY_GUEST_INITRD"),
                        TestVm.KERNEL_OPTIONS + " belay.ip=" + BareColo.ADDRESS + "/24");
        try (var bare = new BareColo(128, boot, Optional.empty())) {
            PairStage.await(
                    "the guest",
                    () ->
                            !Requests.latencies(BareColo.ADDRESS, Output.IDENTICAL, WARM_UP)
                                    .isEmpty());
            var alone = new EnumMap<Output, Sample>(Output.class);
            for (var output : Output.values()) {
                alone.put(output, sample(BareColo.ADDRESS, output, plan.time()));
            }
            bare.enterLockstep();
            for (var output : Output.values()) {
                var before = bare.checkpoints();
                var pair = sample(BareColo.ADDRESS, output, plan.time());
                rows.add(
                        new Row(
                                output,
                                "bare QEMU, %d ms".formatted(before.delayMillis()),
                                required(alone, output),
                                pair,
                                bare.checkpoints().minus(before)));
            }
        } catch (IOException | RuntimeException e) {
            failed++;
            plan.progress().say("bare QEMU FAILED: " + e);
        }
    }

    /** Measures in one lab until a pace fails, which is not tried again. */
    private void inOneLab(List<Pace> left) {
        try (var stage = PairStage.set("RESTART", plan.progress())) {
            var paced = new TreeMap<String, Paced>();
            for (var output : Output.values()) {
                sample(stage.address(), output, WARM_UP);
            }
            while (!left.isEmpty()) {
                rows.addAll(rows(stage, left.getFirst(), paced));
                left.removeFirst();
            }
        } catch (IOException | RuntimeException e) {
            failed++;
            var pace = left.isEmpty() ? "cleanup" : left.removeFirst().words();
            plan.progress().say("%s FAILED: %s".formatted(pace, e));
        }
    }

    private List<Row> rows(PairStage stage, Pace pace, Map<String, Paced> paced)
            throws IOException {
        plan.progress().say("checkpoints: " + pace.words());
        set(stage, pace, paced);
        stage.raise();
        PairStage.await("lockstep statistics", () -> stage.vm().path("lockstep").isObject());
        Stage.sleep(SETTLING);
        if (pace.every().isEmpty()) {
            Requests.latencies(stage.address(), Output.IDENTICAL, GOVERNING);
        }
        var pairs = new EnumMap<Output, Sample>(Output.class);
        var checkpoints = new EnumMap<Output, Checkpoints>(Output.class);
        for (var output : Output.values()) {
            var before = Checkpoints.soFar(stage);
            pairs.put(output, sample(stage.address(), output, plan.time()));
            checkpoints.put(output, Checkpoints.since(before, stage));
        }
        stage.lower();
        Stage.sleep(SETTLING);
        var taken = new ArrayList<Row>();
        for (var output : Output.values()) {
            var row =
                    new Row(
                            output,
                            pace.words(),
                            sample(stage.address(), output, plan.time()),
                            required(pairs, output),
                            required(checkpoints, output));
            taken.add(row);
            plan.progress().say(row.words());
        }
        return taken;
    }

    private static <T> T required(Map<Output, T> all, Output output) {
        var one = all.get(output);
        if (one == null) {
            throw new LabException("no measurements for " + output);
        }
        return one;
    }

    private static Sample sample(String address, Output output, Duration time) {
        return new Sample(
                Requests.latencies(address, output, time),
                List.of(Requests.perSecond(address, output, time)));
    }

    /** Gives the pace to the server that runs the VM. Its node reads it when it starts. */
    private void set(PairStage stage, Pace pace, Map<String, Paced> paced) throws IOException {
        var server = stage.primary();
        var config = stage.lab().config(server);
        var now = paced.get(server);
        if (now == null) {
            now = new Paced(Files.readString(config), new Pace(Optional.empty()));
        }
        paced.put(server, new Paced(now.file(), pace));
        if (now.pace().equals(pace)) {
            return;
        }
        Files.writeString(config, now.file() + pace.settings());
        stage.lab().crash(server);
        stage.lab().awaitReady(PairStage.PATIENCE);
    }
}
