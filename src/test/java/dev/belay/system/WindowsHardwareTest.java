package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.ObjectNode;

/**
 * Tests the virtual devices that Windows needs. It uses the Linux test guest, because Windows
 * cannot run in the test environment.
 */
@Tag("guests")
class WindowsHardwareTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("tpm", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static final String VM = "win";

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private final List<String> secrets = new ArrayList<>();

    @SuppressWarnings("NullAway.Init") // Initialized at the start of the test.
    private GuestClient guest;

    @Test
    void sealedSecretsSurviveFailoversMigrationAndRestore(@TempDir Path backupRoot)
            throws IOException {
        createVm();
        var originalVm = cluster.vm(VM);
        assertThat(guest.runShell("cat /sys/class/dmi/id/product_uuid"))
                .isEqualTo(originalVm.path("uuid").asString());
        assertThat(guest.runShell("grep -m1 flags /proc/cpuinfo"))
                .contains("sse4_2", "popcnt", "avx2");
        assertThat(guest.runShell("cat /sys/bus/virtio/devices/*/device")).contains("0x0004");
        assertThat(
                        Long.parseLong(guest.runShell("cat /sys/class/rtc/rtc0/since_epoch"))
                                - Instant.now().getEpochSecond())
                .as("the hardware clock's offset in Asia/Tokyo")
                .isBetween(9 * 3600L - 600, 9 * 3600L + 600);
        assertThat(generationIdInQemu()).isEqualTo(originalVm.path("generationId").asString());

        for (var level : List.of("restart", "component", "system")) {
            runVmCommand("protect win --wait --level " + level);
            awaitProtected();
            var bootId = guest.bootId();
            tpm().sealNewSecret();
            failOverByPowerCut();
            assertThat(guest.bootId().equals(bootId))
                    .as("the guest survived without a reboot at level %s", level)
                    .isEqualTo(level.equals("system"));
            tpm().assertSecretsReadable();
        }

        tpm().sealNewSecret();
        awaitTpmStateSaved();
        assertThat(runVmCommand("verify win --no-repair")).contains("'tpm-state'");
        runVmCommand("protect win --wait --level component");
        awaitProtected();
        runVmCommand("move win --wait " + cluster.otherServer(cluster.serverOf(VM)));
        tpm().assertSecretsReadable();
        awaitProtected();
        assertThat(generationIdInQemu()).isEqualTo(originalVm.path("generationId").asString());

        var backupOutput = runVmCommand("backup win --to " + backupRoot);
        assertThat(backupOutput).contains("VssOption");
        assertThat(
                        runVmCommand(
                                "backup win --to "
                                        + Files.createDirectory(backupRoot.resolve("next"))))
                .doesNotContain("VssOption");
        var backupPathMatcher = Pattern.compile(backupRoot + "/win-[-\\d]+").matcher(backupOutput);
        assertThat(backupPathMatcher.find()).isTrue();
        runVmCommand("restore --replace --wait " + backupPathMatcher.group());
        cluster.awaitReachable(guest);
        tpm().assertSecretsReadable();
        var restoredVm = cluster.vm(VM);
        assertThat(restoredVm.path("uuid")).isEqualTo(originalVm.path("uuid"));
        assertThat(generationIdInQemu())
                .isEqualTo(restoredVm.path("generationId").asString())
                .isNotEqualTo(originalVm.path("generationId").asString());

        // Without its TPM emulator, a VM can neither migrate nor unseal secrets. Belay must
        // therefore restart the VM if the emulator crashes.
        tpm().sealNewSecret();
        awaitTpmStateSaved();
        long epoch = cluster.epoch(VM);
        tpmEmulator().destroyForcibly();
        cluster.awaitNewerEpoch(VM, epoch, guest);
        tpm().assertSecretsReadable();
    }

    private void createVm() throws IOException {
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        LAB.lab().servers().stream()
                                .allMatch(name ->
                                        cluster.node(name).toString().contains("x86-64-v")));
        var spec =
                (ObjectNode)
                        Mappers.PLAIN.readTree(
                                """
                                {"name": "win", "memoryMiB": 128, "system": "windows", "tpm": true, "guestAgent": true,
                                 "timeZone": "Asia/Tokyo", "nics": [{"bridge": "br0"}],
                                 "disks": [{"name": "data", "kind": "mirrored", "sizeMiB": 64}]}\
                                """);
        spec.put("kernel", System.getenv("BELAY_GUEST_KERNEL"))
                .put("initrd", System.getenv("BELAY_GUEST_INITRD"));
        var commandLine = TestVm.KERNEL_OPTIONS + " belay.shell=10 belay.ip=%s/24";
        guest =
                new GuestClient(
                        LAB.lab()
                                .createVm(
                                        VM,
                                        address ->
                                                spec.put(
                                                        "commandLine",
                                                        commandLine.formatted(address)))
                                .address());
        cluster.awaitReachable(guest);
    }

    private static String runVmCommand(String args) throws IOException {
        return Script.run(
                "../../belay vm %s --lab %s".formatted(args, LAB.lab().name()).split(" "));
    }

    private void awaitProtected() {
        new DebianTestVm(LAB.lab(), VM, guest.address()).awaitProtected();
    }

    private void failOverByPowerCut() {
        awaitTpmStateSaved();
        var server = cluster.serverOf(VM);
        LAB.lab().cutPower(server);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.serverOf(VM).equals(cluster.otherServer(server)));
        cluster.awaitReachable(guest);
        LAB.lab().start(server);
        awaitProtected();
    }

    /**
     * Waits until the latest secret has reached each server's copy of the TPM state disk, which is
     * written asynchronously. A fully written disk contains the secret twice, because it holds two
     * plaintext copies of the TPM state.
     */
    private void awaitTpmStateSaved() {
        for (var server : LAB.lab().servers()) {
            var file = LAB.lab().disksDirectory(server).resolve("legs/win/tpm-state.raw");
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() ->
                            Files.readString(file, StandardCharsets.ISO_8859_1)
                                            .split(secrets.getLast(), -1)
                                            .length
                                    > 2);
        }
    }

    /** Returns the swtpm process, not its watchdog, which has a {@code --deadline} argument. */
    private ProcessHandle tpmEmulator() {
        return LAB.lab().processIds(cluster.serverOf(VM)).stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .filter(process ->
                        process.info()
                                .commandLine()
                                .orElse("")
                                .matches("(?!.*--deadline).*--tpm2 .*"))
                .findFirst()
                .orElseThrow();
    }

    private String generationIdInQemu() throws IOException {
        var qemu = LAB.lab().unpausedQemuProcesses(VM).getFirst();
        var commandLine =
                Files.readString(
                        Path.of("/proc/" + qemu.pid() + "/cmdline"), StandardCharsets.ISO_8859_1);
        assertThat(guest.runShell("ls /sys/bus/acpi/devices")).contains("QEMUVGID");
        return commandLine.replaceFirst("(?s).*vmgenid,guid=(.{36}).*", "$1");
    }

    private GuestTpm tpm() {
        return new GuestTpm(guest, secrets);
    }
}
