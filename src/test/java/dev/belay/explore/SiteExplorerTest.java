package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Model-checks the ownership of a VM that two sites share (safety rules 57 and 58). */
class SiteExplorerTest {
    private static final int STEPS = 1500;

    @Test
    void vmNeverRunsTwiceAndPlannedTakeoversLoseNothing() {
        walk(150);
    }

    @Test
    @Tag("explorer")
    void manyWalksFindNoViolation() {
        walk(5000);
    }

    private static void walk(int seeds) {
        int planned = 0;
        int forced = 0;
        for (int seed = 0; seed < seeds; seed++) {
            var walk = new SiteWalk(seed, SiteWalk.Mistake.NONE);
            assertThat(walk.run(STEPS)).as("seed %d", seed).isEmpty();
            planned += walk.plannedTakeovers;
            forced += walk.forcedTakeovers;
        }
        assertThat(List.of(planned, forced)).allMatch(count -> count > seeds / 2);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void findsEachMistake(SiteWalk.Mistake mistake) {
        assertThat(
                        IntStream.range(0, 300)
                                .mapToObj(seed -> new SiteWalk(seed, mistake).run(STEPS))
                                .flatMap(Optional::stream)
                                .findFirst())
                .hasValueSatisfying(violation ->
                        assertThat(violation)
                                .containsAnyOf("runs at both sites", "runs the VM from write"));
    }
}
