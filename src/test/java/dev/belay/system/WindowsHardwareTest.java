package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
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

/** The devices that Windows needs, as the Linux test guest sees them. Windows cannot run here. */
@Tag("guests")
class WindowsHardwareTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("tpm", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static final String VM = "win";

    private final Cluster cluster = new Cluster(LAB.lab());
    private final List<String> secrets = new ArrayList<>();

    @SuppressWarnings("NullAway.Init") // The test creates it first.
    private Guest guest;

    @Test
    void sealedSecretsSurviveAFailoverAtEachLevelAMigrationAndARestore(@TempDir Path backups)
            throws IOException {
        create();
        var before = cluster.vm(VM);
        assertThat(guest.shell("cat /sys/class/dmi/id/product_uuid"))
                .isEqualTo(before.path("uuid").asText());
        assertThat(guest.shell("grep -m1 flags /proc/cpuinfo"))
                .contains("sse4_2", "popcnt", "avx2");
        assertThat(guest.shell("cat /sys/bus/virtio/devices/*/device")).contains("0x0004");
        assertThat(
                        Long.parseLong(guest.shell("cat /sys/class/rtc/rtc0/since_epoch"))
                                - Instant.now().getEpochSecond())
                .as("the hardware clock's offset in Asia/Tokyo")
                .isBetween(9 * 3600L - 600, 9 * 3600L + 600);
        assertThat(generationId()).isEqualTo(before.path("generationId").asText());

        for (var level : List.of("restart", "component", "system")) {
            vm("protect win --wait --level " + level);
            awaitProtected();
            var boot = guest.bootId();
            tpm().seal();
            cutPower();
            assertThat(guest.bootId().equals(boot))
                    .as("same boot at level %s", level)
                    .isEqualTo(level.equals("system"));
            tpm().assertUnsealed();
        }

        tpm().seal();
        awaitSaved();
        assertThat(vm("verify win --no-repair")).contains("'tpm-state'");
        vm("protect win --wait --level component");
        awaitProtected();
        vm("move win --wait " + cluster.other(cluster.server(VM)));
        tpm().assertUnsealed();
        awaitProtected();
        assertThat(generationId()).isEqualTo(before.path("generationId").asText());

        var first = vm("backup win --to " + backups);
        assertThat(first).contains("VssOption");
        assertThat(vm("backup win --to " + Files.createDirectory(backups.resolve("next"))))
                .doesNotContain("VssOption");
        var backup = Pattern.compile(backups + "/win-[-\\d]+").matcher(first);
        assertThat(backup.find()).isTrue();
        vm("restore --replace --wait " + backup.group());
        cluster.awaitAnswer(guest);
        tpm().assertUnsealed();
        var after = cluster.vm(VM);
        assertThat(after.path("uuid")).isEqualTo(before.path("uuid"));
        assertThat(generationId())
                .isEqualTo(after.path("generationId").asText())
                .isNotEqualTo(before.path("generationId").asText());

        // Without its TPM the guest can neither migrate nor unseal, so it is restarted.
        tpm().seal();
        awaitSaved();
        long epoch = cluster.epoch(VM);
        emulator().destroyForcibly();
        cluster.awaitNewer(VM, epoch, guest);
        tpm().assertUnsealed();
    }

    private void create() throws IOException {
        await().atMost(Cluster.PATIENCE)
                .until(() ->
                        LAB.lab().servers().stream()
                                .allMatch(name ->
                                        cluster.node(name).toString().contains("x86-64-v")));
        var spec =
                (ObjectNode)
                        new ObjectMapper()
                                .readTree(
                                        """
                                        {"name": "win", "memoryMiB": 128, "system": "windows", "tpm": true, "guestAgent": true,
                                         "timeZone": "Asia/Tokyo", "nics": [{"bridge": "br0"}],
                                         "disks": [{"name": "data", "kind": "mirrored", "sizeMiB": 64}]}\
                                        """);
        spec.put("kernel", System.getenv("BELAY_GUEST_KERNEL"))
                .put("initrd", System.getenv("BELAY_GUEST_INITRD"));
        var line = TestVm.KERNEL_OPTIONS + " belay.shell=10 belay.ip=%s/24";
        guest =
                new Guest(
                        LAB.lab()
                                .vm(VM, address -> spec.put("commandLine", line.formatted(address)))
                                .address());
        cluster.awaitAnswer(guest);
    }

    private static String vm(String words) throws IOException {
        return Script.run(
                "../../belay vm %s --lab %s".formatted(words, LAB.lab().name()).split(" "));
    }

    private void awaitProtected() {
        new DebianServer(LAB.lab(), VM, guest.address()).awaitProtected();
    }

    private void cutPower() {
        awaitSaved();
        var server = cluster.server(VM);
        LAB.lab().kill(server);
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.server(VM).equals(cluster.other(server)));
        cluster.awaitAnswer(guest);
        LAB.lab().start(server);
        awaitProtected();
    }

    /**
     * The TPM answers a moment before its state is replicated. The secret is stored in the clear.
     */
    private void awaitSaved() {
        for (var server : LAB.lab().servers()) {
            var file = LAB.lab().disks(server).resolve("legs/win/tpm-state.raw");
            await().atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() ->
                            Files.readString(file, StandardCharsets.ISO_8859_1)
                                            .split(secrets.getLast(), -1)
                                            .length
                                    > 2);
        }
    }

    private ProcessHandle emulator() {
        return LAB.lab().processIds(cluster.server(VM)).stream()
                .flatMap(pid -> ProcessHandle.of(pid).stream())
                .filter(process ->
                        process.info()
                                .commandLine()
                                .orElse("")
                                .matches("(?!.*--deadline).*--tpm2 .*"))
                .findFirst()
                .orElseThrow();
    }

    private String generationId() throws IOException {
        var qemu = LAB.lab().runningQemus(VM).getFirst();
        var line =
                Files.readString(
                        Path.of("/proc/" + qemu.pid() + "/cmdline"), StandardCharsets.ISO_8859_1);
        assertThat(guest.shell("ls /sys/bus/acpi/devices")).contains("QEMUVGID");
        return line.replaceFirst("(?s).*vmgenid,guid=(.{36}).*", "$1");
    }

    private GuestTpm tpm() {
        return new GuestTpm(guest, secrets);
    }
}
