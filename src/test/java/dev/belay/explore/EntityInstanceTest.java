package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import org.junit.jupiter.api.Test;

class EntityInstanceTest {
    /** An invariant depends on this flag, so the search must not merge the two states. */
    @Test
    void ignoredResponseChangesStateKey() {
        var config =
                WorldConfig.of(2, 1, ProtectionLevel.RESTART, WorldConfig.toRuleSet(List.of()));
        var world = new World(config, false);
        var entity = new EntityInstance(world.entityId(1), 0, world.journal.serverState(0), 0);
        var key = entity.stateKey(0, 0);

        entity.hasIgnoredResponse = true;

        assertThat(entity.stateKey(0, 0)).isNotEqualTo(key);
    }
}
