package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Debian boots with Secure Boot, and what it notes in UEFI's variables stays through all that
 * happens to its servers.
 */
@Tag("guests")
class SecureBootTest {
    private static final String VM = "secure";
    private static final String VARIABLES = "/sys/firmware/efi/efivars/";
    private static final String OWN = VARIABLES + "Belay-be1a9000-0000-4000-8000-000000000001";

    /** The first four bytes say that the variable is kept in the flash memory. */
    private static final String NOTE =
            "note() { chattr -i %1$s 2>/dev/null; printf '\\7\\0\\0\\0%%s' $1 >%1$s; }; "
                    .formatted(OWN);

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM);

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void itsVariablesLiveThroughMovesLostServersAndABackup(@TempDir Path folder) throws Exception {
        var server = DebianServer.create(LAB.lab(), VM, "uefi-secure");
        assertSecure(server);
        assertThat(server.tell("/protect?level=system").detail())
                .contains("not support Secure Boot");
        assertThat(server.tell("/protect?level=component").status()).isEqualTo(202);
        server.awaitProtected();
        var first = cluster.server(VM);
        var second = cluster.other(first);

        server.run(
                NOTE
                        + "(n=0; until [ -e /run/enough ]; do note $((n += 1)); sleep 0.2; done; touch /run/over) >/dev/null 2>&1 &");
        assertThat(server.tell("/move?to=" + second).status()).isEqualTo(202);
        await().atMost(Cluster.PATIENCE)
                .until(() ->
                        Files.readString(LAB.lab().log(first)).contains("wrote a UEFI variable"));
        assertThat(cluster.server(VM)).isEqualTo(first);
        server.awaitProtected();

        // The guest writes variables while its copy is lost, and while that is made again.
        var boot = server.guest().bootId();
        LAB.lab().kill(second);
        await().atMost(Cluster.PATIENCE)
                .until(() -> cluster.vm(VM).path("protection").asText().equals("DEGRADED"));
        LAB.lab().start(second);
        server.awaitProtected();
        server.run(
                NOTE
                        + "touch /run/enough; until [ -e /run/over ]; do sleep 0.2; done; note before-the-move");

        assertThat(server.tell("/move?to=" + second).status()).isEqualTo(202);
        await().atMost(Cluster.PATIENCE).until(() -> cluster.server(VM).equals(second));
        server.awaitProtected();
        assertThat(noted(server)).isEqualTo("before-the-move");
        assertThat(server.guest().bootId()).isEqualTo(boot);

        server.run(NOTE + "note before-the-backup");
        var backup = server.backUp(folder);
        assertThat(backup.path("remark").asText()).doesNotContain("not frozen");
        server.run(NOTE + "note before-the-power-cut");
        LAB.lab().kill(second);

        var restored =
                DebianServer.restore(LAB.lab(), "again", Path.of(backup.path("folder").asText()));
        assertThat(noted(restored)).isEqualTo("before-the-backup");
        assertSecure(restored);
        server.awaitBoot();
        assertThat(noted(server)).isEqualTo("before-the-power-cut");
        assertSecure(server);
    }

    private static String noted(DebianServer server) throws Exception {
        return server.run("cat %s | tail -c +5".formatted(OWN));
    }

    private static void assertSecure(DebianServer server) throws Exception {
        assertThat(server.run("dmesg | grep secureboot:")).contains("Secure boot enabled");
        assertThat(
                        server.run(
                                "cat %1$sdb-* %1$sKEK-* | grep -aoE '[A-Za-z0-9 ]+CA 2023'"
                                        .formatted(VARIABLES)))
                .contains("Windows UEFI CA 2023", "Microsoft UEFI CA 2023", "KEK 2K CA 2023");
    }
}
