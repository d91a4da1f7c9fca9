package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.CpuIdentity;
import dev.belay.model.Firmware;
import dev.belay.os.Tool;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuBuild;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.replica.GuestCpu;
import dev.belay.qemu.replica.Remains;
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

/** Real QEMUs on trial. Needs root and the BELAY_* variables. */
@Tag("lockstep")
@Timeout(900)
class LockstepProofTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private QemuSettings settings(Path system) {
        var usual = QemuLab.settings(dir, "alpha", "BELAY_QEMU");
        return QemuSettingsBuilder.builder(usual)
                .system(system)
                .pairs(
                        PairSettings.with(
                                Duration.ofMillis(400),
                                PairSettings.DEFAULT.bounds(),
                                PairSettings.DEFAULT.latencyBudget(),
                                PairSettings.DEFAULT.mirrorSilence(),
                                Optional.of(dir.resolve("proofs"))))
                .build();
    }

    /** The real one after a line of its own. */
    private Path script(String line) {
        return TestProgram.write(
                dir.resolve("qemu"),
                "#!/bin/bash\n%s\nexec %s \"$@\"\n".formatted(line, QemuLab.program("BELAY_QEMU")));
    }

    private static LockstepProof proof(QemuSettings settings) {
        var installed = new Installation(settings);
        return new LockstepProof(
                settings,
                QemuBuild.of(settings.system()).orElseThrow(),
                installed.version(),
                installed.machineType(Firmware.BIOS),
                new GuestCpu("tcg", CpuIdentity.parse("default")));
    }

    /** On a busy machine it may fail, and is tried again after five minutes. */
    private static void proven(LockstepProof proof) {
        await().atMost(Duration.ofMinutes(7)).until(() -> proof.unproven().isEmpty());
    }

    /** Until it is known, one way or the other. */
    private static void sought(LockstepProof proof) {
        await().atMost(Duration.ofMinutes(3))
                .until(() ->
                        proof.unproven()
                                .filter(why -> why.contains("self-test is running"))
                                .isEmpty());
    }

    @AfterEach
    void nothingOfTheTrialIsLeft() throws IOException {
        assertThat(dir.resolve("run/trial")).doesNotExist();
        assertThat(dir.resolve("data/trial")).doesNotExist();
        assertThat(Remains.under(dir)).isEmpty();
    }

    @Test
    void aQemuThatDoesIsSeenOnceAndBelievedFromThenOn() throws Exception {
        var settings = settings(QemuLab.program("BELAY_QEMU"));
        var before = Taps.named("");
        var begun = System.nanoTime();
        var first = proof(settings);
        first.seek();
        proven(first);
        System.out.printf("measured: a proof %d ms%n", (System.nanoTime() - begun) / 1_000_000);
        // Labs beside this one come and go meanwhile; what a trial leaves stays.
        var left = new ArrayList<>(Taps.named(""));
        left.removeAll(before);
        await().atMost(Duration.ofMinutes(3))
                .untilAsserted(() -> {
                    left.retainAll(Taps.named(""));
                    assertThat(left).isEmpty();
                });
        assertThat(Tool.run(Duration.ofSeconds(30), List.of("nft", "list", "tables")).output())
                .doesNotContain(TapNames.of(settings).table());

        var later = proof(settings);
        later.seek();
        assertThat(later.unproven()).isEmpty();

        // Another build is another thing to prove.
        var other = proof(settings(script("")));
        other.seek();
        assertThat(other.unproven().orElseThrow()).contains("self-test is running on alpha");
        proven(other);
    }

    @Test
    void aQemuThatDoesNotSaysWhereItFailed() throws Exception {
        var proof =
                proof(
                        settings(
                                script(
                                        "case \"$*\" in *-incoming*) echo 'no COLO in this build'; exit 1;; esac")));
        proof.seek();
        sought(proof);
        assertThat(proof.unproven().orElseThrow())
                .startsWith("the lockstep self-test failed on alpha ")
                .contains("starting the secondary", "no COLO in this build");
    }
}
