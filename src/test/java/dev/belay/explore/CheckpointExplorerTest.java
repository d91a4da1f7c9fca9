package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.ProtectionLevel;
import dev.belay.system.ProjectionCheck;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks the checkpoints of the read models against histories with every kind of fault. */
class CheckpointExplorerTest {
    @Test
    void checkpointAndTailEqualFullReplay() {
        for (int seed = 0; seed < 60; seed++) {
            var config =
                    (seed % 2 == 0
                                    ? WorldConfig.of(3, 2, ProtectionLevel.SYSTEM, Set.of())
                                    : WorldConfig.mirrored(3, 2, Set.of()))
                            .withDamage(seed % 3 == 0)
                            .withMaintenance(true)
                            .withOperatorChanges(true);
            var walk = new RandomWalk(config, seed);
            var entries = walk.recordEvents();
            assertThat(walk.run(600)).isEmpty();

            ProjectionCheck.assertCheckpointAndTailEqualFullReplay(entries, seed, 10);
        }
    }
}
