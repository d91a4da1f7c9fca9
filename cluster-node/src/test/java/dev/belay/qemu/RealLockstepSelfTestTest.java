package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.CpuIdentity;
import dev.belay.model.spec.Firmware;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replica.ReplicaCleaner;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@link LockstepSelfTest} with a real QEMU. These tests need root and the BELAY_* environment
 * variables.
 */
@Tag("lockstep")
@Timeout(900)
class RealLockstepSelfTestTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private QemuSettings settings(Path qemuBinary) {
        var defaults = QemuLab.settings(dir, "alpha", "BELAY_QEMU");
        return QemuSettingsBuilder.builder(defaults)
                .qemuBinary(qemuBinary)
                .pairs(
                        PairSettings.of(
                                Duration.ofMillis(400),
                                PairSettings.DEFAULT.checkpointDelayBounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorTimeout(),
                                PairSettings.DEFAULT.heartbeatTimeout(),
                                Optional.of(dir.resolve("results"))))
                .build();
    }

    /** Returns a script that runs the shell command and then the real QEMU. */
    private Path wrapQemu(String shellCommand) {
        return TestProgram.writeScript(
                dir.resolve("qemu"),
                "#!/bin/bash\n%s\nexec %s \"$@\"\n"
                        .formatted(shellCommand, QemuLab.pathFromEnv("BELAY_QEMU")));
    }

    private static LockstepSelfTest newSelfTest(QemuSettings settings) {
        var installation = new QemuInstallation(settings);
        return new LockstepSelfTest(
                settings,
                QemuBuild.of(settings.qemuBinary()).orElseThrow(),
                installation.version(),
                installation.machineType(Firmware.BIOS),
                new GuestCpu("tcg", CpuIdentity.UNKNOWN));
    }

    /**
     * The first attempt may fail on a busy machine, so the timeout is long enough for the
     * self-test's retry, which comes five minutes later.
     */
    private static void awaitPass(LockstepSelfTest selfTest) {
        await().atMost(Duration.ofMinutes(7)).until(() -> selfTest.problem().isEmpty());
    }

    /** Until the self-test has passed or failed, {@code problem()} reports it as running. */
    private static void awaitOutcome(LockstepSelfTest selfTest) {
        await().atMost(Duration.ofMinutes(3))
                .until(() ->
                        selfTest.problem()
                                .filter(problem -> problem.contains("self-test is running"))
                                .isEmpty());
    }

    @AfterEach
    void assertNoLeftovers() throws IOException {
        assertThat(dir.resolve("run/trial")).doesNotExist();
        assertThat(dir.resolve("data/trial")).doesNotExist();
        assertThat(ReplicaCleaner.findProcessesUsing(dir)).isEmpty();
    }

    @Test
    void passingResultIsCachedPerQemuBuild() throws Exception {
        var settings = settings(QemuLab.pathFromEnv("BELAY_QEMU"));
        var initialTaps = Taps.devicesWithPrefix("");
        var startNanos = System.nanoTime();
        var firstRun = newSelfTest(settings);
        firstRun.start();
        awaitPass(firstRun);
        System.out.printf(
                "measured: self-test took %d ms%n", (System.nanoTime() - startNanos) / 1_000_000);
        // Check for leaked tap devices. Polling is needed because concurrent tests create temporary
        // taps too.
        var newTaps = new ArrayList<>(Taps.devicesWithPrefix(""));
        newTaps.removeAll(initialTaps);
        await().atMost(Duration.ofMinutes(3))
                .untilAsserted(() -> {
                    newTaps.retainAll(Taps.devicesWithPrefix(""));
                    assertThat(newTaps).isEmpty();
                });
        assertThat(Tool.run(Duration.ofSeconds(30), List.of("nft", "list", "tables")).output())
                .doesNotContain(TapNames.of(settings).filterTableName());

        var secondRun = newSelfTest(settings);
        secondRun.start();
        assertThat(secondRun.problem()).isEmpty();

        // A different build needs its own self-test.
        var otherBuildRun = newSelfTest(settings(wrapQemu("")));
        otherBuildRun.start();
        assertThat(otherBuildRun.problem().orElseThrow()).contains("self-test is running on alpha");
        awaitPass(otherBuildRun);
    }

    @Test
    void reportsWhichStepFailed() throws Exception {
        var selfTest =
                newSelfTest(
                        settings(
                                wrapQemu(
                                        "case \"$*\" in *-incoming*) echo 'no COLO in this build'; exit 1;; esac")));
        selfTest.start();
        awaitOutcome(selfTest);
        assertThat(selfTest.problem().orElseThrow())
                .startsWith("the lockstep self-test failed on alpha ")
                .contains("starting the secondary", "no COLO in this build");
    }
}
