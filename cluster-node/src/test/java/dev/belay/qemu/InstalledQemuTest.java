package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.OtherQemus;
import dev.belay.decision.Qemu;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A script plays QEMU. */
class InstalledQemuTest {
    private static final String MACHINE = "pc-i440fx-11.1,accel=kvm";
    private static final List<String> LINE =
            List.of("/usr/bin/qemu", "-machine", MACHINE, "-cpu", "EPYC", "-S");

    private static final String WORKING =
            """
            echo 'QEMU emulator version 11.1.3'
            echo 'pc  (alias of pc-i440fx-11.1)'
            echo '{"return": {"enabled": "tcg"}, "id": "accelerator"}'
            echo '{"return": "GenuineIntel", "id": "vendor"}'
            echo '{"return": ["rtm", "hle"], "id": "missing"}'
            echo '{"return": 2400000000, "id": "rate"}'
            """;

    private final AtomicInteger version = new AtomicInteger(2);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private void install(String text) {
        TestProgram.write(dir.resolve("qemu"), "#!/bin/sh\n" + text + "\n");
    }

    private InstalledQemu installed() {
        var settings = NoQemu.in(dir, Optional.empty());
        return new InstalledQemu(
                new QemuFolders(
                        new Installation(settings), OtherQemus.NONE, new KnownReplicas(), () -> 4),
                version::get);
    }

    @Test
    void aQemuThatNoLongerTellsWhatItIsIsNotBelieved() throws IOException {
        install(WORKING);
        var installed = installed();
        await().atMost(Duration.ofSeconds(60)).until(() -> installed.now().isPresent());
        assertThat(installed.now())
                .contains(new Qemu("11.1.3", "pc-i440fx-11.1", "tcg", "default", Optional.empty()));

        install("exit 1");
        await().atMost(Duration.ofSeconds(60))
                .until(() -> installed.now().flatMap(Qemu::unproven).isPresent());
        assertThat(installed.now().flatMap(Qemu::unproven).orElseThrow())
                .contains("11.1.3 is no longer available", "--version");

        Files.delete(dir.resolve("qemu"));
        assertThat(installed.now().flatMap(Qemu::unproven).orElseThrow()).contains("cannot find");
    }

    @Test
    void aQemuThatNeverToldIsNotToldOf() {
        install("echo probe >>" + dir.resolve("probes") + "; exit 1");
        var installed = installed();
        await().atMost(Duration.ofSeconds(60))
                .during(Duration.ofMillis(300))
                .until(() -> installed.now().isEmpty() && Files.exists(dir.resolve("probes")));
        assertThat(dir.resolve("probes")).hasContent("probe");

        install(WORKING);
        await().atMost(Duration.ofSeconds(60)).until(() -> installed.now().isPresent());
    }

    @Test
    void aGuestOnAnotherMachineOrCpuThanASecondOneIsNoticed() {
        assertThat(InstalledQemu.otherMachine(LINE, MACHINE, "EPYC")).isEmpty();
        assertThat(InstalledQemu.otherMachine(LINE, "pc-q35-11.1,accel=kvm", "EPYC").orElseThrow())
                .contains(MACHINE + " but", "belay.qemu.machine", "pc-q35-11.1,accel=kvm");
        assertThat(InstalledQemu.otherMachine(LINE, "pc-i440fx-11.1,accel=kvm:tcg", "EPYC"))
                .as("the accelerator in use counts, not the setting")
                .isEmpty();
        assertThat(InstalledQemu.otherMachine(LINE, MACHINE, "").orElseThrow())
                .contains("CPU model 'EPYC'", "belay.qemu.cpu is now ''");
        assertThat(InstalledQemu.otherMachine(LINE.subList(0, 3), MACHINE, "")).isEmpty();
    }

    @Test
    void cpuDetailsAreReportedOnceAllNodesUnderstandThem() {
        install(WORKING);
        var installed = installed();
        await().atMost(Duration.ofSeconds(60)).until(() -> installed.now().isPresent());
        assertThat(installed.now().map(Qemu::cpu)).contains("default");

        version.set(3);

        assertThat(installed.now().map(Qemu::cpu))
                .contains("default; vendor GenuineIntel; missing hle rtm; TSC 2400000 kHz");
    }
}
