package dev.belay.qemu;

import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.nio.file.Path;
import java.util.Optional;

/** Settings for tests in which nothing is started: all programs and folders are in one folder. */
public final class NoQemu {
    private NoQemu() {}

    /**
     * @param proofs empty: every QEMU is trusted
     */
    public static QemuSettings in(Path dir, Optional<Path> proofs) {
        return TestSettings.in(dir)
                .pairs(
                        PairSettings.with(
                                PairSettings.DEFAULT.checkpointDelay(),
                                PairSettings.DEFAULT.bounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorSilence(),
                                proofs))
                .build();
    }
}
