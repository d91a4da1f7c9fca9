package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the model checker for VMs that are exempt from the lease (safety rule 34). */
class OnlyCopyExplorerTest {
    @ParameterizedTest
    @CsvSource({
        "with-a-lease-proof, lease-proof-of-only-copy",
        "claimed-without-quorum, exempt-only-on-command",
        "outlives-its-incarnation, exemption-ends-with-incarnation",
        "stays-exempt-with-a-mirror, rearm-before-second-copy",
        "command-arrives-late, reject-delayed-exemption",
        "command-arrives-after-a-restart, persist-last-sync",
        "by-dropping-the-mirror, held-for-the-second",
        "rearmed-from-the-present, rearm-from-lease",
        "rearmed-from-the-present, guards"
    })
    void rulePreventsViolation(String scenario, String rule) throws IOException {
        var steps = Files.readString(Path.of("scenarios", "only-copy-" + scenario, "steps"));
        assertThat(Scenario.run(steps)).contains("BROKEN");
        assertThat(Scenario.run(steps.replace("off " + rule + "\n", "")))
                .contains("all invariants held");
    }

    /** In every third walk, the VMs also have a shared disk. */
    @Test
    void randomWalksWithLocalDisksKeepInvariants() {
        for (int seed = 0; seed < 60; seed++) {
            var config =
                    WorldConfig.of(2 + seed % 2, 1 + seed / 2 % 3, Set.of())
                            .withLocalDisks(true)
                            .withFenceAgentsAndSharedDisks(seed % 5 > 1, seed % 3 == 0);
            assertThat(new RandomWalk(config, seed).run(1500)).as("seed " + seed).isEmpty();
        }
    }
}
