package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@link QemuProber} with a shell script as a fake QEMU. */
class QemuProberTest {
    private static final String MACHINE = "pc-i440fx-11.1,accel=kvm";
    private static final List<String> COMMAND_LINE =
            List.of("/usr/bin/qemu", "-machine", MACHINE, "-cpu", "EPYC", "-S");

    private static final String WORKING_SCRIPT =
            """
            echo 'QEMU emulator version 11.1.3'
            echo 'pc  (alias of pc-i440fx-11.1)'
            echo '{"return": {"enabled": "tcg"}, "id": "accelerator"}'
            echo '{"return": "GenuineIntel", "id": "vendor"}'
            echo '{"return": ["rtm", "hle"], "id": "missing"}'
            echo '{"return": 2400000000, "id": "rate"}'
            """;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private void installFakeQemu(String script) {
        TestProgram.writeScript(dir.resolve("qemu"), "#!/bin/sh\n" + script + "\n");
    }

    private QemuProber createProber() {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        return new QemuProber(
                new QemuInstallations(
                        new QemuInstallation(settings),
                        PeerQemuBuilds.NONE,
                        new ReplicaRegistry()));
    }

    @Test
    void reportsLockstepProblemWhenQemuBreaksOrDisappears() throws IOException {
        installFakeQemu(WORKING_SCRIPT);
        var prober = createProber();
        await().atMost(Duration.ofSeconds(60)).until(() -> prober.currentInfo().isPresent());
        assertThat(prober.currentInfo())
                .contains(
                        new QemuInfo(
                                "11.1.3",
                                "pc-i440fx-11.1",
                                "tcg",
                                new CpuIdentity(
                                                "default",
                                                "GenuineIntel",
                                                List.of("hle", "rtm"),
                                                2400000)
                                        .withCapabilities(
                                                List.of(
                                                        "hv-vpindex",
                                                        "hv-runtime",
                                                        "hv-tlbflush",
                                                        "hv-ipi",
                                                        "hv-synic",
                                                        "hv-stimer"),
                                                false),
                                Optional.empty()));

        installFakeQemu("exit 1");
        await().atMost(Duration.ofSeconds(60))
                .until(() -> prober.currentInfo().flatMap(QemuInfo::lockstepProblem).isPresent());
        assertThat(prober.currentInfo().flatMap(QemuInfo::lockstepProblem).orElseThrow())
                .contains("11.1.3 is no longer available", "--version");

        Files.delete(dir.resolve("qemu"));
        assertThat(prober.currentInfo().flatMap(QemuInfo::lockstepProblem).orElseThrow())
                .contains("cannot find");
    }

    @Test
    void reportsNothingUntilFirstSuccessfulProbe() {
        installFakeQemu("echo probe >>" + dir.resolve("probes") + "; exit 1");
        var prober = createProber();
        await().atMost(Duration.ofSeconds(60))
                .during(Duration.ofMillis(300))
                .until(() -> prober.currentInfo().isEmpty() && Files.exists(dir.resolve("probes")));
        assertThat(dir.resolve("probes")).hasContent("probe");

        installFakeQemu(WORKING_SCRIPT);
        await().atMost(Duration.ofSeconds(60)).until(() -> prober.currentInfo().isPresent());
    }

    @Test
    void detectsMachineTypeOrCpuMismatch() {
        assertThat(QemuProber.describeMachineOrCpuMismatch(COMMAND_LINE, MACHINE, "EPYC"))
                .isEmpty();
        assertThat(
                        QemuProber.describeMachineOrCpuMismatch(
                                        COMMAND_LINE, "pc-q35-11.1,accel=kvm", "EPYC")
                                .orElseThrow())
                .contains(MACHINE + " but", "belay.qemu.machine", "pc-q35-11.1,accel=kvm");
        assertThat(
                        QemuProber.describeMachineOrCpuMismatch(
                                COMMAND_LINE, "pc-i440fx-11.1,accel=kvm:tcg", "EPYC"))
                .as("a changed accelerator setting is not a mismatch")
                .isEmpty();
        assertThat(QemuProber.describeMachineOrCpuMismatch(COMMAND_LINE, MACHINE, "").orElseThrow())
                .contains("CPU model 'EPYC'", "belay.qemu.cpu is now ''");
        assertThat(QemuProber.describeMachineOrCpuMismatch(COMMAND_LINE.subList(0, 3), MACHINE, ""))
                .isEmpty();
    }
}
