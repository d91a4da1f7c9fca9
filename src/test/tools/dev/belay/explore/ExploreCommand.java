package dev.belay.explore;

import dev.belay.model.Level;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** {@code belay explore}: docs/developer/explorer.md. */
@Command(
        name = "belay explore",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = {
            "Search for event orderings that violate an invariant of Belay's decision logic: exhaustively up to a depth,",
            "then in seeded random runs, in virtual time. On a violation, prints a replayable trace and exits with",
            "status 1. See docs/developer/explorer.md."
        })
public final class ExploreCommand implements Callable<Integer> {
    /** The levels that are built. */
    static final class LevelWord implements ITypeConverter<Level> {
        @Override
        public Level convert(String word) {
            return Stream.of(Level.RESTART, Level.SYSTEM)
                    .filter(level -> level.name().equalsIgnoreCase(word))
                    .findFirst()
                    .orElseThrow(() ->
                            new TypeConversionException(
                                    "must be restart or system, not '%s'".formatted(word)));
        }
    }

    @Option(
            names = "--seed",
            paramLabel = "N",
            description =
                    "Seed for the first random run. Add --runs 1 to run only this seed. Default: 1.")
    private long seed = 1;

    @Option(
            names = "--steps",
            paramLabel = "N",
            description = "Total number of random steps. Default: ${DEFAULT-VALUE}.")
    private long steps = 500_000;

    @Option(
            names = "--runs",
            paramLabel = "N",
            description = "Maximum number of random runs. Default: limited only by --steps.")
    private long runs = Long.MAX_VALUE;

    @Option(
            names = "--length",
            paramLabel = "N",
            description =
                    "Steps per random run before all faults are repaired. Default: ${DEFAULT-VALUE}.")
    private int length = 1500;

    @Option(
            names = "--servers",
            paramLabel = "K",
            description = "Number of servers in random runs, 2 to 8. Default: ${DEFAULT-VALUE}.")
    private int servers = 3;

    @Option(
            names = "--vms",
            paramLabel = "K",
            description = "Number of VMs in random runs, 1 to 8. Default: ${DEFAULT-VALUE}.")
    private int vms = 2;

    @Option(
            names = "--depth",
            paramLabel = "N",
            description =
                    "Depth of the exhaustive search (2 servers, 1 VM), or 0 to skip it. Default: ${DEFAULT-VALUE}.")
    private int depth = 5;

    @Option(
            names = "--faults",
            paramLabel = "N",
            description =
                    "Maximum faults per path in the exhaustive search. Default: ${DEFAULT-VALUE}.")
    private int faults = 2;

    @Option(
            names = "--states",
            paramLabel = "N",
            description = "Maximum states in the exhaustive search. Default: ${DEFAULT-VALUE}.")
    private long states = 1_000_000;

    @Option(
            names = "--level",
            paramLabel = "LEVEL",
            converter = LevelWord.class,
            description =
                    "Protection level: restart, or system for lockstep. Default: ${DEFAULT-VALUE}.")
    private Level level = Level.RESTART;

    @Option(
            names = "--from",
            paramLabel = "WHERE",
            description =
                    "Initial state for the exhaustive search at level system or with --mirrored: ${COMPLETION-CANDIDATES}. Default: each in turn.")
    private List<Beginning> from = new ArrayList<>();

    @Option(names = "--mirrored", description = "Use mirrored disks at level restart.")
    private boolean mirrored;

    @Option(
            names = "--maintenance",
            description =
                    "Occasionally put servers into maintenance mode, which live-migrates their VMs.")
    private boolean maintenance;

    @Option(
            names = "--operator",
            description =
                    "Occasionally change the servers' lease terms and disarm automatic failover.")
    private boolean operator;

    @Option(names = "--shared", description = "Use shared disks.")
    private boolean shared;

    @Option(names = "--no-agents", description = "Run without fence agents.")
    private boolean noAgents;

    @Option(
            names = "--off",
            paramLabel = "RULE",
            description = "Disable a safety rule: ${COMPLETION-CANDIDATES}. May be repeated.")
    private List<Rule> off = new ArrayList<>();

    @Option(
            names = "--each-rule",
            description =
                    "Disable each rule in turn and print a shortened trace of the resulting violation.")
    private boolean eachRule;

    @Option(
            names = "--replay",
            paramLabel = "TRACE",
            description = "Replay a trace, given inline or as a file, and print each step.")
    private String replay = "";

    @CommandLine.Spec
    private CommandLine.Model.CommandSpec spec;

    private long shown;

    @Override
    public Integer call() {
        if (!replay.isEmpty()) {
            return replay();
        }
        if (servers < 2 || servers > Setup.MOST || vms < 1 || vms > Setup.MOST) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(),
                    "The explorer supports 2 to 8 servers and 1 to 8 VMs, not %d and %d"
                            .formatted(servers, vms));
        }
        if ((level == Level.SYSTEM || mirrored) && shared) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(),
                    "--shared cannot be used at level system or with --mirrored, where each server has its own disk copy");
        }
        var out = spec.commandLine().getOut();
        if (eachRule) {
            return eachRule();
        }
        off.forEach(rule -> out.printf("off: %s (safety.md %s)%n", rule, rule.number()));
        return (depth == 0 || searchAll()) && (steps == 0 || searchRandom()) ? 0 : 1;
    }

    /** The table of docs/developer/explorer.md. */
    private int eachRule() {
        for (var rule : mirrored ? Hunt.ofMirrors() : Hunt.rules(level)) {
            var without = EnumSet.of(rule);
            var setup = mirrored ? Hunt.mirrored(without) : Hunt.setup(without);
            var found = Hunt.random(setup, seed, length, taken -> taken < steps);
            say(
                    found.map(it ->
                                    "%s (%s): %d steps; seed %d, after %,d steps: %s%n    %s"
                                            .formatted(
                                                    rule,
                                                    rule.number(),
                                                    it.trace().steps().size(),
                                                    it.seed(),
                                                    it.steps(),
                                                    it.law(),
                                                    it.trace()))
                            .orElse(
                                    "%s (%s): no violation in %,d steps"
                                            .formatted(rule, rule.number(), steps)));
        }
        return 0;
    }

    private void say(String line) {
        spec.commandLine().getOut().println(line);
        spec.commandLine().getOut().flush();
    }

    private boolean searchAll() {
        if (level == Level.RESTART && maintenance && from.isEmpty()) {
            return searchAll(Beginning.MIGRATING);
        }
        if (level == Level.RESTART && !mirrored) {
            return searchAll(Beginning.RUNNING);
        }
        var all = from.isEmpty() ? Beginning.OF_PAIRS : from;
        return all.stream().allMatch(this::searchAll);
    }

    private boolean searchAll(Beginning beginning) {
        var setup = setup(2, 1).coarse();
        var search = new BreadthFirst(depth, states, this::say);
        long began = System.nanoTime();
        var result = search.run(setup, beginning, faults);
        say(
                "exhaustive search with 2 servers, a witness and a VM %s, up to depth %d with %d faults: %,d states, %,d steps, %,d states per second%s"
                        .formatted(
                                beginning.words(),
                                result.depth(),
                                faults,
                                result.states(),
                                result.steps(),
                                perSecond(result.states(), began),
                                result.complete() || result.violation().isPresent()
                                        ? ""
                                        : ", stopped at the --states limit"));
        result.violation()
                .ifPresent(violation -> tell(Trace.of(setup, false, violation), violation));
        return result.violation().isEmpty();
    }

    private Setup setup(int ofServers, int ofVms) {
        return Setup.of(ofServers, ofVms, level, Setup.parse(off))
                .with(!noAgents, shared)
                .mirrored(mirrored)
                .maintained(maintenance)
                .operated(operator);
    }

    private static long perSecond(long count, long began) {
        return count * 1_000_000_000L / Math.max(1, System.nanoTime() - began);
    }

    private boolean searchRandom() {
        var setup = setup(servers, vms);
        long began = System.nanoTime();
        long taken = 0;
        long run = 0;
        while (taken < steps && run < runs) {
            var walk = new RandomWalk(setup, seed + run);
            var violation = walk.run(length);
            taken += walk.taken();
            if (violation.isPresent()) {
                say("seed %d".formatted(seed + run));
                tell(Trace.of(setup, true, violation.get()), violation.get());
                return false;
            }
            run++;
            long now = System.nanoTime();
            if (now - shown > 2_000_000_000L) {
                shown = now;
                say(
                        "random: %,d runs, %,d of %,d steps, %,d steps per second"
                                .formatted(run, taken, steps, perSecond(taken, began)));
            }
        }
        say(
                "random runs with %d servers and %d VMs at level %s%s from seed %d: %,d runs, %,d steps, %,d steps per second; all invariants held"
                        .formatted(
                                servers,
                                vms,
                                level,
                                (mirrored ? " with mirrored disks" : "")
                                        + (maintenance ? " with maintenance" : "")
                                        + (operator ? " with an operator" : ""),
                                seed,
                                run,
                                taken,
                                perSecond(taken, began)));
        return true;
    }

    private void tell(Trace trace, RandomWalk.Violation violation) {
        say("BROKEN after " + violation.steps().size() + " steps: " + violation.law());
        var shown = trace;
        if (!trace.atRest()) {
            shown = trace.shortened(violation.law());
            say("shortened to " + shown.steps().size() + " steps:");
        }
        shown.replay(60, this::say);
        say("replay with: ./belay explore --replay '" + shown + "'");
    }

    private int replay() {
        try {
            var file = Path.of(replay.contains(";") ? "." : replay);
            var text = Files.isRegularFile(file) ? Files.readString(file) : replay;
            var broken = Trace.parse(text).replay(Integer.MAX_VALUE, this::say);
            say(broken.map(law -> "BROKEN: " + law).orElse("all invariants held"));
            return broken.isPresent() ? 1 : 0;
        } catch (IOException | IllegalArgumentException e) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
    }

    static CommandLine commandLine() {
        return new CommandLine(new ExploreCommand()).setCaseInsensitiveEnumValuesAllowed(true);
    }

    public static void main(String[] words) {
        System.exit(commandLine().execute(words));
    }
}
