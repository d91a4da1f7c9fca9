package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.PartFault;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** What the clients of a VM at level COMPONENT notice when a disk or an uplink fails. */
final class PartLoss {
    private static final double ERRORS = 100;
    private static final double SILENCE = 1000;
    private static final double NO_CARRIER = 300;
    private static final int WRITES = 200;

    /** What fails, where, and how long a client may wait for it. */
    private enum Loss {
        OWN_DISK("its own disk fails", PartFault.DISK_ERROR, true, ERRORS),
        OWN_DISK_HANGS("its own disk falls silent", PartFault.DISK_HANG, true, SILENCE),
        COPY("the disk with its copy fails", PartFault.DISK_ERROR, false, ERRORS),
        UPLINK("its server's uplink loses the carrier", PartFault.UPLINK_CARRIER, true, NO_CARRIER);

        private final String words;
        private final PartFault fault;
        private final boolean own;
        private final double bar;

        Loss(String words, PartFault fault, boolean own, double bar) {
            this.words = words;
            this.fault = fault;
            this.own = own;
            this.bar = bar;
        }
    }

    private PartLoss() {}

    static List<Figure> figures(Benchmark.Plan plan) {
        return Stream.of(Loss.values()).flatMap(loss -> figures(loss, plan).stream()).toList();
    }

    private static List<Figure> figures(Loss loss, Benchmark.Plan plan) {
        var written = new ArrayList<Double>();
        var answered = new ArrayList<Double>();
        long wrong;
        DiskLines.Outcome disk;
        try (var stage = PairStage.set("COMPONENT", plan.progress())) {
            var lines = new DiskLines(stage.address());
            try (lines;
                    var client = new SteadyClient(stage.address())) {
                for (int run = 1; run <= plan.runs(); run++) {
                    awaitCopy(stage);
                    var server = loss.own ? stage.primary() : stage.vm().path("secondary").asText();
                    client.forget();
                    lines.forget();
                    stage.lab().fail(server, loss.fault);
                    PairStage.await(
                            "the VM to stop using the degraded server",
                            () -> doesWithout(stage, server));
                    written.add(lines.longestMillis());
                    answered.add(client.seenSoon().longest().toNanos() / 1e6);
                    plan.progress()
                            .say(
                                    "run %d of %d: %s on %s: slowest write %.0f ms, slowest reply %.0f ms"
                                            .formatted(
                                                    run,
                                                    plan.runs(),
                                                    loss.fault,
                                                    server,
                                                    written.getLast(),
                                                    answered.getLast()));
                    stage.lab().repair(server, PartFault.Part.values());
                    // A new process trusts at once what is well again.
                    stage.lab().crash(server);
                    stage.lab().awaitReady(PairStage.PATIENCE);
                }
                var seen = client.seen();
                if (seen.broken().isPresent() || lines.broken().isPresent()) {
                    throw new LabException(
                            "a client lost its connection: " + seen + lines.broken());
                }
                wrong = seen.wrong();
            }
            stage.restartGuest();
            disk = lines.check();
        }
        return List.of(
                Figure.of(loss.words + " -> longest write", "ms", written, loss.bar),
                Figure.of("... longest wait on a connection held open", "ms", answered),
                Figure.of(
                        "... replies wrong, lost or twice", "replies", List.of((double) wrong), 0),
                Figure.of(
                        "... acknowledged lines lost or there twice, of " + disk.acknowledged(),
                        "lines",
                        List.of((double) (disk.lost() + disk.repeated())),
                        0));
    }

    /** Compares writes to the disks of two VMs in one lab, one after the other. */
    static List<Figure> cost(Benchmark.Plan plan) {
        try (var stage = PairStage.set("COMPONENT", plan.progress())) {
            awaitCopy(stage);
            var copied = writes(stage.address());
            var plain =
                    TestVm.of("plain")
                            .withDisk(TestVm.Disk.EPHEMERAL)
                            .withAwait(PairStage.PATIENCE);
            var alone = writes(stage.lab().vm(plain).address());
            return List.of(
                    Figure.of("a line written to a mirrored disk", "ms", copied),
                    Figure.of("... to an ephemeral one", "ms", alone),
                    Figure.of(
                            "... the one : the other",
                            "times",
                            List.of(Figure.median(copied) / Figure.median(alone))));
        }
    }

    private static List<Double> writes(String address) {
        try (var lines = new DiskLines(address)) {
            PairStage.await("lines", () -> lines.took().size() >= WRITES);
            return lines.took();
        }
    }

    private static void awaitCopy(PairStage stage) {
        PairStage.await(
                "the disk to be mirrored",
                () ->
                        stage.vm().path("state").asText().equals("Running")
                                && stage.vm().path("secondary").isTextual());
    }

    private static boolean doesWithout(PairStage stage, String server) {
        var vm = stage.vm();
        return !vm.path("primary").asText().equals(server)
                && !vm.path("secondary").asText().equals(server);
    }
}
