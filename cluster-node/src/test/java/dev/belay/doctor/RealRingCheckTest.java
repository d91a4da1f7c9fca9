package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.QemuLab;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.host.StorageSettingsBuilder;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("disks")
class RealRingCheckTest {
    @TempDir private Path directory;

    private QemuSettingsBuilder settings() {
        return QemuSettingsBuilder.builder(QemuLab.settings(directory, "alpha", "BELAY_QEMU"));
    }

    private QemuSettingsBuilder settingsWithBrokenQemu() {
        var qemu = TestProgram.writeScript(directory.resolve("qemu"), "#!/bin/sh\nexit 1\n");
        return settings().qemuBinary(qemu);
    }

    private static Finding check(QemuSettings settings) {
        return new RingCheck(settings).run().getFirst();
    }

    @Test
    void bundledQemuCanUseTheRing() {
        var finding = check(settings().build());

        assertThat(finding.verdict()).isEqualTo(Finding.Verdict.GOOD);
        assertThat(finding.description()).contains("can use the shared-memory ring");
    }

    @Test
    void failedSelfTestIsReportedWithItsCause() {
        var finding = check(settingsWithBrokenQemu().build());

        assertThat(finding.verdict()).isEqualTo(Finding.Verdict.POOR);
        assertThat(finding.description()).contains("NBD", "did not start");
    }

    @Test
    void selfTestDoesNotMatterIfRingIsOff() {
        var storage = StorageSettingsBuilder.builder(StorageSettings.DEFAULT).usesRing(false);

        var finding = check(settingsWithBrokenQemu().storage(storage.build()).build());

        assertThat(finding.verdict()).isEqualTo(Finding.Verdict.GOOD);
        assertThat(finding.description()).contains("belay.storage.ring is off");
    }
}
