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
 * Boots Debian with Secure Boot, and checks that its UEFI variables survive migrations, server
 * failures and backups.
 */
@Tag("guests")
class SecureBootTest {
    private static final String VM = "secure";
    private static final String EFIVARS = "/sys/firmware/efi/efivars/";
    private static final String TEST_VARIABLE =
            EFIVARS + "Belay-be1a9000-0000-4000-8000-000000000001";

    /**
     * Defines the shell function {@code note}, which writes the UEFI variable {@link
     * #TEST_VARIABLE}. The first four bytes written mark the variable as non-volatile.
     */
    static final String DEFINE_NOTE_FUNCTION =
            "note() { chattr -i %1$s 2>/dev/null; printf '\\7\\0\\0\\0%%s' $1 >%1$s; }; "
                    .formatted(TEST_VARIABLE);

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM);

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /**
     * Writing a UEFI variable aborts a migration. The guest writes a variable in a loop, so the VM
     * can migrate only after that loop has stopped. The test stops the loop by creating
     * /run/enough, and the guest confirms by creating /run/over.
     */
    @Test
    void uefiVariablesSurviveMigrationFailoverAndBackup(@TempDir Path directory) throws Exception {
        var vm = DebianTestVm.create(LAB.lab(), VM, "uefi-secure");
        assertSecureBootEnabled(vm);
        assertThat(vm.postAction("/protect?level=component").status()).isEqualTo(202);
        vm.awaitProtected();
        var source = cluster.serverOf(VM);
        var target = cluster.otherServer(source);

        vm.run(
                DEFINE_NOTE_FUNCTION
                        + "(n=0; until [ -e /run/enough ]; do note $((n += 1)); sleep 0.2; done; touch /run/over) >/dev/null 2>&1 &");
        assertThat(vm.postAction("/move?to=" + target).status()).isEqualTo(202);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        Files.readString(LAB.lab().logFile(source))
                                .contains("wrote a UEFI variable"));
        assertThat(cluster.serverOf(VM)).isEqualTo(source);
        vm.awaitProtected();

        // The guest keeps writing variables while the mirror server fails and rejoins.
        var bootId = vm.guest().bootId();
        LAB.lab().cutPower(target);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.vm(VM).path("protection").asString().equals("DEGRADED"));
        LAB.lab().start(target);
        vm.awaitProtected();
        vm.run(
                DEFINE_NOTE_FUNCTION
                        + "touch /run/enough; until [ -e /run/over ]; do sleep 0.2; done; note before-the-move");

        assertThat(vm.postAction("/move?to=" + target).status()).isEqualTo(202);
        await().atMost(ClusterDriver.TIMEOUT).until(() -> cluster.serverOf(VM).equals(target));
        vm.awaitProtected();
        assertThat(readVariable(vm)).isEqualTo("before-the-move");
        assertThat(vm.guest().bootId()).isEqualTo(bootId);

        vm.run(DEFINE_NOTE_FUNCTION + "note before-the-backup");
        var backup = vm.backUp(directory);
        assertThat(backup.path("remark").asString()).doesNotContain("not frozen");
        vm.run(DEFINE_NOTE_FUNCTION + "note before-the-power-cut");
        LAB.lab().cutPower(target);

        var restoredVm =
                DebianTestVm.restore(
                        LAB.lab(), "restored", Path.of(backup.path("folder").asString()));
        assertThat(readVariable(restoredVm)).isEqualTo("before-the-backup");
        assertSecureBootEnabled(restoredVm);
        vm.awaitBoot();
        assertThat(readVariable(vm)).isEqualTo("before-the-power-cut");
        assertSecureBootEnabled(vm);
    }

    static String readVariable(DebianTestVm vm) throws Exception {
        return vm.run("cat %s | tail -c +5".formatted(TEST_VARIABLE));
    }

    static void assertSecureBootEnabled(DebianTestVm vm) throws Exception {
        assertThat(vm.run("dmesg | grep secureboot:")).contains("Secure boot enabled");
        assertThat(
                        vm.run(
                                "cat %1$sdb-* %1$sKEK-* | grep -aoE '[A-Za-z0-9 ]+CA 2023'"
                                        .formatted(EFIVARS)))
                .contains("Windows UEFI CA 2023", "Microsoft UEFI CA 2023", "KEK 2K CA 2023");
    }
}
