package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.TestVm;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Performs everyday administration tasks entirely in the web console. {@link
 * Browser#submitDialogAndAwaitClose} takes the label of the button that opens a dialog, followed by
 * pairs of field name and value.
 */
@Tag("console")
class ConsoleWorkflowsTest {
    /**
     * A JavaScript expression that checks the guest's screen for the Debian installer's red
     * selection bar.
     */
    private static final String IS_INSTALLER_VISIBLE =
            """
            [...document.querySelectorAll('vm-screen > :not([hidden]) canvas')].some((it) => it.width
              && it.getContext('2d').getImageData(0, 0, it.width, it.height).data
                .filter((red, i, all) => i % 4 === 0 && red > 150 && all[i + 1] < 50 && all[i + 2] < 50).length > 1000)
            """;

    /** With the short cool-down, a failed server can run VMs again soon after it returns. */
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("day", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private final Path directory;
    private final Browser browser;

    ConsoleWorkflowsTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        browser = new Browser(directory);
        browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
        browser.open(LAB.lab().apiUri("alpha"));
    }

    @AfterEach
    void cleanUp() throws IOException {
        try (browser) {
            LAB.lab()
                    .get("/api/v1/vms")
                    .orElseThrow()
                    .forEach(vm -> cluster.deleteVm(vm.path("name").asString()));
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    @Test
    void sidebarMarksServerWhoseDiskHasFailed() {
        LAB.lab().injectFault("bravo", ComponentFault.DISK_ERROR);
        try {
            browser.awaitText(".node-states .warn", "bravo");
        } finally {
            cluster.repair("bravo");
        }
        browser.awaitTrue("!document.querySelector('.node-states :is(.warn, .bad)')");
    }

    @Test
    void bootsUploadedIsoThenRevertsSnapshotAndRestoresBackup() throws IOException {
        browser.click("Storage");
        browser.attachFile(Path.of(Objects.requireNonNull(System.getenv("BELAY_GUEST_INSTALLER"))));
        browser.fill("name", "debian");
        browser.click("Upload");
        browser.awaitText("#images", "Add image debian", "done", "ISO, ");

        browser.click("Create VM");
        browser.fill("name", "new");
        browser.fill("memory", "1G");
        browser.click("UEFI");
        browser.click("debian");
        browser.fill("size", "4G");
        browser.press(Browser.ENTER);
        browser.click("Screen");
        await().atMost(DebianGuest.BOOT_TIMEOUT)
                .pollInterval(Duration.ofSeconds(3))
                .until(() -> browser.evaluate(IS_INSTALLER_VISIBLE).asBoolean());
        browser.saveScreenshots("installer");

        browser.click("new");
        browser.awaitText("h1", "new is protected");
        browser.openTab("devices");
        browser.submitDialogAndAwaitClose("Eject");
        browser.openTab("backups");
        browser.submitDialogAndAwaitClose("Take snapshot", "as", "first");
        browser.submitDialogAndAwaitClose("Revert");
        awaitDiskPathAndProtection("/snapshots/");
        browser.submitDialogAndAwaitClose("Back up now", "to", directory.toString());
        browser.submitDialogAndAwaitClose("Restore");
        awaitDiskPathAndProtection(directory.toString());
        browser.submitDialogAndAwaitClose("Schedule");
        browser.awaitText("#backups", "daily at 03:00", "Last backup");
        browser.saveScreenshots("backups");
        browser.submitDialogAndAwaitClose("Remove schedule");
        browser.openTab("load");
        browser.awaitTrue("document.querySelectorAll('load-graph canvas').length === 4");
        browser.saveScreenshots("load");

        browser.click("Activity");
        browser.awaitText(
                "#log",
                "Add image debian",
                "Create new",
                "cdroms[install].image removed",
                "Back up new",
                "Remove the backup schedule of new");
        browser.fill("text", "revert");
        browser.click("Filter");
        browser.clickElement("[name=internal]");
        browser.awaitText(".events", "VM reverted");
        assertThat(browser.visibleText(".events")).doesNotContain("VM created");
        browser.saveScreenshots("events");
        browser.click("Storage");
        browser.awaitText("main", "root of new", "GiB free");
        browser.saveScreenshots("storage");
        int orphanCount =
                browser.evaluate("document.querySelectorAll('#orphans li').length").asInt();
        browser.submitDialogAndAwaitClose("Delete");
        browser.awaitTrue(
                "document.querySelectorAll('#orphans li').length === " + (orphanCount - 1));
    }

    @Test
    void setsHealthCheckAndWarnsBeforeProtectionIsLost() throws IOException {
        cluster.createVmWithShell("web", "{}");
        browser.click("web");
        browser.awaitText("main", "None, so a guest that hangs");
        browser.click("Health check");
        browser.click("A TCP port accepts connections");
        browser.fill("port", "7");
        browser.click("Save");
        browser.awaitText("main", "Passing. TCP port 7");

        browser.open(LAB.lab().apiUri("alpha").resolve("/#/server/bravo"));
        browser.click("Enter maintenance mode");
        browser.awaitText("dialog", "all VMs lose their protection");
        browser.click("Cancel");
        browser.open(LAB.lab().apiUri("alpha").resolve("/#/what-if/alpha"));
        browser.awaitText("#other-node", "bravo", "witness");
        browser.click("Nodes");
        browser.click("Shut down cluster");
        browser.awaitText("dialog", "every node powers off");
        browser.click("Cancel");
    }

    @Test
    void proposesTheManualsValuesForWindows() {
        browser.click("Create VM");
        browser.click("Windows");
        browser.fill("size", "100");

        browser.awaitTrue(
                "['memoryMiB: 4G', 'cpus: 2', 'uefi-secure', 'timeZone', '100G'].every((text) => document.querySelector('textarea').value.includes(text))");
    }

    @Test
    void restoresDeletedVmAndHidesItsBackupsFromNewVmOfSameName() throws IOException {
        var guest = cluster.createVm("files", TestVm.Disk.MIRRORED);
        guest.appendLineToDisk("kept");
        browser.click("files");
        browser.awaitText("h1", "files is protected");
        browser.openTab("backups");
        browser.submitDialogAndAwaitClose("Schedule", "to", directory.toString());
        browser.awaitText("#backups", "Last backup");
        browser.submitDialogAndAwaitClose("Take snapshot", "as", "pre");
        browser.awaitText("#backups", "Revert");
        browser.submitDialogAndAwaitClose("Power off");
        browser.click("Delete…");
        browser.awaitText("dialog", "Backup schedule", "Snapshots");
        browser.click("Keep");
        browser.click("Delete");
        browser.awaitText("h1", "not found");

        var sameNameSpec =
                """
                {"name": "files", "memoryMiB": 64, "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 8}]}
                """;
        RawApi.call(LAB.lab(), "POST", "/api/v1/vms?start=false", sameNameSpec);
        browser.awaitText("#backups", "daily at", "No backups or snapshots");
        assertThat(browser.visibleText("#backups")).doesNotContain("Last backup");
        RawApi.call(LAB.lab(), "POST", "/api/v1/vms/files/snapshots?as=early", "");
        browser.awaitText("#backups", "early", "Failed", "never run");
        browser.click("Delete…");
        browser.evaluate("document.querySelector('[name=snapshots]').value = 'true'");
        browser.click("Delete");
        browser.awaitTrue("!document.querySelector('dialog[open]')");

        browser.click("Backups");
        browser.awaitText("#schedules", "No VM has a schedule");
        browser.click("Show backups");
        browser.awaitText("#backups", "pre", "Full backup");
        browser.saveScreenshots("deleted-vm");
        browser.submitDialogAndAwaitClose("Restore");
        browser.awaitText("main", "Restore files", "done");
        RawApi.call(LAB.lab(), "POST", "/api/v1/vms/files/start", "");
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(LAB.lab().get("/api/v1/vms/files/backups").orElseThrow()).hasSize(2);
    }

    private void awaitDiskPathAndProtection(String pathFragment) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("new").at("/disks/0/path").asString())
                                .as(() -> browser.visibleText(".tasks"))
                                .contains(pathFragment));
        new DebianTestVm(LAB.lab(), "new", "").awaitProtected();
    }

    @Test
    void importsVmAndEditsItsDevices() throws IOException {
        Files.write(directory.resolve("vm-100-disk-0"), new byte[1 << 20]);
        var proxmoxConfig =
                Files.writeString(
                        directory.resolve("100.conf"),
                        "name: old\nostype: l26\nmemory: 64\nvirtio0: local:vm-100-disk-0,size=1M\nnet0: virtio=52:54:00:12:34:56,bridge=vmbr0\n");
        browser.click("Create VM");
        browser.click("Import a VM");
        browser.fill("path", proxmoxConfig.toString());
        browser.click("Preview");
        browser.awaitText(".refusal", "vmbr0");
        browser.click("br0");
        browser.click("Start import");
        browser.awaitText(".tasks", "Import 100.conf", "done");
        browser.saveScreenshots("import");

        browser.click("Open old");
        browser.openTab("devices");
        browser.submitDialogAndAwaitClose("Add disk", "name", "data", "sizeMiB", "32M");
        browser.awaitText("#devices", "Disk data", "32 MiB");
        browser.submitDialogAndAwaitClose("Add CD drive");
        browser.awaitText("#devices", "CD drive cd1");
        browser.submitDialogAndAwaitClose("Edit NIC", "mac", "52:54:00:00:00:07");
        browser.awaitText("#devices", "52:54:00:00:00:07");
        browser.saveScreenshots("devices");
        browser.openAndSubmitDialog("Detach");
        browser.awaitText("dialog[open]", "boot disk", "is detached");
        browser.click("Close");
        browser.submitDialogAndAwaitClose("Reorder", "order", "cd1, data");
        browser.awaitText("#devices", "cd1, data");
        browser.submitDialogAndAwaitClose("Remove NIC");

        assertThat(cluster.vm("old").path("disks")).hasSize(1);
        assertThat(cluster.vm("old").path("nics")).isEmpty();

        var iso = Files.write(directory.resolve("rescue.iso"), new byte[1 << 20]);
        RawApi.call(
                LAB.lab(),
                "PUT",
                "/api/v1/vms/old/cdroms/cd1",
                "{\"image\": \"%s\"}".formatted(iso));
        browser.submitDialogAndAwaitClose("Boot once");
        browser.awaitText("h1", "is protected");
    }

    @Test
    void failoverRespectsStartOrderAndRebalanceSeparatesVms() throws IOException {
        var lab = LAB.lab();
        for (var name : List.of("db", "app")) {
            var spec =
                    """
                    {"name": "%s", "memoryMiB": 64, "placement": {"prefer": ["bravo"]}, "disks": [{"name": "root", "kind": "mirrored", "sizeMiB": 1}]}
                    """
                            .formatted(name);
            assertThat(RawApi.call(lab, "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
            browser.open(lab.apiUri("alpha").resolve("/#/vm/" + name));
            browser.awaitText("h1", "is protected");
            browser.submitDialogAndAwaitClose(
                    "Edit", "apart", "pair", "after", name.equals("app") ? "db" : "");
        }

        lab.cutPower("bravo");
        try {
            browser.awaitText(".headline", "start before it");
            cluster.awaitRunning("db");
            cluster.awaitRunning("app");
        } finally {
            lab.start("bravo");
        }
        assertThat(Duration.between(lastStartTime("db"), lastStartTime("app")))
                .isGreaterThanOrEqualTo(Duration.ofSeconds(30));

        browser.click("Overview");
        browser.awaitText("main", "running and protected", "should stay apart");
        browser.click("Administration");
        browser.awaitText("#spread", "From alpha to bravo");
        browser.saveScreenshots("spread");
        browser.submitDialogAndAwaitClose("Rebalance");
        browser.awaitText("#spread", "Spread VMs", "done", "No migration");
        assertThat(cluster.serverOf("db")).isNotEqualTo(cluster.serverOf("app"));
    }

    private static Instant lastStartTime(String vm) {
        return LAB.lab()
                .get("/api/v1/events?latest=true&max=1000&name=" + vm)
                .orElseThrow()
                .path("events")
                .valueStream()
                .filter(event -> event.at("/event/type").asString().equals("VmStarted"))
                .map(event -> Instant.parse(event.path("at").asString()))
                .toList()
                .getLast();
    }
}
