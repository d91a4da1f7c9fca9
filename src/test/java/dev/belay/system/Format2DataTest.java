package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.version.ClusterVersion;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the upgrade from release 0.1.0 (data format 2), using cluster data that was recorded with
 * that release.
 */
@Tag("update")
class Format2DataTest extends ReleaseUpgradeTestBase {
    private static final Recording RECORDING = new Recording("0.1.0");

    @TempDir static Path directory;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released2", options -> RECORDING.unpack(options, directory));

    Format2DataTest() {
        super(LAB, RECORDING);
    }

    /** The recording has cluster version 1. Stopping at the lowest one allows a rollback. */
    @Test
    void startRaisesVersionOnlyToLowestOne() {
        assertThat(get("/api/v1/cluster/version").path("version").asInt())
                .isEqualTo(ClusterVersion.OLDEST);
    }

    /**
     * The recorded data includes a deleted VM named "kept". Its disks must remain available for
     * reuse.
     */
    @Test
    void keepsDisksOfDeletedVm() {
        assertEventually(() ->
                assertThat(describeDiskFiles("kept", get("/api/v1/disks")))
                        .hasSize(2)
                        .isEqualTo(describeDiskFiles("kept", RECORDING.json("files.json"))));
    }
}
