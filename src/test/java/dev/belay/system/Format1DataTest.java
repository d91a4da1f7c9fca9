package dev.belay.system;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the upgrade from the recorded data of the first release (data format 1). */
@Tag("update")
class Format1DataTest extends ReleaseUpgradeTestBase {
    private static final Recording RECORDING = new Recording("126c844");

    @TempDir static Path directory;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released", options -> RECORDING.unpack(options, directory));

    Format1DataTest() {
        super(LAB, RECORDING);
    }
}
