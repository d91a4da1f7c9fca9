package dev.belay.decision.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.server.ServerQueryHandler;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TransferProgressTest {
    @Test
    void copyThatFallsBehindPromisesNoSize() {
        assertThat(new TransferProgress(700L << 20, 0, Optional.empty(), 0, true).messageSuffix())
                .contains("700 MiB", "not keeping up")
                .doesNotContain("This step");
    }

    @Test
    void throttleIsReportedOnlyWhileItApplies() {
        assertThat(new TransferProgress(1, 2, Optional.empty(), 89, false).messageSuffix())
                .endsWith(" The guest is slowed down by 89%.");
        assertThat(TransferProgress.of(1, 2).messageSuffix()).doesNotContain("slowed");
    }

    @Test
    @SuppressWarnings("NullAway") // The answer is not sent.
    void throttleIsReportedOnlyOnceUpdateIsFinal() {
        var vm = new VmName("db");
        var transfers = Map.of(vm, new TransferProgress(1, 2, Optional.empty(), 90, true));

        assertThat(new ServerQueryHandler.ListTransfers(null, false).answer(transfers).transfers())
                .isEqualTo(Map.of(vm, TransferProgress.of(1, 2)));
        assertThat(new ServerQueryHandler.ListTransfers(null, true).answer(transfers).transfers())
                .isEqualTo(transfers);
    }
}
