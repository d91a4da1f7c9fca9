package dev.belay.system;

import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Tests the upgrade from release 0.3.0 (data format 4) by starting this build on cluster data
 * recorded with that release.
 */
@Tag("update")
class Format4DataTest extends ScriptedRecordingTestBase {
    private static final Recording RECORDING = new Recording("0.3.0");
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2026-12-31T01:00:00Z");

    @TempDir static Path tempDir;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "gold",
                    options -> restore(RECORDING, SIMULATED_RESTART_TIME, options, tempDir));

    Format4DataTest() {
        super(LAB, RECORDING);
    }

    /**
     * The recording lists the backup on both servers, because alpha could read bravo's disk when
     * the recording was made. In this test, only bravo can read that backup.
     */
    @Override
    JsonNode expectedTwinBackups() {
        var backups = super.expectedTwinBackups();
        ((ObjectNode) backups.path(0)).putArray("servers").add("bravo");
        return backups;
    }
}
