package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class VmNameRegistryTest {
    private static final VmName LOCALLY_KNOWN_VM = new VmName("known");
    private static final VmName NEW_VM = new VmName("new");

    @Test
    void queriesJournalOnlyWhenNameIsNotKnownLocally() {
        var journalQueries = new ArrayList<VmName>();
        var registry =
                new VmNameRegistry(
                        LOCALLY_KNOWN_VM::equals,
                        vm -> {
                            journalQueries.add(vm);
                            return CompletableFuture.completedFuture(vm.equals(NEW_VM));
                        });

        assertThat(registry.contains(LOCALLY_KNOWN_VM)).isCompletedWithValue(true);
        assertThat(journalQueries).isEmpty();
        assertThat(registry.contains(NEW_VM))
                .as("created on another node")
                .isCompletedWithValue(true);
        assertThat(registry.contains(new VmName("typo"))).isCompletedWithValue(false);
    }
}
