package dev.belay.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.Function;

/**
 * What clients notice when one of the two servers of a VM at level SYSTEM is lost. A run that fails
 * is told, and the next one begins in a new lab; what the others measured stays.
 */
final class LockstepLoss {
    private static final Duration SETTLING = Duration.ofSeconds(2);
    private static final int STRANGERS = 50;

    /** After so many failed runs in a row it is not bad luck. */
    private static final int GIVE_UP = 3;

    private static final int LEADER_TRIES = 6;
    private static final double MORE_WHEN_LEADING = 1200;
    private static final double AGAIN = 6000;
    private static final double STALL = 400;

    private static final String DECIDED = "committed the decision";

    private final Benchmark.Plan plan;
    private final LockstepFault fault;
    private final boolean led;
    private final List<Run> runs = new ArrayList<>();
    private List<Double> fsyncs = List.of();
    private int failed;
    private long replies;
    private long wrong;
    private DiskLines.Outcome disk = DiskLines.Outcome.NONE;
    private long unchecked;

    /**
     * What one loss cost, in ms.
     *
     * @param decided absent when the VM's arbiter was lost as well
     */
    private record Run(
            double own,
            double fresh,
            double held,
            double again,
            double stall,
            OptionalDouble decided) {}

    private LockstepLoss(Benchmark.Plan plan, LockstepFault fault, boolean led) {
        this.plan = plan;
        this.fault = fault;
        this.led = led;
    }

    /** The loss of a server while another one leads the journal, as Belay sees to. */
    static Benchmark.Measurement of(LockstepFault fault) {
        return plan -> new LockstepLoss(plan, fault, false).figures();
    }

    /** The loss of a server that leads the journal. */
    static Benchmark.Measurement ofTheLeader(LockstepFault fault) {
        return plan -> new LockstepLoss(plan, fault, true).figures();
    }

    private List<Figure> figures() {
        measure();
        if (runs.isEmpty()) {
            throw new LabException("no run succeeded");
        }
        var what = fault.words() + (led ? ", it led the journal" : "");
        var bars = led ? fault.bars().plus(MORE_WHEN_LEADING) : fault.bars();
        return List.of(
                figure(what + " -> other's output open", Run::own, bars.own())
                        .withP99(bars.ownP99()),
                figure("... a fresh connection is answered", Run::fresh, bars.fresh()),
                figure("... longest wait on a connection held open", Run::held, bars.held()),
                figure(
                        fault.losesTheServer()
                                ? "... its server ready again -> in lockstep again"
                                : "... output open -> in lockstep again",
                        Run::again,
                        AGAIN),
                figure("... longest wait on it meanwhile", Run::stall, STALL),
                count("replies wrong, lost or twice, of " + replies, "replies", wrong),
                count(
                        "acknowledged disk lines lost, of "
                                + disk.acknowledged()
                                + (unchecked == 0 ? "" : " (not checked: " + unchecked + ")"),
                        "lines",
                        disk.lost()),
                count(
                        "disk lines that are there twice, of " + disk.acknowledged(),
                        "lines",
                        disk.repeated()),
                Figure.of(
                        "... the arbiter: first sign taken up -> stored, order sent",
                        "ms",
                        runs.stream()
                                .flatMapToDouble(run -> run.decided().stream())
                                .boxed()
                                .toList(),
                        2 * Figure.median(fsyncs) + 5),
                Figure.of("... beside it: a bare fsync on this disk", "ms", fsyncs),
                count("runs that failed, of " + (runs.size() + failed), "runs", failed));
    }

    private Figure figure(String what, Function<Run, Double> value, double bar) {
        return Figure.of(what, "ms", runs.stream().map(value).toList(), bar);
    }

    /** A figure that should be zero. */
    private static Figure count(String what, String unit, long count) {
        return Figure.of("... " + what, unit, List.of((double) count), 0);
    }

    private void measure() {
        int inARow = 0;
        while (runs.size() + failed < plan.runs() && inARow < GIVE_UP) {
            inARow = inOneLab() ? 0 : inARow + 1;
        }
        if (inARow == GIVE_UP) {
            plan.progress()
                    .say(
                            GIVE_UP
                                    + " consecutive labs produced no results; skipping the remaining runs");
        }
    }

    /** Runs until one fails. Says whether any succeeded. */
    private boolean inOneLab() {
        int before = runs.size();
        try (var stage = PairStage.set("SYSTEM", plan.progress())) {
            stage.awaitLockstep();
            if (fsyncs.isEmpty()) {
                fsyncs = JournalBench.fsyncs(stage.lab().folder());
            }
            var lines = new DiskLines(stage.address());
            try (lines) {
                loseOverAndOver(stage, lines);
            } finally {
                check(lines, stage);
            }
        } catch (RuntimeException e) {
            // This catches also what nobody thought of: an hour of figures shall not go with it.
            failed++;
            plan.progress().say("%s FAILED: %s".formatted(number(), e));
        }
        return runs.size() > before;
    }

    private void loseOverAndOver(PairStage stage, DiskLines lines) {
        try (var client = new SteadyClient(stage.address())) {
            try {
                while (runs.size() + failed < plan.runs()) {
                    runs.add(lose(stage, client, lines));
                }
            } finally {
                var seen = client.seen();
                replies += seen.replies();
                wrong += seen.wrong() + (seen.broken().isPresent() ? 1 : 0);
            }
        }
    }

    /**
     * Compares the disk with what was acknowledged. The guest remembers what it wrote, so it starts
     * anew first: then it knows only what its disk holds.
     */
    private void check(DiskLines lines, PairStage stage) {
        try {
            stage.restartGuest();
            var found = lines.check();
            plan.progress().say("on the guest's disk: " + found);
            disk = disk.plus(found);
        } catch (LabException e) {
            unchecked += lines.acknowledged();
            plan.progress().say("the guest's disk could not be checked: " + e.getMessage());
        }
    }

    private String number() {
        return "run %d of %d".formatted(runs.size() + failed, plan.runs());
    }

    /**
     * The VM's first server, once the VM has been in lockstep for a while with the journal led from
     * where it shall be.
     */
    private String primaryOf(PairStage stage) {
        for (int tries = 0; tries < LEADER_TRIES; tries++) {
            stage.awaitLockstep();
            if (led) {
                stage.letPrimaryLead();
            } else {
                PairStage.await(
                        "another node to become the Raft leader", () -> !stage.primaryLeads());
            }
            Stage.sleep(SETTLING);
            if (stage.isInLockstep() && stage.primaryLeads() == led) {
                return stage.primary();
            }
        }
        throw new LabException(
                "the VM did not stay in lockstep for two seconds with the Raft leader %s"
                        .formatted(led ? "on its server" : "elsewhere"));
    }

    private Run lose(PairStage stage, SteadyClient client, DiskLines lines) {
        var primary = primaryOf(stage);
        var failovers = stage.vm().path("failovers").asInt();
        Instant at;
        double fresh;
        try (var probes = new Probes(stage.address())) {
            PairStage.await("replies on new connections", () -> probes.count() > STRANGERS);
            client.forget();
            at = fault.happen(stage, primary);
            var over = System.nanoTime();
            var began = over - Duration.between(at, Instant.now()).toNanos();
            PairStage.await(
                    "a reply on a new connection", () -> probes.again(began, over).isPresent());
            fresh = (probes.again(began, over).orElseThrow() - began) / 1e6;
        }
        var held = client.seenSoon().longest().toNanos() / 1e6;
        PairStage.await(
                "the failover report",
                () ->
                        stage.vm().path("failovers").asInt() > failovers
                                && stage.report().path("to").isTextual());
        var report = stage.report();
        var opened = heard(stage.lab(), report.path("to").asText(), at);
        client.forget();
        var back = opened;
        if (fault.losesTheServer()) {
            fault.mend(stage.lab(), primary);
            stage.lab().awaitReady(PairStage.PATIENCE);
            back = Instant.now();
        }
        stage.awaitLockstepOn(report.path("to").asText());
        var again = millis(back, Instant.now());
        var seen = client.seenSoon();
        if (!seen.isFlawless()) {
            throw new LabException(
                    "the client lost its connection or got an incorrect reply: " + seen);
        }
        if (lines.broken().isPresent()) {
            throw new LabException("the disk writer lost its connection: " + lines.broken().get());
        }
        var stall = seen.longest().toNanos() / 1e6;
        var run = new Run(millis(at, opened), fresh, held, again, stall, decided(report));
        tell(primary, run, at, report);
        return run;
    }

    /**
     * When the winner opened the guest's output, by its own log: the arbiter hears of it later, and
     * dates it by that.
     */
    private static Instant heard(Lab lab, String winner, Instant since) {
        try (var lines = Files.lines(lab.log(winner))) {
            return NodeLog.heard(lines, Stage.VM, since)
                    .orElseThrow(() ->
                            new LabException(
                                    winner + " did not log when the VM started serving clients"));
        } catch (IOException | UncheckedIOException e) {
            throw new LabException("cannot read the log of " + winner + ": " + e.getMessage(), e);
        }
    }

    private static double millis(Instant from, Instant to) {
        return Duration.between(from, to).toNanos() / 1e6;
    }

    private void tell(String primary, Run run, Instant at, JsonNode report) {
        plan.progress()
                .say(
                        "run %d of %d: %s failed: serving clients after %.0f ms, new connection after %.0f ms, longest wait %.0f ms; lockstep restored after %.0f ms, longest wait during sync %.0f ms"
                                .formatted(
                                        runs.size() + failed + 1,
                                        plan.runs(),
                                        primary,
                                        run.own(),
                                        run.fresh(),
                                        run.held(),
                                        run.again(),
                                        run.stall()));
        for (var step : report.path("steps")) {
            plan.progress()
                    .say(
                            "    %+6d ms  %-8s %s%s"
                                    .formatted(
                                            Duration.between(at, at(step)).toMillis(),
                                            step.path("where").asText(),
                                            step.path("what").asText(),
                                            step.path("tookMs").isNumber()
                                                    ? " (" + step.path("tookMs") + " ms)"
                                                    : ""));
        }
    }

    private static Instant at(JsonNode step) {
        return Instant.parse(step.path("at").asText());
    }

    private static OptionalDouble decided(JsonNode report) {
        var took = step(report, DECIDED).path("tookMs");
        return took.isNumber() ? OptionalDouble.of(took.asDouble()) : OptionalDouble.empty();
    }

    /** The first step that begins with these words; missing when none does. */
    private static JsonNode step(JsonNode report, String beginning) {
        for (var step : report.path("steps")) {
            if (step.path("what").asText().startsWith(beginning)) {
                return step;
            }
        }
        return report.path("steps").path(-1);
    }
}
