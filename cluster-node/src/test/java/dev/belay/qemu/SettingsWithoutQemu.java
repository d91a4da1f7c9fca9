package dev.belay.qemu;

import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.nio.file.Path;
import java.util.Optional;

/** Settings for tests that start no QEMU. All program and data paths point into one directory. */
public final class SettingsWithoutQemu {
    private SettingsWithoutQemu() {}

    /**
     * Creates the settings.
     *
     * @param selfTestDir the directory for the results of the QEMU self-test, or empty to skip that
     *     test
     */
    public static QemuSettings create(Path dir, Optional<Path> selfTestDir) {
        return TestSettings.builderIn(dir)
                .pairs(
                        PairSettings.of(
                                PairSettings.DEFAULT.checkpointDelay(),
                                PairSettings.DEFAULT.checkpointDelayBounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorTimeout(),
                                selfTestDir))
                .build();
    }
}
