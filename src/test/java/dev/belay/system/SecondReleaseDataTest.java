package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What 0.1.0 stored: format 2. */
@Tag("update")
class SecondReleaseDataTest extends ReleasedCluster {
    private static final Stored STORED = new Stored("0.1.0");

    @TempDir static Path folder;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released2", options -> STORED.unpack(options, folder));

    SecondReleaseDataTest() {
        super(LAB, STORED);
    }

    @Test
    void whatItsNodesDidNotKnowIsRefusedUntilTheUpdateIsFinal() {
        awaitThat(() -> {
            var refused = Api.call(LAB.lab(), "POST", "/api/v1/vms/web/move?to=alpha", "");
            assertThat(refused.status()).isEqualTo(409);
            assertThat(refused.detail()).contains("belay update --finish");
        });
    }

    /** A VM can still be made of the disks of {@code kept}, which was deleted. */
    @Test
    void theDisksOfADeletedVmAreKept() {
        awaitThat(() ->
                assertThat(filesOf("kept", get("/api/v1/disks")))
                        .hasSize(2)
                        .isEqualTo(filesOf("kept", STORED.json("files.json"))));
    }
}
