package dev.belay.qemu.host;

import java.nio.file.Path;
import java.time.Duration;

/**
 * Creates QEMU settings for tests. All paths are below one directory. The program paths point to
 * files that do not exist unless the test creates them.
 */
public final class TestSettings {
    private TestSettings() {}

    public static QemuSettingsBuilder builderIn(Path dir) {
        return QemuSettingsBuilder.builder()
                .qemuBinary(dir.resolve("qemu"))
                .storageDaemon(dir.resolve("qsd"))
                .qemuImg(dir.resolve("img"))
                .watchdog(dir.resolve("leash"))
                .accel("tcg")
                .machine("pc")
                .cpu("")
                .runDir(dir.resolve("run"))
                .disksDir(dir.resolve("data"))
                .serverName("alpha")
                .nbdAddress("127.0.0.1")
                .killBudget(Duration.ofMillis(250))
                .sharedDiskPause(Duration.ofSeconds(15))
                .timeout(Duration.ofSeconds(30))
                .pairs(PairSettings.DEFAULT)
                .confinement(ConfinementSettings.DEFAULT)
                .storage(StorageSettings.DEFAULT);
    }
}
