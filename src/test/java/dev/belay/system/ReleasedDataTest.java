package dev.belay.system;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What the first release stored: format 1. */
@Tag("update")
class ReleasedDataTest extends ReleasedCluster {
    private static final Stored STORED = new Stored("126c844");

    @TempDir static Path folder;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released", options -> STORED.unpack(options, folder));

    ReleasedDataTest() {
        super(LAB, STORED);
    }
}
