package dev.belay.explore;

import dev.belay.model.ProtectionLevel;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;

/** Looks for what goes wrong without some rules. */
final class CounterexampleSearch {
    /**
     * @param seed of the run that broke first
     * @param steps that were taken in all until then
     * @param trace shortened, unless the law is the one that holds in the end
     */
    record Counterexample(long seed, long steps, String violation, Trace trace) {}

    private CounterexampleSearch() {}

    /** The world of copies of disks, without those rules. */
    static WorldConfig mirroredConfig(Set<Rule> disabledRules) {
        return WorldConfig.mirrored(2, 1, disabledRules);
    }

    /** The world in which a rule matters most. */
    static WorldConfig configFor(Set<Rule> disabledRules) {
        var level =
                disabledRules.stream().anyMatch(rule -> rule.level() == ProtectionLevel.SYSTEM)
                        ? ProtectionLevel.SYSTEM
                        : ProtectionLevel.RESTART;
        if (disabledRules.contains(Rule.LEASE_PROOF_OF_A_PAIR)) {
            // Both servers of a pair are fenced, and nothing but their leases proves anything: each
            // runs something else, and others have the quorum.
            return WorldConfig.of(4, 3, level, disabledRules).withHardware(false, false);
        }
        return WorldConfig.of(2, 1, level, disabledRules)
                .withHardware(true, disabledRules.contains(Rule.DISK_LOCK))
                .withOperator(disabledRules.contains(Rule.TERMS_OF_THE_SERVER));
    }

    /**
     * @param firstSeed the first
     * @param shouldContinue whether another run may begin, after so many steps
     */
    static Optional<Counterexample> search(WorldConfig config, long firstSeed, int stepsPerRun, LongPredicate shouldContinue) {
        long stepsTaken = 0;
        for (long runSeed = firstSeed; shouldContinue.test(stepsTaken); runSeed++) {
            var walk = new RandomWalk(config, runSeed);
            var violation = walk.run(stepsPerRun);
            stepsTaken += walk.stepCount();
            if (violation.isPresent()) {
                return Optional.of(toCounterexample(config, runSeed, stepsTaken, violation.get()));
            }
        }
        return Optional.empty();
    }

    private static Counterexample toCounterexample(WorldConfig config, long seed, long steps, RandomWalk.Violation violation) {
        var trace = Trace.of(config, true, violation);
        return new Counterexample(
                seed,
                steps,
                violation.message(),
                trace.checksLiveness() ? trace : trace.shortened(violation.message()));
    }

    /** Those that matter for copies of disks, one after the other. */
    static List<Rule> mirrorRules() {
        return Arrays.stream(Rule.values()).filter(Rule::appliesToMirrors).toList();
    }

    /** All rules and assumptions that matter from that level on, one after the other. */
    static List<Rule> rules(ProtectionLevel level) {
        return Arrays.stream(Rule.values()).filter(rule -> rule.level() == level).toList();
    }
}
