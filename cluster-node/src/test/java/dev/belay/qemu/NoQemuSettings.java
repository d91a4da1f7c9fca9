package dev.belay.qemu;

import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.nio.file.Path;
import java.util.Optional;

/** Settings for tests in which nothing is started: all programs and folders are in one folder. */
public final class NoQemuSettings {
    private NoQemuSettings() {}

    /**
     * @param selfTestDir empty: every QEMU is trusted
     */
    public static QemuSettings create(Path dir, Optional<Path> selfTestDir) {
        return TestSettings.in(dir)
                .pairs(
                        PairSettings.of(
                                PairSettings.DEFAULT.checkpointDelay(),
                                PairSettings.DEFAULT.delayBounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorTimeout(),
                                selfTestDir))
                .build();
    }
}
