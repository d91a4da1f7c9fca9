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
     * Returns settings that store the results of the QEMU self-test in {@code selfTestDir}. If that
     * argument is absent, the self-test is skipped.
     */
    public static QemuSettings create(Path dir, Optional<Path> selfTestDir) {
        return TestSettings.builderIn(dir)
                .pairs(
                        PairSettings.of(
                                PairSettings.DEFAULT.checkpointDelay(),
                                PairSettings.DEFAULT.checkpointDelayBounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorTimeout(),
                                PairSettings.DEFAULT.heartbeatTimeout(),
                                selfTestDir))
                .build();
    }
}
