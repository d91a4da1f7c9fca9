package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new user follows the manual, and pastes exactly what Belay prints. */
@Tag("join")
@Tag("smoke")
class FirstDayTest {
    private static final Guest WEB = new Guest("10.99.0.100");

    @TempDir Path directory;

    @Test
    void fromEmptyMachinesToARestoredVm() throws IOException {
        try (var machines = new Machines(directory, Map.of())) {
            formACluster(machines);
            var invitation = machines.run("alpha", "belay user add ada --role admin");
            assertThat(invitation).contains("https://10.98.0.11:7350/");
            createAVm(machines);
            logInForTheFirstTime(invitation);
            backUpAndRestore(machines);
            revertWhereTheSnapshotIs(machines);
        }
    }

    private static void formACluster(Machines machines) throws IOException {
        var founded = machines.run("alpha", "belay init");
        assertThat(machines.run("bravo", find("belay join .*", founded).group()))
                .contains("bravo is up");
        var ticket = machines.run("alpha", "belay server add");
        assertThat(machines.run("witness", find("belay join .*", ticket).group() + " --witness"))
                .contains("witness is up");
    }

    private void createAVm(Machines machines) throws IOException {
        var file =
                Files.writeString(
                        directory.resolve("web.yaml"),
                        """
                        name: web
                        memoryMiB: 128
                        kernel: %s
                        initrd: %s
                        commandLine: console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable belay.ip=%s/24
                        disks: [{name: data, kind: mirrored, sizeMiB: 64}]
                        nics: [{bridge: br0}]
                        placement: {prefer: [alpha]}
                        """
                                .formatted(
                                        System.getenv("BELAY_GUEST_KERNEL"),
                                        System.getenv("BELAY_GUEST_INITRD"),
                                        WEB.address()));
        machines.run("alpha", "belay vm create --wait -f " + file);
        await().atMost(Cluster.PATIENCE).until(WEB::answers);
    }

    private void logInForTheFirstTime(String invitation) throws IOException {
        var printed = find("belay login (\\S+) (\\S+)", invitation);
        try (var browser = new Browser(Files.createDirectory(directory.resolve("browser")))) {
            browser.open(URI.create("https://" + printed.group(1)));
            browser.click("Use an invitation code");
            browser.fill("invitation", printed.group(2));
            browser.fill("password", "correct horse");
            browser.click("Log in");

            browser.awaitText("body", "ada", "web", "running and protected");
            administer(browser);
            assertThat(browser.thrown()).isEmpty();
        }
    }

    private static void administer(Browser browser) throws IOException {
        browser.click("Administration");
        assertThat(result(browser, "Add server")).startsWith("belay join 10.98.0.11");
        assertThat(result(browser, "Create token", "name", "metrics")).hasSizeGreaterThan(20);
        assertThat(result(browser, "Add user", "name", "guest")).hasSizeGreaterThan(20);
        browser.awaitText("main", "metrics", "invited until");
        browser.photograph("admin");

        browser.submit(
                "Change password",
                "password",
                "wrong",
                "newPassword",
                "battery staple",
                "again",
                "battery staple");
        browser.awaitText("dialog .refusal", "password");
        browser.fill("password", "correct horse");
        browser.click("Change password");
        browser.click("Close");
        browser.click("Log out");
        browser.fill("name", "ada");
        browser.fill("password", "battery staple");
        browser.click("Log in");

        var code = result(browser, "Reset password");
        browser.click("Use an invitation code");
        browser.fill("invitation", code);
        browser.fill("password", "a third one");
        browser.click("Log in");
        browser.awaitText("main", "logged in as ada");
    }

    private static String result(Browser browser, String button, String... fields) {
        browser.submit(button, fields);
        browser.awaitText("dialog", "Close");
        var text = browser.text("dialog .copy");
        browser.click("Close");
        return text;
    }

    private void backUpAndRestore(Machines machines) throws IOException {
        var backups = Files.createDirectory(directory.resolve("backups"));
        assertThat(WEB.append("before the backup")).contains(1L);
        var saved = machines.run("alpha", "belay vm backup web --to " + backups);
        assertThat(WEB.append("after the backup")).contains(2L);
        var boot = WEB.bootId().orElseThrow();

        machines.run(
                "alpha",
                "belay vm restore --replace " + find(backups + "/web-[-\\d]+", saved).group());

        await().atMost(Cluster.PATIENCE).until(WEB::answers);
        assertThat(WEB.bootId().orElseThrow()).isNotEqualTo(boot);
        assertThat(WEB.lines()).as("lines on the restored disk").isEqualTo(1);
    }

    /** These machines cannot read each other's snapshots. */
    private static void revertWhereTheSnapshotIs(Machines machines) throws IOException {
        awaitProtectedOn(machines, "alpha");
        machines.run("alpha", "belay vm snapshot web one --wait");
        assertThat(machines.run("alpha", "belay vm snapshots web"))
                .contains("bravo")
                .doesNotContain("alpha");
        assertThat(WEB.append("after the snapshot")).contains(2L);

        machines.run("alpha", "belay vm revert web one --yes --wait");

        awaitProtectedOn(machines, "bravo");
        await().atMost(Cluster.PATIENCE).until(WEB::answers);
        assertThat(WEB.lines()).as("lines on the reverted disk").isEqualTo(1);
    }

    private static void awaitProtectedOn(Machines machines, String server) {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(machines.run("alpha", "belay vm list"))
                                .containsPattern(" PROTECTED +" + server));
    }

    private static MatchResult find(String pattern, String output) {
        return Pattern.compile(pattern)
                .matcher(output)
                .results()
                .findFirst()
                .orElseThrow(() -> new AssertionError("Expected " + pattern + " in: " + output));
    }
}
