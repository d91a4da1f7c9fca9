package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.programs.LibvirtServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the adoption of VMs that were created with {@code virt-install}. Belay decides where and
 * when an adopted VM runs, and launches it through libvirt. Releasing the VM returns control to
 * libvirt. A trial start checks in advance that a server can launch the VM.
 */
@Tag("libvirt")
class LibvirtTest {
    static final String IMAGE_DIRECTORY = "/var/lib/libvirt/images";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "libvirt",
                    options ->
                            LibvirtServer.withLibvirt(options)
                                    .withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private final LibvirtServer alpha = new LibvirtServer(LAB.lab(), "alpha");

    @Test
    void mirroredVmKeepsDataAndHardwareFromAdoptionToRelease() throws IOException {
        var vm =
                AdoptedVm.install(
                        cluster,
                        "web",
                        IMAGE_DIRECTORY,
                        "--tpm model=tpm-crb,backend.type=emulator,backend.version=2.0 --boot uefi,firmware.feature0.name=secure-boot,firmware.feature0.enabled=no");
        var tpm = new GuestTpm(vm.guest(), new ArrayList<>());
        var hardwareCommand =
                "ls /sys/firmware /sys/bus/pci/devices; cat /sys/bus/pci/devices/*/device /sys/class/dmi/id/product_* /sys/class/net/eth0/address";
        vm.bootInLibvirt("alpha");
        tpm.sealNewSecret();
        assertThat(vm.guest().appendLineToDisk("before Belay")).contains(1L);
        var originalHardware = vm.guest().runShell(hardwareCommand);
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror"))
                .contains("virsh shutdown web");
        vm.shutDownInLibvirt("alpha");

        // Patch the header of the TPM state so that it requires a newer libtpms.
        var tpmStateFile =
                "/var/lib/libvirt/swtpm/%s/tpm2/tpm2-00.permall"
                        .formatted(vm.virsh("alpha", "domuuid"));
        alpha.run(
                "cp %1$s /tmp/tpm; printf '\\11' | dd of=%1$s bs=1 seek=23 conv=notrunc"
                        .formatted(tpmStateFile));
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror --check"))
                .contains("cannot load the TPM state", "version");
        alpha.run("cp /tmp/tpm " + tpmStateFile);

        vm.runBelayVmCommand("alpha", "adopt --mirror");
        vm.start();
        assertThat(cluster.vm("web").path("level").asString()).isEqualTo("COMPONENT");
        assertThat(vm.guest().diskLineCount()).isEqualTo(1);
        assertThat(vm.guest().runShell(hardwareCommand))
                .contains("efi")
                .isEqualTo(originalHardware);
        tpm.assertSecretsReadable();
        tpm.sealNewSecret();
        vm.migrateDespiteVirshResume();
        vm.assertSurvivesDiskFailure();
        vm.assertSurvivesPowerCut();
        tpm.assertSecretsReadable();
        assertThat(vm.runFailingBelayVmCommand("alpha", "protect --level system"))
                .contains("belay vm import");
        assertThat(vm.runFailingBelayVmCommand("alpha", "release")).contains("not stopped");

        var lineCount = vm.guest().diskLineCount();
        vm.deleteAndRedefine();
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror --name other"))
                .contains("'web' left", "--with-old-disks=e");
        assertThat(vm.runBelayVmCommand("alpha", "adopt --mirror --with-original-disks --check"))
                .contains("can be adopted");
        vm.runBelayVmCommand("alpha", "adopt --with-old-disks --mirror");
        vm.start();
        assertThat(vm.guest().diskLineCount()).isEqualTo(lineCount);

        vm.runBelayVmCommand("alpha", "stop --wait");
        alpha.run("virt-xml web --edit --disk source.file=/tmp/moved");
        assertThat(vm.runFailingBelayVmCommand("alpha", "release")).contains("Undo that edit");
        vm.start();

        vm.releaseAndBootInLibvirt();
        tpm.assertSecretsReadable();
        assertThat(vm.guest().runShell(hardwareCommand)).isEqualTo(originalHardware);
        vm.virsh("bravo", "destroy");
    }

    @Test
    void vmOnSharedStorageStartsOnlyThroughBelay() {
        var vm =
                AdoptedVm.install(
                        cluster,
                        "db",
                        LAB.lab().sharedDirectory(),
                        "--xml ./devices/graphics/@passwd=s3cret");
        vm.runBelayVmCommand("alpha", "adopt");
        vm.start();
        assertThat(cluster.vm("db") + RawApi.getText(LAB.lab(), "/api/v1/events"))
                .contains("VmCreated")
                .doesNotContain("s3cret");
        assertThat(alpha.run("stat -c %a " + LAB.lab().directory() + "/alpha/data/journal"))
                .isEqualTo("700");
        vm.migrateDespiteVirshResume();
        vm.assertSurvivesPowerCut();

        var server = vm.libvirtOn(cluster.serverOf("db"));
        vm.assertSurvivesManualLibvirtCommands();
        server.run("truncate -s 1M /tmp/extra; virsh attach-disk db /tmp/extra vdb");
        vm.awaitVmJsonContains("was changed in libvirt while");
        vm.runBelayVmCommand("alpha", "stop --wait");
        alpha.run("virsh domrename db other");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        alpha.tryRun(
                                        alpha.belayCommand(
                                                "doctor --config " + LAB.lab().configFile("alpha")))
                                .output()
                                .contains("virsh domrename"));
        alpha.run("virsh domrename other db");
        assertThat(vm.runFailingBelayVmCommand("alpha", "change --memory 300"))
                .contains("--from-libvirt");
        alpha.run("virsh setmaxmem db 300M --config");
        vm.awaitVmJsonContains("was edited on alpha");
        assertThat(vm.runFailingBelayVmCommand("bravo", "change --from-libvirt"))
                .contains("not edited on bravo");

        alpha.run("kill -STOP " + cluster.nodePid("alpha"));
        var manualStart = alpha.tryRun("virsh start db");
        LAB.lab().resume("alpha");
        assertThat(manualStart.output()).contains("belay vm start db");
        assertThat(LAB.lab().qemuProcesses("db")).isEmpty();
        LAB.lab().awaitReady(ClusterDriver.TIMEOUT);

        vm.runBelayVmCommand("alpha", "change --from-libvirt");
        vm.start();
        assertThat(cluster.vm("db").path("memoryMiB").asInt()).isEqualTo(300);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> vm.virsh("bravo", "dominfo").contains("307200"));
        vm.releaseAndBootInLibvirt();
        vm.virsh("bravo", "destroy");
    }

    @Test
    void vmIsUnprotectedWhileTrialStartFailsOnOtherServer() {
        var vm = AdoptedVm.install(cluster, "app", LAB.lab().sharedDirectory(), "");
        var bravo = vm.libvirtOn("bravo");
        bravo.run("mv /usr/share/seabios /usr/share/away");
        try {
            vm.runBelayVmCommand("alpha", "adopt");
            vm.runBelayVmCommand("alpha", "start");
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> {
                        var vmJson = cluster.vm("app");
                        assertThat(vmJson.path("protection").asString()).isNotEqualTo("PROTECTED");
                        return vmJson.path("state").asString().equals("Running")
                                && vmJson.toString().contains("The trial start failed");
                    });
            assertThat(
                            bravo.tryRun(
                                            bravo.belayCommand(
                                                    "doctor --config "
                                                            + LAB.lab().configFile("bravo")))
                                    .output())
                    .contains("cannot start app");
        } finally {
            bravo.run("mv /usr/share/away /usr/share/seabios");
        }
        vm.awaitProtected();
        cluster.deleteVm("app");
    }

    @Test
    void trialStartDetectsMissingDriverAndIdentifiesItselfToHooks() {
        alpha.run(
                """
                mkdir -p /etc/libvirt/hooks
                cat >/etc/libvirt/hooks/qemu <<'END'
                #!/bin/sh
                if grep -q '<belay:start .*trial="yes"'; then echo "trial $2"; else echo "real $2"; fi >>/tmp/hook-$1
                END
                cat >/usr/bin/limited-qemu <<'END'
                #!/bin/sh
                case $* in *quorum,*) echo "Driver 'quorum' is not whitelisted" >&2; exit 1 ;; esac
                exec /usr/bin/qemu-system-x86_64 "$@"
                END
                chmod +x /etc/libvirt/hooks/qemu /usr/bin/limited-qemu
                """);
        try {
            var vm =
                    AdoptedVm.install(
                            cluster,
                            "erp",
                            LAB.lab().sharedDirectory(),
                            "--xml ./devices/emulator=/usr/bin/limited-qemu");
            vm.libvirtOn("bravo").run("ln -s qemu-system-x86_64 /usr/bin/limited-qemu");
            assertThat(vm.runBelayVmCommand("alpha", "adopt --check"))
                    .contains("hook /etc/libvirt/hooks/qemu ");
            assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror"))
                    .contains("'quorum'", "belay vm import");

            vm.runBelayVmCommand("alpha", "adopt");
            assertThat(alpha.run("cat /tmp/hook-erp"))
                    .contains("trial prepare", "trial release")
                    .doesNotContain("real");
            cluster.deleteVm("erp");
        } finally {
            alpha.run("rm /etc/libvirt/hooks/qemu");
        }
    }

    @Test
    void webConsoleOffersOnlyActionsSupportedByAdoptedVm(@TempDir Path directory)
            throws IOException {
        var vm = AdoptedVm.install(cluster, "mail", IMAGE_DIRECTORY, "");
        vm.runBelayVmCommand("alpha", "adopt --mirror");
        try (var browser = new Browser(directory)) {
            browser.open(LAB.lab().apiUri("witness").resolve("/#/vm/mail/devices"));
            browser.awaitText("#devices", "Reload from libvirt");
            assertThat(browser.visibleText("main")).doesNotContain("Serial console", "Add disk");
            browser.click("Summary");
            browser.click("Edit…");
            browser.awaitText("dialog", "Memory and CPUs are set in libvirt.");
            browser.fill("description", "Mail server");
            browser.saveScreenshots("adopted-edit");
            browser.click("Save");
            browser.awaitText("dl", "Mail server", "virt-manager");

            browser.submitDialogAndAwaitClose("Start");
            browser.awaitText("h1", "mail is protected");
            browser.saveScreenshots("adopted");
            browser.click("Change protection level…");
            browser.awaitText("dialog", "restart:", "component:");
            assertThat(browser.visibleText("dialog")).doesNotContain("system:");
            browser.click("Cancel");

            browser.submitDialogAndAwaitClose("Power off");
            browser.awaitText("h1", "mail is stopped");
            browser.click("Delete…");
            browser.awaitText("dialog", "Release to libvirt");
            browser.saveScreenshots("adopted-delete");
            browser.click("Delete");
            browser.awaitText("h1", "mail not found");
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> !alpha.tryRun("virsh domstate mail").isSuccess());
    }

    @Test
    void readOnlyDiskKeepsVmAtLevelRestart() {
        var tools = LAB.lab().sharedDirectory() + "/tools.img";
        alpha.run("truncate -s 1M " + tools);
        var vm =
                AdoptedVm.install(
                        cluster,
                        "kiosk",
                        IMAGE_DIRECTORY,
                        "--disk %s,bus=virtio,format=raw,readonly=on".formatted(tools));

        assertThat(vm.runBelayVmCommand("alpha", "adopt --mirror"))
                .contains("is read-only and is not mirrored", tools, "adopted at level restart");
        assertThat(vm.runFailingBelayVmCommand("alpha", "protect --level component"))
                .contains("remove that disk or make it writable");

        vm.runBelayVmCommand("alpha", "release");
    }

    @Test
    void dryRunAndRejectedAdoptionLeaveVmUnchanged() {
        var vm = AdoptedVm.install(cluster, "odd", IMAGE_DIRECTORY, "");
        var stateCommand =
                "virsh dumpxml odd; ls /var/lib/libvirt/belay/$(virsh domuuid odd)* 2>/dev/null || true";
        var originalState = alpha.run(stateCommand);
        assertThat(vm.runBelayVmCommand("alpha", "adopt --mirror --check"))
                .contains("can be adopted");
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt")).contains("--mirror");
        assertThat(vm.runFailingBelayVmCommand("bravo", "adopt")).contains("no VM named 'odd'");
        alpha.run("virsh snapshot-create-as odd one");
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror"))
                .contains("snapshot-delete");
        alpha.run("virsh snapshot-delete odd one; virsh start --paused odd; virsh managedsave odd");
        assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror"))
                .contains("managedsave-remove");
        alpha.run("virsh managedsave-remove odd; kill -STOP $(cat /run/libvirtd.pid)");
        try {
            assertThat(vm.runFailingBelayVmCommand("alpha", "adopt --mirror"))
                    .contains("not responding", "restart libvirtd");
        } finally {
            alpha.run("kill -CONT $(cat /run/libvirtd.pid)");
        }

        assertThat(alpha.run(stateCommand)).isEqualTo(originalState);
        assertThat(LAB.lab().get("/api/v1/vms/odd")).isEmpty();
        alpha.run("virsh start --paused odd; virsh destroy odd");
    }
}
