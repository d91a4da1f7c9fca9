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

/** VMs from {@code virt-install}, protected in Debian's libvirt. */
@Tag("libvirt")
class LibvirtTest {
    static final String IMAGES = "/var/lib/libvirt/images";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "libvirt",
                    options -> LibvirtServer.in(options).withSettings("belay.calm.cool-down = 1s"));

    private final Cluster cluster = new Cluster(LAB.lab());
    private final LibvirtServer alpha = new LibvirtServer(LAB.lab(), "alpha");

    @Test
    void aMirroredVmKeepsItsDataDevicesAndTpmFromAdoptionToRelease() throws IOException {
        var vm =
                AdoptedVm.install(
                        cluster,
                        "web",
                        IMAGES,
                        "--tpm model=tpm-crb,backend.type=emulator,backend.version=2.0 --boot uefi,firmware.feature0.name=secure-boot,firmware.feature0.enabled=no");
        var tpm = new GuestTpm(vm.guest(), new ArrayList<>());
        var hardware =
                "ls /sys/firmware /sys/bus/pci/devices; cat /sys/bus/pci/devices/*/device /sys/class/dmi/id/product_* /sys/class/net/eth0/address";
        vm.bootInLibvirt("alpha");
        tpm.seal();
        assertThat(vm.guest().append("before Belay")).contains(1L);
        var before = vm.guest().shell(hardware);
        assertThat(vm.refusal("alpha", "adopt --mirror")).contains("virsh shutdown web");
        vm.shutDownInLibvirt("alpha");

        // The state's header then demands a newer libtpms.
        var state =
                "/var/lib/libvirt/swtpm/%s/tpm2/tpm2-00.permall"
                        .formatted(vm.virsh("alpha", "domuuid"));
        alpha.run(
                "cp %1$s /tmp/tpm; printf '\\11' | dd of=%1$s bs=1 seek=23 conv=notrunc"
                        .formatted(state));
        assertThat(vm.refusal("alpha", "adopt --mirror --check"))
                .contains("cannot load the TPM state", "version");
        alpha.run("cp /tmp/tpm " + state);

        vm.belay("alpha", "adopt --mirror");
        vm.start();
        assertThat(cluster.vm("web").path("level").asText()).isEqualTo("COMPONENT");
        assertThat(vm.guest().lines()).isEqualTo(1);
        assertThat(vm.guest().shell(hardware)).contains("efi").isEqualTo(before);
        tpm.assertUnsealed();
        tpm.seal();
        vm.migrate();
        vm.failDisk();
        vm.cutPower();
        tpm.assertUnsealed();
        assertThat(vm.refusal("alpha", "protect --level system")).contains("belay vm import");
        assertThat(vm.refusal("alpha", "release")).contains("not stopped");

        var lines = vm.guest().lines();
        vm.deleteAndDefine();
        assertThat(vm.refusal("alpha", "adopt --mirror --name other"))
                .contains("'web' left", "--with-old-disks=e");
        assertThat(vm.belay("alpha", "adopt --mirror --with-original-disks --check"))
                .contains("can be adopted");
        vm.belay("alpha", "adopt --with-old-disks --mirror");
        vm.start();
        assertThat(vm.guest().lines()).isEqualTo(lines);

        vm.belay("alpha", "stop --wait");
        alpha.run("virt-xml web --edit --disk source.file=/tmp/moved");
        assertThat(vm.refusal("alpha", "release")).contains("Undo that edit");
        vm.start();

        vm.releaseAndBoot();
        tpm.assertUnsealed();
        assertThat(vm.guest().shell(hardware)).isEqualTo(before);
        vm.virsh("bravo", "destroy");
    }

    @Test
    void aVmOnSharedStorageStartsOnlyWhenBelaySaysSo() {
        var vm =
                AdoptedVm.install(
                        cluster,
                        "db",
                        LAB.lab().sharedFolder(),
                        "--xml ./devices/graphics/@passwd=s3cret");
        vm.belay("alpha", "adopt");
        vm.start();
        assertThat(cluster.vm("db") + Api.text(LAB.lab(), "/api/v1/events"))
                .contains("VmCreated")
                .doesNotContain("s3cret");
        assertThat(alpha.run("stat -c %a " + LAB.lab().folder() + "/alpha/data/journal"))
                .isEqualTo("700");
        vm.migrate();
        vm.cutPower();

        var server = vm.on(cluster.server("db"));
        vm.interfere();
        server.run("truncate -s 1M /tmp/extra; virsh attach-disk db /tmp/extra vdb");
        vm.awaitShown("was changed in libvirt while");
        vm.belay("alpha", "stop --wait");
        alpha.run("virsh domrename db other");
        await().atMost(Cluster.PATIENCE)
                .until(() ->
                        alpha.attempt(alpha.belay("doctor --config " + LAB.lab().config("alpha")))
                                .output()
                                .contains("virsh domrename"));
        alpha.run("virsh domrename other db");
        assertThat(vm.refusal("alpha", "change --memory 300")).contains("--from-libvirt");
        alpha.run("virsh setmaxmem db 300M --config");
        vm.awaitShown("was edited on alpha");
        assertThat(vm.refusal("bravo", "change --from-libvirt")).contains("not edited on bravo");

        alpha.run("kill -STOP " + cluster.process("alpha"));
        var byHand = alpha.attempt("virsh start db");
        LAB.lab().resume("alpha");
        assertThat(byHand.output()).contains("belay vm start db");
        assertThat(LAB.lab().qemus("db")).isEmpty();
        LAB.lab().awaitReady(Cluster.PATIENCE);

        vm.belay("alpha", "change --from-libvirt");
        vm.start();
        assertThat(cluster.vm("db").path("memoryMiB").asInt()).isEqualTo(300);
        await().atMost(Cluster.PATIENCE)
                .until(() -> vm.virsh("bravo", "dominfo").contains("307200"));
        vm.releaseAndBoot();
        vm.virsh("bravo", "destroy");
    }

    @Test
    void aServerThatFailsItsTrialStartProtectsNothing() {
        var vm = AdoptedVm.install(cluster, "app", LAB.lab().sharedFolder(), "");
        var bravo = vm.on("bravo");
        bravo.run("mv /usr/share/seabios /usr/share/away");
        try {
            vm.belay("alpha", "adopt");
            vm.belay("alpha", "start");
            await().atMost(Cluster.PATIENCE)
                    .until(() -> {
                        var shown = cluster.vm("app");
                        assertThat(shown.path("protection").asText()).isNotEqualTo("PROTECTED");
                        return shown.path("state").asText().equals("Running")
                                && shown.toString().contains("The trial start failed");
                    });
            assertThat(
                            bravo.attempt(
                                            bravo.belay(
                                                    "doctor --config " + LAB.lab().config("bravo")))
                                    .output())
                    .contains("cannot start app");
        } finally {
            bravo.run("mv /usr/share/away /usr/share/seabios");
        }
        vm.awaitProtected();
        cluster.delete("app");
    }

    @Test
    void theTrialFindsAMissingBlockDriverAndIsMarkedForOtherHooks() {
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
                            LAB.lab().sharedFolder(),
                            "--xml ./devices/emulator=/usr/bin/limited-qemu");
            vm.on("bravo").run("ln -s qemu-system-x86_64 /usr/bin/limited-qemu");
            assertThat(vm.belay("alpha", "adopt --check"))
                    .contains("hook /etc/libvirt/hooks/qemu ");
            assertThat(vm.refusal("alpha", "adopt --mirror"))
                    .contains("'quorum'", "belay vm import");

            vm.belay("alpha", "adopt");
            assertThat(alpha.run("cat /tmp/hook-erp"))
                    .contains("trial prepare", "trial release")
                    .doesNotContain("real");
            cluster.delete("erp");
        } finally {
            alpha.run("rm /etc/libvirt/hooks/qemu");
        }
    }

    @Test
    void theConsoleOffersOnlyWhatAnAdoptedVmSupports(@TempDir Path directory) throws IOException {
        var vm = AdoptedVm.install(cluster, "mail", IMAGES, "");
        vm.belay("alpha", "adopt --mirror");
        try (var browser = new Browser(directory)) {
            browser.open(LAB.lab().api("witness").resolve("/#/vm/mail"));
            browser.awaitText("#devices", "belay vm change mail --from-libvirt");
            assertThat(browser.text("main")).doesNotContain("Serial console", "Add disk");
            browser.click("Edit…");
            browser.awaitText("dialog", "Memory and CPUs are set in libvirt.");
            browser.fill("description", "Mail server");
            browser.photograph("adopted-edit");
            browser.click("Save");
            browser.awaitText("dl", "Mail server", "virt-manager");

            browser.order("Start");
            browser.awaitText("h1", "mail is protected");
            browser.photograph("adopted");
            browser.click("Change protection level…");
            browser.awaitText("dialog", "restart:", "component:");
            assertThat(browser.text("dialog")).doesNotContain("system:");
            browser.click("Cancel");

            browser.order("Power off");
            browser.awaitText("h1", "mail is stopped");
            browser.click("Delete…");
            browser.awaitText("dialog", "belay vm release mail");
            browser.photograph("adopted-delete");
            browser.click("Delete");
            browser.awaitText("h1", "mail not found");
            assertThat(browser.thrown()).isEmpty();
        }
        await().atMost(Cluster.PATIENCE).until(() -> !alpha.attempt("virsh domstate mail").ok());
    }

    @Test
    void checksAndRefusalsChangeNothing() {
        var vm = AdoptedVm.install(cluster, "odd", IMAGES, "");
        var state =
                "virsh dumpxml odd; ls /var/lib/libvirt/belay/$(virsh domuuid odd)* 2>/dev/null || true";
        var before = alpha.run(state);
        assertThat(vm.belay("alpha", "adopt --mirror --check")).contains("can be adopted");
        assertThat(vm.refusal("alpha", "adopt")).contains("--mirror");
        assertThat(vm.refusal("bravo", "adopt")).contains("no VM named 'odd'");
        alpha.run("virsh snapshot-create-as odd one");
        assertThat(vm.refusal("alpha", "adopt --mirror")).contains("snapshot-delete");
        alpha.run("virsh snapshot-delete odd one; virsh start --paused odd; virsh managedsave odd");
        assertThat(vm.refusal("alpha", "adopt --mirror")).contains("managedsave-remove");
        alpha.run("virsh managedsave-remove odd; kill -STOP $(cat /run/libvirtd.pid)");
        try {
            assertThat(vm.refusal("alpha", "adopt --mirror"))
                    .contains("not responding", "restart libvirtd");
        } finally {
            alpha.run("kill -CONT $(cat /run/libvirtd.pid)");
        }

        assertThat(alpha.run(state)).isEqualTo(before);
        assertThat(LAB.lab().get("/api/v1/vms/odd")).isEmpty();
        alpha.run("virsh start --paused odd; virsh destroy odd");
    }
}
