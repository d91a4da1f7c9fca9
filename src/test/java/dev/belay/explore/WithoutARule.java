package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Level;
import java.io.IOException;
import java.nio.file.Files;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.params.provider.Arguments;

/** A random run in which a rule is switched off, and what it has to show. */
record WithoutARule(Setup setup, RandomWalk.Violation violation) {

    static Stream<Arguments> arguments(Map<Rule, Long> seeds) {
        return seeds.entrySet().stream()
                .sorted(Map.Entry.comparingByKey())
                .map(entry -> Arguments.of(entry.getKey(), entry.getValue()));
    }

    /** A law breaks, and none in the same run with the rule. */
    static WithoutARule breaks(Rule rule, long seed, int length) {
        return breaks(Hunt.setup(EnumSet.of(rule)), seed, length);
    }

    static WithoutARule breaks(Setup setup, long seed, int length) {
        var violation = new RandomWalk(setup, seed).run(length);
        assertThat(violation).isPresent();
        var whole =
                Setup.of(setup.servers().size(), setup.vms().size(), setup.level(), Set.of())
                        .with(setup.agents(), setup.shared())
                        .mirrored(setup.mirrored())
                        .operated(setup.operator());
        assertThat(new RandomWalk(whole, seed).run(length)).isEmpty();
        return new WithoutARule(setup, violation.get());
    }

    /**
     * Those of the level that neither a seed nor a situation shows to be needed. One in which
     * several are off says of none of them that the others are not enough.
     */
    static Set<Rule> notShown(Level level, Set<Rule> bySeed) throws IOException {
        var left = new HashSet<>(Hunt.rules(level));
        left.removeAll(bySeed);
        for (var situation : ScenariosTest.situations()) {
            if (Files.readString(situation.resolve("expected.log")).contains("BROKEN")) {
                var off =
                        Files.readString(situation.resolve("steps"))
                                .lines()
                                .filter(line -> line.startsWith("off "))
                                .map(line -> line.substring("off ".length()).replace('-', '_'))
                                .map(rule -> Rule.valueOf(rule.toUpperCase(Locale.ROOT)))
                                .toList();
                if (off.size() == 1) {
                    left.remove(off.getFirst());
                }
            }
        }
        return left;
    }

    /** What is printed of it breaks the same law. */
    void replays() {
        var trace = Trace.of(setup, true, violation);
        var replayed = Trace.parse(trace.toString()).replay(0, _ -> {});
        assertThat(replayed).contains(violation.law());
    }
}
