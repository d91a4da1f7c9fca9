package dev.belay.explore;

import dev.belay.model.spec.ProtectionLevel;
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

/**
 * Implements {@code belay explore}, a model checker for the decision logic. See
 * docs/developer/explorer.md.
 */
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
    static final class LevelConverter implements ITypeConverter<ProtectionLevel> {
        @Override
        public ProtectionLevel convert(String text) {
            return Stream.of(ProtectionLevel.RESTART, ProtectionLevel.SYSTEM)
                    .filter(level -> level.name().equalsIgnoreCase(text))
                    .findFirst()
                    .orElseThrow(() ->
                            new TypeConversionException(
                                    "must be restart or system, not '%s'".formatted(text)));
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
    private long maxSteps = 500_000;

    @Option(
            names = "--runs",
            paramLabel = "N",
            description = "Maximum number of random runs. Default: limited only by --steps.")
    private long maxRuns = Long.MAX_VALUE;

    @Option(
            names = "--length",
            paramLabel = "N",
            description =
                    "Steps per random run before all faults are repaired. Default: ${DEFAULT-VALUE}.")
    private int stepsPerRun = 1500;

    @Option(
            names = "--servers",
            paramLabel = "K",
            description = "Number of servers in random runs, 2 to 8. Default: ${DEFAULT-VALUE}.")
    private int randomRunServers = 3;

    @Option(
            names = "--vms",
            paramLabel = "K",
            description = "Number of VMs in random runs, 1 to 8. Default: ${DEFAULT-VALUE}.")
    private int randomRunVms = 2;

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
    private int maxFaults = 2;

    @Option(
            names = "--states",
            paramLabel = "N",
            description = "Maximum states in the exhaustive search. Default: ${DEFAULT-VALUE}.")
    private long maxStates = 1_000_000;

    @Option(
            names = "--level",
            paramLabel = "LEVEL",
            converter = LevelConverter.class,
            description =
                    "Protection level: restart, or system for lockstep. Default: ${DEFAULT-VALUE}.")
    private ProtectionLevel level = ProtectionLevel.RESTART;

    @Option(
            names = "--from",
            paramLabel = "WHERE",
            description =
                    "Initial state for the exhaustive search at level system or with --mirrored: ${COMPLETION-CANDIDATES}. Default: each in turn.")
    private List<InitialState> initialStates = new ArrayList<>();

    @Option(names = "--mirrored", description = "Use mirrored disks at level restart.")
    private boolean mirrored;

    @Option(
            names = "--maintenance",
            description =
                    "Occasionally put servers into maintenance mode, which live-migrates their VMs.")
    private boolean withMaintenance;

    @Option(
            names = "--operator",
            description =
                    "Occasionally change the servers' lease terms and disarm automatic failover.")
    private boolean withOperatorChanges;

    @Option(
            names = "--damage",
            description =
                    "Truncate, delete, edit and roll back disk copies. Needs --mirrored or --level system.")
    private boolean withDamage;

    @Option(
            names = "--during-update",
            description =
                    "Drop the mirror for lockstep and migration, as while a node of the last release remains.")
    private boolean duringUpdate;

    @Option(names = "--shared", description = "Use shared disks.")
    private boolean sharedDisks;

    @Option(names = "--no-agents", description = "Run without fence agents.")
    private boolean noFenceAgents;

    @Option(
            names = "--off",
            paramLabel = "RULE",
            description = "Disable a safety rule: ${COMPLETION-CANDIDATES}. May be repeated.")
    private List<Rule> disabledRules = new ArrayList<>();

    @Option(
            names = "--each-rule",
            description =
                    "Disable each rule in turn and print a shortened trace of the resulting violation.")
    private boolean disableEachRule;

    @Option(
            names = "--replay",
            paramLabel = "TRACE",
            description = "Replay a trace, given inline or as a file, and print each step.")
    private String traceToReplay = "";

    @CommandLine.Spec private CommandLine.Model.CommandSpec spec;

    private long lastProgressNanos;

    @Override
    public Integer call() {
        if (!traceToReplay.isEmpty()) {
            return replay();
        }
        if (randomRunServers < 2
                || randomRunServers > WorldConfig.MAX_SERVERS_OR_VMS
                || randomRunVms < 1
                || randomRunVms > WorldConfig.MAX_SERVERS_OR_VMS) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(),
                    "The explorer supports 2 to 8 servers and 1 to 8 VMs, not %d and %d"
                            .formatted(randomRunServers, randomRunVms));
        }
        if ((level == ProtectionLevel.SYSTEM || mirrored) && sharedDisks) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(),
                    "--shared cannot be used at level system or with --mirrored, where each server has its own disk copy");
        }
        if (withDamage && level != ProtectionLevel.SYSTEM && !mirrored) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(), "--damage needs --mirrored or --level system");
        }
        var out = spec.commandLine().getOut();
        if (disableEachRule) {
            return searchWithEachRuleDisabled();
        }
        disabledRules.forEach(
                rule -> out.printf("off: %s (safety rule %s)%n", rule, rule.safetyDocSections()));
        return (depth == 0 || searchExhaustively()) && (maxSteps == 0 || searchRandomly()) ? 0 : 1;
    }

    /**
     * Disables one rule at a time and prints the resulting violation. The table in
     * docs/developer/explorer.md is based on this output.
     */
    private int searchWithEachRuleDisabled() {
        for (var rule :
                withDamage
                        ? CounterexampleSearch.damageRules()
                        : mirrored
                                ? CounterexampleSearch.mirrorRules()
                                : CounterexampleSearch.rulesIntroducedAt(level)) {
            var disabled = EnumSet.of(rule);
            var config =
                    mirrored || withDamage
                            ? CounterexampleSearch.mirroredConfig(disabled)
                            : CounterexampleSearch.configFor(disabled);
            var counterexample =
                    CounterexampleSearch.search(
                            config, seed, stepsPerRun, stepsTaken -> stepsTaken < maxSteps);
            print(
                    counterexample
                            .map(example ->
                                    "%s (%s): %d steps; seed %d, after %,d steps: %s%n    %s"
                                            .formatted(
                                                    rule,
                                                    rule.safetyDocSections(),
                                                    example.trace().steps().size(),
                                                    example.seed(),
                                                    example.totalStepCount(),
                                                    example.violation(),
                                                    example.trace()))
                            .orElse(
                                    "%s (%s): no violation in %,d steps"
                                            .formatted(rule, rule.safetyDocSections(), maxSteps)));
        }
        return 0;
    }

    private void print(String line) {
        spec.commandLine().getOut().println(line);
        spec.commandLine().getOut().flush();
    }

    private boolean searchExhaustively() {
        if (level == ProtectionLevel.RESTART && withMaintenance && initialStates.isEmpty()) {
            return searchExhaustively(InitialState.MIGRATING);
        }
        if (level == ProtectionLevel.RESTART && !mirrored) {
            return searchExhaustively(InitialState.RUNNING);
        }
        var statesToSearch = initialStates.isEmpty() ? InitialState.PAIR_STATES : initialStates;
        return statesToSearch.stream().allMatch(this::searchExhaustively);
    }

    private boolean searchExhaustively(InitialState initialState) {
        var config = worldConfig(2, 1).withCoarseTicks();
        var search = new BreadthFirstSearch(depth, maxStates, this::print);
        long startNanos = System.nanoTime();
        var result = search.run(config, initialState, maxFaults);
        print(
                "exhaustive search with 2 servers, a witness and a VM %s, up to depth %d with %d faults: %,d states, %,d steps, %,d states per second%s"
                        .formatted(
                                initialState.description(),
                                result.depth(),
                                maxFaults,
                                result.stateCount(),
                                result.stepCount(),
                                perSecond(result.stateCount(), startNanos),
                                result.reachedMaxDepth() || result.violation().isPresent()
                                        ? ""
                                        : ", stopped at the --states limit"));
        result.violation()
                .ifPresent(violation ->
                        reportViolation(Trace.of(config, false, violation), violation));
        return result.violation().isEmpty();
    }

    private WorldConfig worldConfig(int serverCount, int vmCount) {
        return WorldConfig.of(serverCount, vmCount, level, WorldConfig.toRuleSet(disabledRules))
                .withFenceAgentsAndSharedDisks(!noFenceAgents, sharedDisks)
                .withMirrors(mirrored)
                .withMaintenance(withMaintenance)
                .withDamage(withDamage)
                .withConversions(!duringUpdate)
                .withOperatorChanges(withOperatorChanges);
    }

    private static long perSecond(long count, long startNanos) {
        return count * 1_000_000_000L / Math.max(1, System.nanoTime() - startNanos);
    }

    private boolean searchRandomly() {
        var config = worldConfig(randomRunServers, randomRunVms);
        long startNanos = System.nanoTime();
        long stepsTaken = 0;
        long runCount = 0;
        while (stepsTaken < maxSteps && runCount < maxRuns) {
            var walk = new RandomWalk(config, seed + runCount);
            var violation = walk.run(stepsPerRun);
            stepsTaken += walk.stepCount();
            if (violation.isPresent()) {
                print("seed %d".formatted(seed + runCount));
                reportViolation(Trace.of(config, true, violation.get()), violation.get());
                return false;
            }
            runCount++;
            long now = System.nanoTime();
            if (now - lastProgressNanos > 2_000_000_000L) {
                lastProgressNanos = now;
                print(
                        "random: %,d runs, %,d of %,d steps, %,d steps per second"
                                .formatted(
                                        runCount,
                                        stepsTaken,
                                        maxSteps,
                                        perSecond(stepsTaken, startNanos)));
            }
        }
        print(
                "random runs with %d servers and %d VMs at level %s%s from seed %d: %,d runs, %,d steps, %,d steps per second; all invariants held"
                        .formatted(
                                randomRunServers,
                                randomRunVms,
                                level,
                                (mirrored ? " with mirrored disks" : "")
                                        + (withMaintenance ? " with maintenance" : "")
                                        + (withDamage ? " with damage" : "")
                                        + (withOperatorChanges ? " with operator changes" : ""),
                                seed,
                                runCount,
                                stepsTaken,
                                perSecond(stepsTaken, startNanos)));
        return true;
    }

    private void reportViolation(Trace trace, RandomWalk.Violation violation) {
        print("BROKEN after " + violation.steps().size() + " steps: " + violation.message());
        var reportedTrace = trace;
        if (!trace.checksLiveness()) {
            reportedTrace = trace.shortened(violation.message());
            print("shortened to " + reportedTrace.steps().size() + " steps:");
        }
        reportedTrace.replay(60, this::print);
        print("replay with: ./belay explore --replay '" + reportedTrace + "'");
    }

    private int replay() {
        try {
            var file = Path.of(traceToReplay.contains(";") ? "." : traceToReplay);
            var text = Files.isRegularFile(file) ? Files.readString(file) : traceToReplay;
            var violation = Trace.parse(text).replay(Integer.MAX_VALUE, this::print);
            print(violation.map(message -> "BROKEN: " + message).orElse("all invariants held"));
            return violation.isPresent() ? 1 : 0;
        } catch (IOException | IllegalArgumentException e) {
            throw new CommandLine.ParameterException(
                    spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
    }

    static CommandLine commandLine() {
        return new CommandLine(new ExploreCommand()).setCaseInsensitiveEnumValuesAllowed(true);
    }

    public static void main(String[] args) {
        System.exit(commandLine().execute(args));
    }
}
