package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Lists and downloads the files of a backup, with the CLI and in the browser. */
@Tag("console")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BackupFilesTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("files");

    private static byte[] payload = {};

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @BeforeAll
    static void backUpVolumes(@TempDir Path directory) throws IOException {
        payload = GuestVolumes.createAndBackUp(new ClusterDriver(LAB.lab()), "web", directory);
    }

    @Test
    @Order(1)
    void everyFileSystemGivesBackTheSameBytes(@TempDir Path out) throws IOException {
        assertThat(cluster.belay("vm files web"))
                .contains(GuestVolumes.READABLE)
                .contains("(xfs)", "(ntfs)", "encrypted with LUKS", "ext4 file system is damaged")
                .doesNotContain("pv1");

        for (var volume : GuestVolumes.READABLE) {
            cluster.belay(
                    "vm files web /%s/docs/plan.bin --to %s"
                            .formatted(volume, out.resolve(volume)));
            assertThat(out.resolve(volume)).hasBinaryContent(payload);
        }

        cluster.belay("vm files web /system-part1/docs/empty --to " + out);
        assertThat(out.resolve("empty")).isEmptyFile();
        assertThat(
                        cluster.tryBelay(
                                        "vm files web /data/docs/plan.bin --to "
                                                + out.resolve("empty"))
                                .output())
                .contains("already exists");
        assertThat(
                        cluster.belay("vm files web /system-part1/many")
                                .lines()
                                .filter(line -> line.contains("file-"))
                                .toList())
                .hasSize(GuestVolumes.MANY)
                .doesNotHaveDuplicates();
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        lab.get("/api/v1/activity")
                                                .orElseThrow()
                                                .path("entries")
                                                .valueStream()
                                                .map(entry ->
                                                        entry.path("text").asString()
                                                                + " "
                                                                + entry.path("result").asString()))
                                .anyMatch(text -> text.startsWith("Browse the files of web-"))
                                .anyMatch(text ->
                                        text.matches(
                                                "Download /data/docs/plan.bin from web-.* DONE")));
    }

    @Test
    @Order(2)
    void oddNamesStayTextAndInsideTheDestination(@TempDir Path out) throws IOException {
        assertThat(cluster.belay("vm files web /system-part1/docs"))
                .contains(
                        "line%0Abreak%1B[2J",
                        "..%5C..%5Cup", "latin%E4", "100%25", "Büro", "link -> /etc/passwd")
                .doesNotContain("\033");
        assertThat(cluster.belay("vm files web /system-part1/docs/link"))
                .contains("link -> /etc/passwd");
        Map.of(
                        "/system-part1/docs/link",
                        "is a link to '/etc/passwd'",
                        "/system-part1/docs/root/etc",
                        "through a link",
                        "/data/../..",
                        "cannot contain",
                        "/system-part3/a",
                        "encrypted with LUKS",
                        "/data/missing",
                        "has no /data/missing")
                .forEach((path, message) ->
                        assertThatThrownBy(() ->
                                        cluster.belay(
                                                "vm files web %s --to %s".formatted(path, out)))
                                .hasMessageContaining(message));
        Map.of(
                        "/data/docs/plan.bin --zip --to %s",
                        "is for directories",
                        "/data/docs --to %s/a.tar.gz",
                        "plain tar",
                        "/data/docs --to %s/new/",
                        "existing directory")
                .forEach((arguments, message) ->
                        assertThatThrownBy(() ->
                                        cluster.belay("vm files web " + arguments.formatted(out)))
                                .hasMessageContaining(message));
        assertThat(out).isEmptyDirectory();

        cluster.belay("vm files web /system-part1/docs --to " + out);
        cluster.belay("vm files web /system-part1/docs --zip --to " + out);

        var names =
                Stream.concat(
                                Stream.of(
                                                "",
                                                "plan.bin",
                                                "empty",
                                                GuestVolumes.MARKUP_NAME,
                                                "line%0Abreak%1B[2J",
                                                "..%5C..%5Cup",
                                                "latin%E4",
                                                "100%",
                                                "Büro")
                                        .map("docs/"::concat),
                                Stream.of("SKIPPED-BY-BELAY.txt"))
                        .toList();
        assertThat(Script.run("tar", "-xvf", out + "/docs.tar", "-C", out.toString()).lines())
                .containsExactlyInAnyOrderElementsOf(names);
        assertThat(out.resolve("docs/plan.bin")).hasBinaryContent(payload);
        assertThat(out.resolve("SKIPPED-BY-BELAY.txt"))
                .content()
                .contains("docs/link: a link", "docs/pipe: a device", "in all: 3");
        try (var zip = new ZipFile(out.resolve("docs.zip").toFile())) {
            assertThat(zip.stream().map(ZipEntry::getName))
                    .containsExactlyInAnyOrderElementsOf(names);
            assertThat(zip.getInputStream(zip.getEntry("docs/plan.bin"))).hasBinaryContent(payload);
        }
    }

    @Test
    @Order(3)
    void browserDownloadsTheSameBytes(@TempDir Path directory) throws IOException {
        var downloads = Files.createDirectory(directory.resolve("downloads"));
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.saveDownloadsIn(downloads);
            browser.open(lab.apiUri("alpha").resolve("/#/vm/web/backups"));
            browser.click("Browse files");
            browser.awaitText("#files", "lvm-vg0-srv", "encrypted with LUKS");
            browser.click("system-part1");
            browser.click("many");
            browser.click("Next page");
            browser.awaitTrue("location.hash.match(/after=.+/) !== null");
            browser.click("system-part1");
            browser.click("docs");
            browser.awaitText("#files", GuestVolumes.MARKUP_NAME, "A link, which is not followed");
            browser.saveScreenshots("files");

            browser.clickElement("[aria-label='Download plan.bin']");

            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(downloads.resolve("plan.bin")).hasBinaryContent(payload));
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    @Test
    @Order(4)
    void snapshotStaysWhileItIsOpen() throws IOException {
        cluster.belay("vm snapshot web open --wait");
        cluster.belay("vm files web --from open");

        assertThat(cluster.tryBelay("vm snapshots web --remove open").output()).contains("browsed");
    }

    @Test
    @Order(5)
    void needsItsOwnPermission() throws IOException {
        var path =
                "/vms/web/backups/%s/files"
                        .formatted(
                                lab.get("/api/v1/vms/web/backups")
                                        .orElseThrow()
                                        .at("/0/name")
                                        .asString());
        var admin = LoginLab.logInFirstAdmin(lab);
        var statusByGrant =
                Map.of(
                        Map.of("name", "a", "role", "operator"), 403,
                        Map.of("name", "b", "role", "viewer", "files", true, "vms", List.of("db")),
                                403,
                        Map.of("name", "c", "role", "metrics", "files", true), 403,
                        Map.of("name", "d", "role", "viewer", "files", true, "vms", List.of("w*")),
                                200);

        for (var grant : statusByGrant.entrySet()) {
            var body = new HashMap<String, Object>(grant.getKey());
            body.put("forSeconds", 600);
            var token =
                    LoginLab.send(lab, "POST", "/tokens", admin, body)
                            .body()
                            .path("token")
                            .asString();
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(LoginLab.send(lab, "GET", path, token, Map.of()).status())
                                    .as("%s", body)
                                    .isEqualTo(grant.getValue()));
            if (grant.getValue() == 403) {
                assertThat(
                                LoginLab.send(
                                                lab,
                                                "GET",
                                                path.replace("/files", "/download?path=/data"),
                                                token,
                                                Map.of())
                                        .status())
                        .isEqualTo(403);
            }
        }
    }
}
