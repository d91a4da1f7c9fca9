package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

class TargetPreparationsTest {
    @Test
    void hungTargetRefusesOnlyItsOwnBackupsUntilItResponds() {
        var preparations = new TargetPreparations(Duration.ofMillis(1));
        var stuck = preparations.begin("/hung/web-1");

        Awaitility.await()
                .untilAsserted(() ->
                        assertThatThrownBy(() -> preparations.begin("/hung/db-1").close())
                                .hasMessageContaining("/hung is not responding"));
        preparations.begin("/healthy/web-1").close();

        assertThatThrownBy(stuck::finish).hasMessageContaining("is not responding");
        preparations.begin("/hung/web-2").close();
    }
}
