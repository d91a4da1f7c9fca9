package dev.belay.explore;

import dev.belay.model.spec.ProtectionLevel;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Searches a model of the cluster for invariant violations while some safety rules are disabled.
 * The search consists of random walks through the model's states.
 */
final class CounterexampleSearch {
    /**
     * A violation and how it was found.
     *
     * @param totalStepCount the number of steps in all walks until the violation
     * @param trace the steps that reproduce the violation. The trace is shortened unless it shows a
     *     liveness violation.
     */
    record Counterexample(long seed, long totalStepCount, String violation, Trace trace) {}

    private static final Set<Rule> SHARED_DISK_RULES =
            Set.of(Rule.DISK_LOCK, Rule.WATCHDOG_LIMITS_PAUSE, Rule.EPOCH_FILE);

    private CounterexampleSearch() {}

    static WorldConfig mirroredConfig(Set<Rule> disabledRules) {
        return WorldConfig.mirrored(2, 1, disabledRules)
                .withDamage(disabledRules.stream().anyMatch(Rule::concernsDamage));
    }

    /**
     * Returns the configuration in which disabling these rules is most likely to cause a violation.
     * {@link Rule} describes each rule.
     */
    static WorldConfig configFor(Set<Rule> disabledRules) {
        var level =
                disabledRules.stream().anyMatch(rule -> rule.minLevel() == ProtectionLevel.SYSTEM)
                        ? ProtectionLevel.SYSTEM
                        : ProtectionLevel.RESTART;
        if (disabledRules.contains(Rule.NO_LEASE_PROOF_IN_LOCKSTEP)) {
            // This rule forbids treating an expired lease as proof that a lockstep VM has stopped.
            // A violation requires the cluster to fence both of the VM's servers without a fence
            // agent. The cluster does so only if each of these servers also runs another VM, and
            // the remaining nodes form a quorum. The extra VMs and servers satisfy these two
            // conditions.
            return WorldConfig.of(4, 3, level, disabledRules)
                    .withFenceAgentsAndSharedDisks(false, false);
        }
        if (disabledRules.stream().anyMatch(rule -> rule.safetyDocSections().endsWith("34"))) {
            // Only a VM with disks can be exempt from the lease.
            return mirroredConfig(disabledRules).withFenceAgentsAndSharedDisks(false, false);
        }
        return WorldConfig.of(2, 1, level, disabledRules)
                .withFenceAgentsAndSharedDisks(
                        true, disabledRules.stream().anyMatch(SHARED_DISK_RULES::contains))
                .withOperatorChanges(disabledRules.contains(Rule.USE_FENCED_SERVER_LEASE_DURATION));
    }

    /**
     * Runs random walks with consecutive seeds until a walk finds a violation.
     *
     * @param shouldContinue called before each walk with the number of steps taken so far
     */
    static Optional<Counterexample> search(
            WorldConfig config, long firstSeed, int stepsPerWalk, LongPredicate shouldContinue) {
        long stepsTaken = 0;
        for (long seed = firstSeed; shouldContinue.test(stepsTaken); seed++) {
            var walk = new RandomWalk(config, seed);
            var violation = walk.run(stepsPerWalk);
            stepsTaken += walk.stepCount();
            if (violation.isPresent()) {
                return Optional.of(toCounterexample(config, seed, stepsTaken, violation.get()));
            }
        }
        return Optional.empty();
    }

    private static Counterexample toCounterexample(
            WorldConfig config, long seed, long totalStepCount, RandomWalk.Violation violation) {
        var trace = Trace.of(config, true, violation);
        return new Counterexample(
                seed,
                totalStepCount,
                violation.message(),
                trace.checksLiveness() ? trace : trace.shortened(violation.message()));
    }

    static List<Rule> damageRules() {
        return Arrays.stream(Rule.values()).filter(Rule::concernsDamage).toList();
    }

    static List<Rule> mirrorRules() {
        return Arrays.stream(Rule.values()).filter(Rule::appliesToMirrors).toList();
    }

    static List<Rule> rulesIntroducedAt(ProtectionLevel level) {
        return Arrays.stream(Rule.values()).filter(rule -> rule.minLevel() == level).toList();
    }
}
