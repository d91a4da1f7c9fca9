package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * A Debian server with GRUB, UEFI, SATA and e1000e goes through all levels, and is saved while it
 * writes.
 */
@Tag("guests")
class DebianServerTest {
    /** Nothing writes to these files while the guest runs. */
    private static final String SUM_OF_SYSTEM =
            "find /boot /usr/sbin -type f | sort | xargs cat | md5sum";

    @RegisterExtension static final LabExtension LAB = new LabExtension("debian");

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void itWritesOnAtEachLevelAndItsBackupHasWhatItHadWritten(@TempDir Path folder)
            throws Exception {
        var server = DebianServer.create(LAB.lab(), "files", "uefi");
        assertThat(
                        server.run(
                                "ls -d /sys/firmware/efi; readlink -f /sys/block/sda /sys/class/net/eth0/device/driver"))
                .contains("/efi", "/ata1/", "/e1000e");
        var system = server.run(SUM_OF_SYSTEM);
        server.awaitProtected();

        try (var writer = new Chatter(server.address(), 8)) {
            writer.awaitMore(20);
            assertThat(server.tell("/protect?level=component").status()).isEqualTo(202);
            moveAway(server);
            writer.awaitMore(20);

            assertThat(server.tell("/protect?level=system").status()).isEqualTo(202);
            LAB.lab().awaitLockstep(server.name(), Cluster.PATIENCE);
            long before = writer.count();
            var backup = Path.of(server.backUp(folder).path("folder").asText());
            long after = writer.count();
            assertThat(after).as("it wrote meanwhile").isGreaterThan(before);

            LAB.lab().awaitLockstep(server.name(), Cluster.PATIENCE);
            LAB.lab().kill(cluster.server(server.name()));
            writer.awaitMore(20);
            var acknowledged = writer.finish();
            assertThat(acknowledged.getLast()).isEqualTo(Integer.toString(acknowledged.size()));
            assertThat(server.guest().lines()).isEqualTo(acknowledged.size());

            var restored = DebianServer.restore(LAB.lab(), "again", backup);
            long saved = restored.guest().lines();
            assertThat(saved).isBetween(before, after);
            assertThat(restored.run("md5sum </data/log"))
                    .isEqualTo(server.run("head -n %d /data/log | md5sum".formatted(saved)));
            assertThat(restored.run(SUM_OF_SYSTEM)).isEqualTo(system);
            askItsAgent(restored);
        }
    }

    /** Its agent tells its address, and shuts it down when nothing listens to the power button. */
    private void askItsAgent(DebianServer server) throws Exception {
        assertThat(
                        Api.call(
                                        LAB.lab(),
                                        "GET",
                                        "/api/v1/vms/" + server.name() + "/addresses",
                                        "")
                                .body()
                                .at("/0/addresses/0")
                                .asText())
                .isEqualTo(server.address());
        server.run(
                "echo HandlePowerKey=ignore >>/etc/systemd/logind.conf; systemctl restart systemd-logind");
        assertThat(server.tell("/stop").status()).isEqualTo(202);
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.vm(server.name()).path("state").asText().equals("Stopped"));
    }

    private void moveAway(DebianServer server) {
        var other = cluster.other(cluster.server(server.name()));
        var moved = server.tell("/move?to=" + other);
        assertThat(moved.status()).as(moved.detail()).isEqualTo(202);
        await().atMost(Cluster.PATIENCE).until(() -> cluster.server(server.name()).equals(other));
        server.awaitProtected();
    }
}
