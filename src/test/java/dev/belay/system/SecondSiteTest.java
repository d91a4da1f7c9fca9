package dev.belay.system;

import static dev.belay.system.TwoSites.awaitNewPoint;
import static dev.belay.system.TwoSites.awaitReplication;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Replicates real guests to a second site, and takes them over. */
@Tag("site")
class SecondSiteTest {
    private static final String CHECKED =
            "{'healthCheck': {'type': 'tcp', 'port': 9, 'timeoutSeconds': 15, 'restart': false}}";

    private final TwoSites sites = TwoSites.start();
    private final ClusterDriver hamburg = sites.hamburg();
    private final ClusterDriver berlin = sites.berlin();

    @AfterEach
    void stopLabs() {
        sites.close();
    }

    @Test
    void survivesLossOfFirstSiteAndFailsBack() throws IOException {
        var invitation =
                berlin.belay("site invite hamburg")
                        .replaceFirst("(?s).*site add NAME (\\S+).*", "$1");
        assertThat(hamburg.belay("site add berlin " + invitation + " --network br0=br0"))
                .contains("Paired");
        assertThat(hamburg.tryBelay("site add berlin " + invitation).output())
                .contains("expired, or was used");
        var guest = hamburg.createVmWithShell("web", CHECKED);
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        assertThat(hamburg.tryBelay("vm replicate web --to berlin").output())
                .contains("belay site set hamburg --file");
        berlin.belay(
                "site set hamburg --file %s --file %s"
                        .formatted(
                                System.getenv("BELAY_GUEST_KERNEL"),
                                System.getenv("BELAY_GUEST_INITRD")));
        new ChecksummedVm(hamburg, "web", guest).awaitProtected();
        hamburg.awaitField("web", "healthState", "PASS");
        hamburg.belay("vm replicate web --to berlin --every 5s");
        awaitNewPoint(berlin, "web");

        var changes = List.of(lastChangeOfVm(hamburg), lastChangeOfVm(berlin));
        for (int transfer = 0; transfer < 3; transfer++) {
            awaitNewPoint(berlin, "web");
        }
        assertThat(List.of(lastChangeOfVm(hamburg), lastChangeOfVm(berlin)))
                .as("transfers add no event")
                .isEqualTo(changes);

        assertThat(berlin.belay("vm list")).contains("Standby of hamburg");
        assertThat(berlin.tryBelay("vm start web").output())
                .contains("belay site --lab berlin takeover web");
        assertThat(berlin.belay("site test web")).contains("passed its test");
        assertThat(berlin.belay("what-if --site hamburg"))
                .contains("web can be taken over on alpha");
        assertThat(hamburg.belay("site list")).containsPattern("web +here +berlin +5 s +\\d+ s");
        assertThat(RawApi.getText(hamburg.lab(), "/api/v1/metrics"))
                .contains("belay_vm_standby_age_seconds{");
        assertThat(berlin.tryBelay("site takeover web --source-is-off --yes").output())
                .contains("has not been silent");

        berlin.belay("site set hamburg --network br9=br0");
        for (var site : List.of(hamburg, berlin)) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(
                            site::overview,
                            overview -> overview.contains("A takeover of web would fail"));
        }

        sites.link().cut();
        assertThat(guest.appendLineToDisk("lost")).contains(2L);
        hamburg.lab().nodes().forEach(hamburg.lab()::cutPower);
        berlin.belay("site set hamburg --network br0=br0");
        sites.connect();
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofSeconds(3))
                .until(
                        () -> berlin.tryBelay("site takeover web --source-is-off").output(),
                        output ->
                                output.contains("loses all later writes")
                                        && output.contains("--yes"));
        assertThat(berlin.belay("site takeover web --source-is-off --yes"))
                .contains("taken over. It runs on alpha");
        berlin.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(guest.appendLineToDisk("in berlin")).contains(2L);

        sites.link().cut();
        hamburg.lab().powerOnAll();
        awaitReplication(hamburg, "web", view -> view.path("waitsForSite").asBoolean());
        assertThat(hamburg.lab().qemuProcesses("web")).isEmpty();
        sites.connect();
        awaitNewPoint(hamburg, "web");
        assertThat(hamburg.lab().qemuProcesses("web")).isEmpty();
        assertThat(
                        Script.run(
                                "sh",
                                "-c",
                                "grep -rla --include=data.raw '^lost$' $0 $1",
                                hamburg.lab().disksDirectory("alpha").toString(),
                                hamburg.lab().disksDirectory("bravo").toString()))
                .as("the old disks")
                .contains("data.raw");

        assertThat(guest.appendLineToDisk("just before the failback")).contains(3L);
        assertThat(hamburg.belay("site takeover web")).contains("taken over");
        new ChecksummedVm(hamburg, "web", guest).awaitProtected();
        assertThat(guest.diskLineCount()).isEqualTo(3);
        assertThat(berlin.lab().qemuProcesses("web")).isEmpty();
        awaitNewPoint(berlin, "web");
        assertThat(hamburg.belay("activity"))
                .contains("Replicate web", "Give up web", "Take over web");
    }

    @Test
    void standbyFollowsItsVmThroughEveryChange(@TempDir Path scratch) throws IOException {
        sites.link().pair();
        var random = new Random(1);
        var vm = ChecksummedVm.create(hamburg, "web", "{}");
        hamburg.belay("vm replicate web --to berlin --every 5s");
        assertFollows(vm, random, 32, scratch);
        hamburg.belay("vm snapshot web before --wait");
        for (var level : List.of("component", "system")) {
            hamburg.belay("vm protect web --wait --level " + level);
            assertFollows(vm, random, 32, scratch);
        }
        hamburg.belay("vm protect web --wait --level restart");
        vm.awaitProtected();

        // A local failover does not wait for the other site, and both sites report the old standby.
        sites.link().cut();
        var server = hamburg.serverOf("web");
        long epoch = hamburg.epoch("web");
        hamburg.lab().cutPower(server);
        hamburg.awaitNewerEpoch("web", epoch, vm.guest());
        hamburg.lab().start(server);
        for (var site : List.of(hamburg, berlin)) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(
                            site::overview,
                            overview -> overview.contains("The standby of web is too old"));
        }
        sites.connect();
        assertFollows(vm, random, 32, scratch);
        assertThat(berlin.lab().logFile("alpha")).content().containsOnlyOnce("compared all of");
        awaitReplication(hamburg, "web", view -> !view.path("tooOld").asBoolean());

        vm.awaitProtected();
        hamburg.belay("vm revert web before --wait --yes");
        vm.awaitProtected();
        assertFollows(vm, random, 32, scratch);
        assertThat(
                        RawApi.call(
                                        hamburg.lab(),
                                        "PATCH",
                                        "/api/v1/vms/web",
                                        "{\"disks\": [{\"name\": \"data\", \"sizeMiB\": 48}]}")
                                .status())
                .isLessThan(300);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> vm.guest().runShell("cat /sys/block/vda/size").equals("98304"));
        assertFollows(vm, random, 48, scratch);

        hamburg.belay("vm stop web --wait");
        hamburg.belay("vm rename web shop");
        hamburg.belay("vm start shop --wait");
        var renamed = new ChecksummedVm(hamburg, "shop", vm.guest());
        renamed.awaitProtected();
        assertFollows(renamed, random, 48, scratch);

        var directory = sites.standbyDirectory();
        hamburg.deleteVm("shop");
        awaitReplication(
                berlin,
                "shop",
                view -> view.path("problem").asString().contains("does not have this VM"));
        assertThat(directory.resolve("data.raw")).exists();
    }

    private static JsonNode lastChangeOfVm(ClusterDriver site) {
        return site.lab()
                .get("/api/v1/events?latest=true&max=1000&name=web")
                .orElseThrow()
                .path("events")
                .valueStream()
                .filter(event ->
                        event.at("/event/type")
                                .asString()
                                .matches("Replication.*|Spec.*|DiskJob.*"))
                .toList()
                .getLast();
    }

    private void assertFollows(ChecksummedVm vm, Random random, int sizeMiB, Path scratch)
            throws IOException {
        vm.writeAtRandom(random);
        var checksum = vm.checksum();
        awaitNewPoint(berlin, vm.name());
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(sites.checksumOfStandby(sizeMiB, scratch)).isEqualTo(checksum));
    }

    @Test
    void standbyIsRepairedCheckedAndTakenOverFromRemovedSite() throws IOException {
        sites.link().pair();
        var guest = hamburg.createVmWithShell("web", "{}");
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        hamburg.belay("vm replicate web --to berlin --every 5s");
        awaitNewPoint(berlin, "web");

        Files.delete(sites.standbyDirectory().resolve("data.raw"));
        awaitReplication(
                berlin,
                "web",
                view ->
                        view.path("problem").asString().contains("has lost its file")
                                && !view.hasNonNull("pointAt"));
        assertThat(berlin.belay("what-if --site hamburg")).doesNotContain("can be taken over");
        berlin.belay("vm delete web --force");
        awaitNewPoint(berlin, "web");

        // The standby's last point does not have the new NIC.
        hamburg.belay("vm replicate web --to berlin --every 1d");
        awaitReplication(berlin, "web", view -> view.path("everySeconds").asInt() == 86_400);
        for (var server : hamburg.lab().servers()) {
            Script.run(
                    "ip",
                    "-n",
                    hamburg.lab().namespace(server),
                    "link",
                    "add",
                    "br7",
                    "up",
                    "type",
                    "bridge");
        }
        hamburg.belay("vm stop web --wait");
        var spec = (ObjectNode) hamburg.lab().get("/api/v1/vms/web").orElseThrow();
        spec.withArray("nics").addObject().put("bridge", "br7");
        assertThat(RawApi.call(hamburg.lab(), "PUT", "/api/v1/vms/web", spec.toString()).status())
                .isLessThan(300);
        hamburg.belay("vm start web --wait");
        long epoch = hamburg.epoch("web");
        assertThat(berlin.tryBelay("site takeover web").output()).contains("br7");
        assertThat(TwoSites.replication(hamburg, "web").path("role").asString())
                .isEqualTo("SOURCE");
        assertThat(hamburg.epoch("web")).isEqualTo(epoch);

        hamburg.lab().nodes().forEach(hamburg.lab()::cutPower);
        berlin.belay("site set hamburg --network br0=br7");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        berlin.lab()
                                                .get("/api/v1/vms/web")
                                                .orElseThrow()
                                                .path("nics")
                                                .findValuesAsString("bridge"))
                                .containsExactly("br0", "br0"));
        berlin.belay("site remove hamburg --force");
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofSeconds(3))
                .untilAsserted(() ->
                        assertThat(
                                        berlin.tryBelay("site takeover web --source-is-off --yes")
                                                .output())
                                .contains("taken over"));
        berlin.awaitReachable(guest);
        berlin.lab().cutPower("alpha");
        berlin.lab().start("alpha");
        berlin.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }

    @Test
    void fastPathVmFailsBackOnceItFits() throws IOException {
        sites.link().pair();
        var guest = hamburg.createVmWithShell("web", "{'disks': [{'fastPath': true}]}");
        new ChecksummedVm(hamburg, "web", guest).awaitProtected();
        hamburg.belay("vm replicate web --to berlin --every 1d");
        awaitNewPoint(berlin, "web");

        // Only the last transfer shows that the VM has outgrown the standby's server.
        int freeMiB =
                berlin.lab().get("/api/v1/overview").orElseThrow().findValue("freeMiB").asInt();
        berlin.lab().createVm(TestVm.of("filler").withoutGuest().withMemoryMib(freeMiB - 200));
        hamburg.belay("vm stop web --wait");
        hamburg.belay("vm change web --memory 256");
        hamburg.belay("vm start web --wait");
        new ChecksummedVm(hamburg, "web", guest).awaitProtected();
        long epoch = hamburg.epoch("web");
        assertThat(berlin.tryBelay("site takeover web").output()).contains("now needs 256 MiB");
        assertThat(hamburg.epoch("web")).isEqualTo(epoch);
        berlin.deleteVm("filler");
        assertThat(berlin.belay("site takeover web")).doesNotContain("has no mirror");

        berlin.awaitReachable(guest);
        assertThat(guest.appendLineToDisk("without a mirror")).contains(1L);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        TwoSites.replication(hamburg, "web")
                                .path("role")
                                .asString()
                                .equals("STANDBY"));
        assertThat(hamburg.belay("site takeover web")).contains("has no mirror to be read from");
        hamburg.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }

    @Test
    void takesOverAllVmsInTheirStartOrder(@TempDir Path files) throws IOException {
        sites.link().pair();
        var guests =
                List.of(
                        hamburg.createVmWithShell("db", "{}"),
                        hamburg.createVmWithShell("app", "{'after': ['db']}"));
        Files.writeString(
                files.resolve("sites.yaml"),
                """
                - {kind: replication, name: app, to: berlin, everySeconds: 5}
                - {kind: replication, name: db, to: berlin, everySeconds: 5}
                """);
        assertThat(hamburg.belay("apply -f " + files)).contains("2 created");
        assertThat(hamburg.belay("apply -f " + files)).contains("2 unchanged");
        awaitNewPoint(berlin, "db");
        awaitNewPoint(berlin, "app");
        assertThat(berlin.belay("apply --prune --yes -f " + files)).contains("0 deleted");
        guests.forEach(guest -> assertThat(guest.appendLineToDisk("last")).contains(1L));

        new ChecksummedVm(hamburg, "db", guests.getFirst()).awaitProtected();
        assertThat(hamburg.belay("vm change db --disk extra=8M")).contains("got this");
        assertThat(
                        guests.getFirst()
                                .runShell(
                                        "until [ -b /dev/vdb ]; do usleep 10000; done; echo added | dd of=/dev/vdb conv=sync,fsync; echo $?"))
                .isEqualTo("0");

        berlin.belay("site takeover --all hamburg");

        assertThat(berlin.lab().qemuProcesses("db").getFirst().startTimeTicks())
                .isLessThan(berlin.lab().qemuProcesses("app").getFirst().startTimeTicks());
        for (var guest : guests) {
            berlin.awaitReachable(guest);
            assertThat(guest.diskLineCount()).isEqualTo(1);
        }
        assertThat(guests.getFirst().runShell("head -n 1 /dev/vdb")).isEqualTo("added");
    }

    @Test
    void consolePairsReplicatesAndTakesOver(@TempDir Path directory) throws IOException {
        var guest = hamburg.createVmWithShell("web", "{}");
        var files =
                System.getenv("BELAY_GUEST_KERNEL") + ", " + System.getenv("BELAY_GUEST_INITRD");
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.open(berlin.lab().apiUri("alpha").resolve("/#/sites"));
            browser.click("Invite a site…");
            browser.fill("name", "hamburg");
            browser.fill("files", files);
            browser.clickElement("dialog .primary");
            browser.awaitText("dialog", "site1.");
            var invitation = browser.visibleText("dialog pre");

            browser.open(hamburg.lab().apiUri("witness").resolve("/#/sites"));
            browser.openAndSubmitDialog(
                    "Accept an invitation", "name", "berlin", "invitation", invitation);
            browser.awaitText("#sites", "berlin", "Connected");
            browser.openAndSubmitDialog("Replicate a VM");
            browser.awaitText(
                    "#replications", "Has a standby at site berlin", "newest point is from");
            browser.saveScreenshots("sites");
            assertThat(browser.drainScriptErrors()).isEmpty();
            assertThat(guest.appendLineToDisk("last")).contains(1L);

            browser.open(berlin.lab().apiUri("alpha").resolve("/#/sites"));
            browser.awaitText(".site-forecast", "web can be taken over on alpha");
            browser.click("web");
            browser.awaitText("main", "web is a standby");
            browser.saveScreenshots("standby");
            browser.openAndSubmitDialog("Take over");
            browser.awaitText("main", "Has a standby at site hamburg");
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
        berlin.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }
}
