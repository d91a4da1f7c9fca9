package dev.belay.bench;

import dev.belay.bench.CostFigures.Sample;
import dev.belay.bench.WorkloadFigures.Row;
import dev.belay.lab.LabOptions;
import dev.belay.programs.Books;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.Regulars;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What level SYSTEM costs the clients of real programs: the same guest, on one server and then on
 * two, which loses one of them at the end.
 */
final class Workloads {
    private static final Duration SETTLING = Duration.ofSeconds(2);

    /** Belay finds the pace of checkpoints in this time. */
    private static final Duration REST = Duration.ofSeconds(10);

    private static final double PAUSE = 15;
    private static final double SLOWDOWN = 2;
    private static final double CLOCK = 1000;

    /** How many clients there are of either kind when a server loses its power ... */
    private static final int REGULARS = 4;

    /** ... and how long before and after it they are watched. */
    private static final Duration WATCHED = Duration.ofSeconds(5);

    /**
     * How much is measured.
     *
     * @param time how long each measurement takes
     */
    record Plan(
            List<Workload> works,
            boolean withPowerCut,
            Duration time,
            LabOptions.Progress progress) {}

    private record Case(Workload work, int clients) {
        private String words() {
            return "%s, clients: %d".formatted(Labels.of(work.words()), clients);
        }
    }

    private final Plan plan;
    private final PairStage stage;
    private final DebianGuest guest;
    private final List<Row> rows = new ArrayList<>();
    private final List<Figure> others = new ArrayList<>();
    private int failed;

    private Workloads(Plan plan, PairStage stage, DebianGuest guest) {
        this.plan = plan;
        this.stage = stage;
        this.guest = guest;
    }

    /** Measures all of the plan. What fails is told, and does not cost the others. */
    static WorkloadFigures measure(Plan plan) {
        plan.progress().say("starting a lab and a Debian VM");
        var guests = new ArrayList<DebianGuest>();
        Workloads workloads;
        try (var stage =
                PairStage.set(lab -> {
                    guests.add(DebianGuest.create(lab, Stage.VM, plan.progress()));
                    return guests.getFirst().address();
                })) {
            workloads = new Workloads(plan, stage, guests.getFirst());
            workloads.measure();
        }
        // After the lab is gone, so that its nodes take no CPU time.
        workloads.trying("bare QEMU", workloads::baseline);
        return new WorkloadFigures(
                List.copyOf(workloads.rows), List.copyOf(workloads.others), workloads.failed);
    }

    private void measure() {
        PairStage.await(
                "the disk to be mirrored",
                () -> stage.vm().path("protection").asText().equals("PROTECTED"));
        var alone = alone();
        stage.raise();
        trying("idle checkpoint pause", this::rest);
        for (var one : cases()) {
            trying(one.words(), () -> rows.add(inLockstep(one, alone)));
        }
        trying("guest clock", this::clock);
        if (plan.withPowerCut()) {
            trying("power cut", this::losePower);
        }
    }

    /** Puts the slowdown of each single-client workload next to that in bare QEMU's COLO. */
    private void baseline() throws IOException {
        plan.progress().say("--- baseline: bare QEMU");
        var single =
                rows.stream().filter(row -> row.clients() == 1 && row.alone().isPresent()).toList();
        if (single.isEmpty()) {
            return;
        }
        var same = new DebianGuest(guest.name(), BareColo.ADDRESS, guest.files());
        try (var bare =
                new BareColo(
                        DebianGuest.MEMORY_MIB,
                        same.boot(),
                        Optional.of(same.files().resolve("disk")))) {
            same.awaitPrograms(plan.progress());
            var alone =
                    single.stream()
                            .map(row -> Crowd.ask(same, row.work(), 1, plan.time()))
                            .toList()
                            .iterator();
            bare.enterLockstep();
            Stage.sleep(REST);
            var before = bare.checkpoints();
            Stage.sleep(REST);
            others.add(
                    WorkloadFigures.one(
                            "bare QEMU: checkpoint pause of an idle guest",
                            "ms",
                            bare.checkpoints().minus(before).pauseMillis()));
            for (var row : single) {
                var what = new Case(row.work(), 1).words();
                plan.progress().say(what);
                others.add(
                        Figure.of(
                                what + ": slowdown",
                                "x",
                                List.of(
                                        slowdown(
                                                row.work(), row.alone().orElseThrow(), row.pair())),
                                SLOWDOWN));
                var pair = Crowd.ask(same, row.work(), 1, plan.time());
                var _ = bare.checkpoints();
                others.add(
                        WorkloadFigures.one(
                                "... in bare QEMU", "x", slowdown(row.work(), alone.next(), pair)));
            }
        }
    }

    /** By throughput, or by median latency where the client sets the pace. */
    private static double slowdown(Workload work, Sample alone, Sample pair) {
        return work.pause().isZero()
                ? Figure.median(alone.perSecond()) / Figure.median(pair.perSecond())
                : Figure.median(pair.latencies()) / Figure.median(alone.latencies());
    }

    private List<Case> cases() {
        return plan.works().stream()
                .flatMap(work -> work.crowds().stream().map(clients -> new Case(work, clients)))
                .toList();
    }

    @FunctionalInterface
    private interface Part {
        void run() throws IOException;
    }

    private void trying(String what, Part part) {
        try {
            part.run();
        } catch (IOException | RuntimeException e) {
            failed++;
            plan.progress().say("%s FAILED: %s".formatted(what, e.getMessage()));
        }
    }

    private Map<Case, Sample> alone() {
        plan.progress().say("--- at level RESTART");
        var samples = new HashMap<Case, Sample>();
        for (var one : cases()) {
            plan.progress().say(one.words());
            trying(
                    one.words(),
                    () ->
                            samples.put(
                                    one, Crowd.ask(guest, one.work(), one.clients(), plan.time())));
        }
        return samples;
    }

    private void rest() {
        plan.progress().say("--- at level SYSTEM");
        Stage.sleep(REST);
        var before = Checkpoints.soFar(stage);
        Stage.sleep(REST);
        others.add(
                Figure.of(
                        "a guest at rest pauses for a checkpoint",
                        "ms",
                        List.of(Checkpoints.since(before, stage).pauseMillis()),
                        PAUSE));
    }

    private Row inLockstep(Case one, Map<Case, Sample> alone) throws IOException {
        stage.awaitLockstep();
        var before = Checkpoints.soFar(stage);
        var sample = Crowd.ask(guest, one.work(), one.clients(), plan.time());
        var checkpoints = Checkpoints.since(before, stage);
        var row =
                new Row(
                        one.work(),
                        one.clients(),
                        Optional.ofNullable(alone.get(one)),
                        sample,
                        checkpoints,
                        clockBehind());
        plan.progress().say(row.words());
        return row;
    }

    private Duration clockBehind() throws IOException {
        try (var database = new DatabaseReader(guest)) {
            return database.clockBehind();
        }
    }

    private void clock() throws IOException {
        others.add(
                Figure.of(
                        "the guest's clock is off after that",
                        "ms",
                        List.of((double) clockBehind().abs().toMillis()),
                        CLOCK));
    }

    /** The first server loses its power while clients hold connections to the guest. */
    private void losePower() throws IOException {
        stage.awaitLockstep();
        var server = stage.primary();
        try (var regulars = new Regulars(guest, REGULARS)) {
            Stage.sleep(WATCHED);
            regulars.forget();
            plan.progress().say("cutting power to %s".formatted(server));
            stage.lab().kill(server);
            Stage.sleep(WATCHED);
            regulars.awaitReplies();
            var books = regulars.settle();
            addPowerCut(regulars, books);
        }
    }

    private void addPowerCut(Regulars regulars, Books books) {
        others.add(wait("HTTPS", regulars.web()));
        others.add(wait("data base", regulars.database()));
        others.add(none("connections lost, or replies wrong", faults(regulars)));
        others.add(
                none(
                        "transactions missing or repeated, of %d acknowledged"
                                .formatted(books.acknowledged()),
                        books.missing() + books.repeated() + books.unasked()));
        others.add(
                none(
                        "sums of the data base that differ from the first",
                        books.sums().stream()
                                .filter(sum -> !sum.equals(books.sums().getFirst()))
                                .count()));
    }

    private static Figure wait(String kind, Regulars.Service service) {
        return WorkloadFigures.one(
                "power cut: longest wait, " + kind, "ms", service.longest().toMillis());
    }

    private static long faults(Regulars regulars) {
        return List.of(regulars.web(), regulars.database()).stream()
                .mapToLong(service -> service.wrong() + service.broken().size())
                .sum();
    }

    /** A figure that should be zero. */
    private static Figure none(String what, long count) {
        return Figure.of("... " + what, "", List.of((double) count), 0);
    }
}
