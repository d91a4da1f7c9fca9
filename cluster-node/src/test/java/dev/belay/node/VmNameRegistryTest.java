package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class VmNameRegistryTest {
    private static final VmName LOCALLY_KNOWN_VM = new VmName("known");
    private static final VmName VM_CREATED_ELSEWHERE = new VmName("new");

    @Test
    void queriesJournalOnlyWhenNameIsNotKnownLocally() {
        var journalQueries = new ArrayList<VmName>();
        var registry =
                new VmNameRegistry(
                        LOCALLY_KNOWN_VM::equals,
                        vm -> {
                            journalQueries.add(vm);
                            return CompletableFuture.completedFuture(
                                    vm.equals(VM_CREATED_ELSEWHERE));
                        });

        assertThat(registry.hasEverExisted(LOCALLY_KNOWN_VM)).isCompletedWithValue(true);
        assertThat(journalQueries).isEmpty();
        assertThat(registry.hasEverExisted(VM_CREATED_ELSEWHERE))
                .as("created on another node")
                .isCompletedWithValue(true);
        assertThat(registry.hasEverExisted(new VmName("typo"))).isCompletedWithValue(false);
    }
}
