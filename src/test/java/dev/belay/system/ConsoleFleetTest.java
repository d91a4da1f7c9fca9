package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Manages fifty VMs in the web console. Each test continues where the previous one ended. */
@Tag("console")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ConsoleFleetTest {
    private static final String FIRST = "erp-production-app-10";
    private static final String NAMES =
            "[...document.querySelectorAll('#vms tbody b')].map((it) => it.innerText)";

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("fleet", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final Path directory;
    private final Browser browser;

    ConsoleFleetTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        browser = new Browser(directory);
        browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
    }

    @AfterEach
    void closeBrowser() {
        try (browser) {
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    private void open(String node, String page) {
        browser.open(lab.apiUri(node).resolve("/#/" + page));
    }

    @Test
    @Order(1)
    void tableSortsFiltersAndActsOnAppliedVms() throws IOException {
        cluster.finishUpdate();
        var files = Files.createDirectory(directory.resolve("vms"));
        for (int i = 10; i < 60; i++) {
            Files.writeString(
                    files.resolve(i + ".yaml"),
                    """
                    name: erp-production-app-%d
                    memoryMiB: %d
                    description: <img src=x>
                    tags: [erp, %s]
                    disks: [{name: root, kind: mirrored, sizeMiB: 8}]
                    nics: [{bridge: br0, address: 192.0.2.%1$d}]
                    """
                            .formatted(i, 32 + i, i < 13 ? "Büro" : "plant"));
        }
        assertThat(cluster.belay("apply --no-start -f " + files)).contains("create VM " + FIRST);
        assertThat(cluster.belay("apply -f " + files)).doesNotContain("create VM", "change VM");

        open("alpha", "vms");
        browser.awaitText("#vms", FIRST, "erp-production-app-59", "192.0.2.10", "Büro", "never");
        browser.click("Name");
        assertThat(browser.evaluate(NAMES).get(0).asString()).isEqualTo("erp-production-app-59");
        browser.click("Name");
        browser.fill("text", "büro");
        assertThat(browser.evaluate(NAMES)).hasSize(3);
        browser.clickElement("[name=all]");
        browser.openAndSubmitDialog("Start");
        browser.awaitText("dialog", "3 accepted, 0 failed");
        browser.click("Close");
        browser.awaitTrue("document.querySelectorAll('#vms .good').length === 3");

        browser.fill("text", "app");
        browser.clickElement("[value='erp-production-app-14']");
        browser.click("Delete…");
        assertThat(browser.visibleText(":focus")).isEqualTo("Cancel");
        browser.click("Delete");
        browser.awaitText("dialog", "1 accepted, 3 failed", FIRST, "is not stopped");
        browser.saveScreenshots("bulk");
        browser.click("Close");

        browser.click("Backups");
        browser.submitDialogAndAwaitClose(
                "Add target",
                "name",
                "nas",
                "directory",
                Files.createDirectories(lab.sharedDirectory()).toString());
        browser.submitDialogAndAwaitClose("Add job", "name", "nightly", "tag", "Büro");
        browser.awaitTrue(
                "document.querySelector('#jobs').innerText.split(': saved').length === 4");
        browser.saveScreenshots("jobs");
        browser.submitDialogAndAwaitClose("Remove job");
        browser.click("Virtual machines");
        browser.awaitTrue("document.querySelector('#vms').innerText.split('never').length === 47");
        browser.awaitText("#vms", "% of 1");
        browser.saveScreenshots("table");
        browser.click("Nodes");
        browser.awaitText("main", "3 of 3 voters are up", "witness");
        browser.submitDialogAndAwaitClose("Disarm failover", "reason", "new switch");
        browser.saveScreenshots("nodes");
        browser.click("Overview");
        browser.awaitText(".concerns", "Arm failover");
        // No button can create the first user, because that needs root on a server.
        assertThat(browser.visibleText("main"))
                .containsOnlyOnce("belay ")
                .contains("belay user add");
        browser.saveScreenshots("remedy");
        browser.submitDialogAndAwaitClose("Arm failover");
        browser.click("Administration");
        browser.saveScreenshots("admin");
    }

    @Test
    @Order(2)
    void yamlEditorDefersHardwareAndDetectsOtherEdits() throws IOException {
        open("alpha", "vm/" + FIRST);
        browser.awaitText("dl", "<img src=x>");
        browser.awaitTrue("document.querySelector('.preview img')?.naturalWidth > 0");
        browser.openTab("yaml");
        editYaml("cpus: 1", "cpus: 2");
        browser.click("Preview changes");
        browser.awaitText("#yaml", "cpus from 1 to 2, at the next start");
        browser.saveScreenshots("yaml");
        cluster.belay("vm change %s --priority 7".formatted(FIRST));
        browser.click("Save");
        browser.awaitText("#yaml .refusal", "changed by someone else");
        browser.click("Discard edits");
        browser.awaitTrue("document.querySelector('textarea')?.value.includes('priority: 7')");
        editYaml("cpus: 1", "cpus: 2");
        browser.click("Save");
        browser.awaitText("#pending", "cpus from 1 to 2");
        browser.click("Summary");
        browser.awaitText("dl", "(pending), 42 MiB");
        browser.saveScreenshots("pending");
        browser.openTab("devices");
        browser.click("Add disk…");
        browser.awaitText("dialog[open]", "can take this without a reboot");
        browser.click("Cancel");
        browser.openAndSubmitDialog("Add NIC");
        browser.awaitText("dialog[open]", "gets this without a reboot", "waits for its next start");
        browser.saveScreenshots("hotplug");
        browser.click("Close");
        await().atMost(ClusterDriver.TIMEOUT).until(() -> !cluster.vm(FIRST).has("adding"));
        assertThat(cluster.vm(FIRST).path("pending").findValuesAsString("field"))
                .containsExactly("cpus");
        browser.click("Summary");

        browser.submitDialogAndAwaitClose("Power off");
        browser.awaitText("h1", "is stopped");
        browser.openAndSubmitDialog("Rename", "to", "erp");

        browser.awaitText("h1", "erp is stopped");
        browser.awaitText("dl", "2 CPUs");
        browser.click("Activity");
        browser.awaitText(
                "#log",
                "Rename %s to erp".formatted(FIRST),
                "priority from 100 to 7",
                "Disarm failover",
                "Add backup job nightly");
        browser.saveScreenshots("activity");
    }

    private void editYaml(String from, String to) {
        browser.awaitTrue("!!document.querySelector('textarea')");
        browser.evaluate(
                "((area) => { area.value = area.value.replace('%s', '%s'); area.dispatchEvent(new Event('input')); })(document.querySelector('textarea'))"
                        .formatted(from, to));
    }

    @Test
    @Order(3)
    void loginTasksAndLoadSurviveLossOfNode() throws IOException {
        var vm = "erp-production-app-11";
        var server = cluster.serverOf(vm);
        var other = cluster.otherServer(server);
        var invitation = LoginLab.inviteFirstUser(lab, server);
        open(server, "vm/%s/backups".formatted(vm));
        browser.click("Use an invitation code");
        browser.fill("invitation", invitation);
        browser.fill("password", "correct horse");
        browser.saveScreenshots("login");
        browser.click("Log in");
        browser.submitDialogAndAwaitClose("Take snapshot", "as", "before");
        browser.awaitText(".tasks", "by ada", "done");
        var loadPath = "api/v1/vms/%s/load".formatted(vm);
        long firstSample =
                browser.evaluate(
                                "fetch('%s').then((it) => it.json()).then((all) => all.at(-2).at)"
                                        .formatted(loadPath))
                        .asLong();
        browser.awaitTrue(
                "fetch('api/v1/activity').then((it) => it.json()).then((page) => page.entries[0].result === 'DONE' && page.entries[0].text.includes('before'))");

        lab.cutPower(server);
        browser.awaitText(".old", other);
        browser.click(other);

        browser.awaitText("header", "Log out ada", other);
        assertThat(browser.evaluate("location.href").asString())
                .isEqualTo("%s/#/vm/%s/backups".formatted(lab.apiUri(other), vm));
        browser.awaitText(".tasks", "by ada on " + server, "done");
        browser.awaitTrue(
                "fetch('%s').then((it) => it.json()).then((all) => all.some((sample) => sample.at === %d))"
                        .formatted(loadPath, firstSample));
        browser.awaitTrue(
                "fetch('api/v1/servers/%s/load').then((it) => it.json()).then((all) => all.length > 1)"
                        .formatted(server));
        browser.openTab("history");
        browser.awaitText("#log", "Fail over %s from %s to %s".formatted(vm, server, other), "ada");
        browser.saveScreenshots("history");
    }
}
