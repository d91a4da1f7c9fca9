package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests real guests that suspend themselves or reboot. */
@Tag("guests")
class GuestPowerTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("power");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void wakesGuestThatSuspendsItself(@TempDir Path directory) throws IOException {
        // This boot sector sets no ACPI resume vector, so it runs again from the start when the
        // guest wakes up.
        var bootSector =
                HexFormat.of()
                        .parseHex(
                                "b060e670e4713c5a740e" // If a flag in CMOS is set, jump to "awake".
                                        + "b05ae671" // Set the flag.
                                        + "ba0406b80024eff4ebfd" // Suspend to RAM (ACPI S3), and
                                        // halt.
                                        + "baf803b07eeeb00aeef4ebfd"); // Label "awake": print a
        // tilde, and halt.
        var image =
                Files.write(
                        directory.resolve("sleeper.img"),
                        ByteBuffer.allocate(1 << 20)
                                .put(bootSector)
                                .putShort(510, (short) 0x55AA)
                                .array());
        var spec =
                """
                {"name": "sleeper", "memoryMiB": 64, "disks": [{"name": "root", "kind": "mirrored", "image": "%s"}]}
                """
                        .formatted(image);
        assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);

        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        RawApi.getText(LAB.lab(), "/api/v1/vms/sleeper/console").contains("~"));
        cluster.deleteVm("sleeper");
    }

    @Test
    void lockstepVmKeepsDataAcrossRebootAndReset() {
        var guest = cluster.createVm("web", TestVm.Disk.MIRRORED);
        assertThat(
                        RawApi.call(LAB.lab(), "POST", "/api/v1/vms/web/protect?level=system", "")
                                .status())
                .isEqualTo(202);
        for (boolean isHardReset : List.of(false, true)) {
            LAB.lab().awaitLockstep("web", ClusterDriver.TIMEOUT);
            var previousBootId =
                    await().atMost(ClusterDriver.TIMEOUT).until(guest::bootId, Optional::isPresent);
            assertThat(guest.appendLineToDisk("kept")).isPresent();

            var response =
                    RawApi.call(
                            LAB.lab(), "POST", "/api/v1/vms/web/reboot?kill=" + isHardReset, "");

            assertThat(response.status()).as(response.errorText()).isEqualTo(202);
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(
                            guest::bootId,
                            bootId -> bootId.isPresent() && !bootId.equals(previousBootId));
        }
        assertThat(guest.diskLineCount()).isEqualTo(2);
        cluster.deleteVm("web");
    }
}
