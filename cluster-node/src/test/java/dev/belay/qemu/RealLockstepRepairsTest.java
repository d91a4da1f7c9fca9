package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.lockstep.LockstepRepairs;
import dev.belay.qemu.lockstep.RepairSelfTest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the preloaded libraries that repair QEMU's lockstep. */
@Tag("lockstep")
@Timeout(3600)
class RealLockstepRepairsTest {
    private static final int BOOTS = Boolean.getBoolean("belay.deep") ? 20 : 2;

    /** If a bug no longer occurs without its library, QEMU has fixed it and the library can go. */
    @Test
    void selfTestProvesExactlyThePreloadedRepairs(@TempDir Path directory) throws Exception {
        var settings = QemuLab.settings(directory, "alpha", "BELAY_QEMU");
        for (var repair : LockstepRepair.values()) {
            assertThat(RepairSelfTest.run(settings, Set.of(repair))).containsExactly(repair);
        }
    }

    @Test
    void repairsAreDisabledForQemuThatIgnoresThem(@TempDir Path directory) {
        var settings = QemuLab.settings(directory, "alpha", "BELAY_QEMU");
        TestProgram.writeScript(
                directory.resolve("swtpm"),
                "#!/bin/sh\nexec '%s' \"$@\"\n".formatted(settings.swtpm()));
        var otherBuild =
                TestProgram.writeScript(
                        directory.resolve("qemu"),
                        "#!/bin/sh\nLD_PRELOAD= exec '%s' \"$@\"\n"
                                .formatted(settings.qemuBinary()));
        var otherRepairs =
                new LockstepRepairs(
                        QemuSettingsBuilder.builder(settings).qemuBinary(otherBuild).build());
        assertThat(LockstepRepair.values())
                .allMatch(new LockstepRepairs(settings)::isProven)
                .noneMatch(otherRepairs::isProven);
    }

    /** The guest is reset once it is in lockstep, so that the whole boot runs there. */
    @Test
    void secondaryDoesNotCrashWhileBooting() throws Exception {
        try (var lab = new PairLab()) {
            lab.start(lab.a, 1);
            lab.enterLockstep(1);
            for (int boot = 1; boot <= BOOTS; boot++) {
                long expectedBoots = boot + 1L;
                lab.qmp(lab.a, 1).run("system_reset");
                await().atMost(Duration.ofMinutes(5))
                        .until(() -> bootCount(lab), count -> count == expectedBoots);
                assertThat(serialLog(lab, 2)).doesNotContain("Oops", "BUG:", "RIP:", "panic");
                assertThat(lab.b.events).isEmpty();
            }
            assertThat(lab.isReachableOverIpv4(Duration.ofMinutes(1))).isTrue();
            lab.failOver(1);
            assertThat(lab.isReachableOverIpv4(Duration.ofMinutes(1))).isTrue();
        }
    }

    /** A reset can cut off the line break, so two boots may share a line. */
    private static long bootCount(PairLab lab) throws IOException {
        return Pattern.compile("GUEST READY").matcher(serialLog(lab, 1)).results().count();
    }

    private static String serialLog(PairLab lab, int epoch) throws IOException {
        var id = lab.replicaId(epoch);
        var files = ReplicaFiles.of(lab.serverOf(epoch).settings.runDir(), id.vm(), id.epoch());
        return Files.readString(files.serialLog(), ISO_8859_1);
    }
}
