package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.ProtectionLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.params.provider.Arguments;

/**
 * Shows that a safety rule is necessary: with the rule disabled, a random walk through the
 * simulated cluster's states violates an invariant.
 */
record DisabledRuleRun(WorldConfig config, RandomWalk.Violation violation) {

    static Stream<Arguments> ruleAndSeedArguments(Map<Rule, Long> seeds) {
        return seeds.entrySet().stream()
                .sorted(Map.Entry.comparingByKey())
                .map(entry -> Arguments.of(entry.getKey(), entry.getValue()));
    }

    /**
     * Asserts that the walk violates an invariant when the rule is disabled, but not when it is
     * enabled.
     */
    static DisabledRuleRun assertViolation(Rule rule, long seed, int walkSteps) {
        return assertViolation(CounterexampleSearch.configFor(EnumSet.of(rule)), seed, walkSteps);
    }

    static DisabledRuleRun assertViolation(WorldConfig config, long seed, int walkSteps) {
        var violation = new RandomWalk(config, seed).run(walkSteps);
        assertThat(violation).isPresent();
        var withAllRules =
                WorldConfig.of(
                                config.servers().size(),
                                config.vms().size(),
                                config.level(),
                                Set.of())
                        .withFenceAgentsAndSharedDisks(
                                config.hasFenceAgents(), config.hasSharedDisks())
                        .withMirrors(config.mirrored())
                        .withDamage(config.allowsDamage())
                        .withOperatorChanges(config.allowsOperatorChanges());
        assertThat(new RandomWalk(withAllRules, seed).run(walkSteps)).isEmpty();
        return new DisabledRuleRun(config, violation.get());
    }

    /**
     * Returns the rules of this protection level that have no counterexample. A counterexample is a
     * random walk or a scenario that violates an invariant while the rule is disabled.
     *
     * <p>A scenario disables a rule with an "off" step, and logs a violation as "BROKEN". Scenarios
     * that disable several rules are ignored.
     */
    static Set<Rule> rulesWithoutCounterexample(ProtectionLevel level, Set<Rule> coveredBySeed)
            throws IOException {
        var remaining = new HashSet<>(CounterexampleSearch.rulesIntroducedAt(level));
        remaining.removeAll(coveredBySeed);
        for (var scenario : ScenariosTest.scenarios()) {
            if (Files.readString(scenario.resolve("expected.log")).contains("BROKEN")) {
                var disabledRules =
                        Files.readString(scenario.resolve("steps"))
                                .lines()
                                .filter(line -> line.startsWith("off "))
                                .map(line -> line.substring("off ".length()))
                                .map(Rule::parse)
                                .toList();
                if (disabledRules.size() == 1) {
                    remaining.remove(disabledRules.getFirst());
                }
            }
        }
        return remaining;
    }

    /** Asserts that replaying the printed trace causes the same violation. */
    void assertReplayable() {
        var trace = Trace.of(config, true, violation);
        var replayedViolation = Trace.parse(trace.toString()).replay(0, _ -> {});
        assertThat(replayedViolation).contains(violation.message());
    }
}
