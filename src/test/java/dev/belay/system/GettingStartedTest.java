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

/**
 * Follows the manual as a new user would, and runs the commands that Belay suggests exactly as they
 * are printed.
 */
@Tag("join")
class GettingStartedTest {
    private static final GuestClient GUEST = new GuestClient("10.99.0.100");

    @TempDir Path directory;

    @Test
    void newUserCanSetUpClusterAndRestoreVmFromBackup() throws IOException {
        try (var machines = new BareMachines(directory, Map.of())) {
            formCluster(machines);
            var userAddOutput = machines.run("alpha", "belay user add ada --role admin");
            assertThat(userAddOutput).contains("https://10.98.0.11:7350/");
            createVm(machines);
            logInWithInvitation(userAddOutput);
            backUpAndRestore(machines);
            revertToSnapshot(machines);
        }
    }

    private static void formCluster(BareMachines machines) throws IOException {
        var initOutput = machines.run("alpha", "belay init");
        assertThat(machines.run("bravo", firstMatch("belay join .*", initOutput).group()))
                .contains("bravo is up");
        var serverAddOutput = machines.run("alpha", "belay server add");
        assertThat(
                        machines.run(
                                "witness",
                                firstMatch("belay join .*", serverAddOutput).group()
                                        + " --witness"))
                .contains("witness is up");
    }

    private void createVm(BareMachines machines) throws IOException {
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
                                        GUEST.address()));
        machines.run("alpha", "belay vm create --wait -f " + file);
        await().atMost(ClusterDriver.TIMEOUT).until(GUEST::isReachable);
    }

    private void logInWithInvitation(String userAddOutput) throws IOException {
        var loginCommand = firstMatch("belay login (\\S+) (\\S+)", userAddOutput);
        try (var browser = new Browser(Files.createDirectory(directory.resolve("browser")))) {
            browser.open(URI.create("https://" + loginCommand.group(1)));
            browser.click("Use an invitation code");
            browser.fill("invitation", loginCommand.group(2));
            browser.fill("password", "correct horse");
            browser.click("Log in");

            browser.awaitText("body", "ada", "web", "running and protected");
            exerciseAdminPage(browser);
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    private static void exerciseAdminPage(Browser browser) throws IOException {
        browser.click("Nodes");
        assertThat(submitAndReadResult(browser, "Add server")).startsWith("belay join 10.98.0.11");
        browser.click("Administration");
        assertThat(submitAndReadResult(browser, "Create token", "name", "metrics"))
                .hasSizeGreaterThan(20);
        assertThat(submitAndReadResult(browser, "Add user", "name", "guest"))
                .hasSizeGreaterThan(20);
        browser.awaitText("main", "metrics", "invited until");
        browser.saveScreenshots("admin");

        browser.openAndSubmitDialog(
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

        var invitationCode = submitAndReadResult(browser, "Reset password");
        browser.click("Use an invitation code");
        browser.fill("invitation", invitationCode);
        browser.fill("password", "a third one");
        browser.click("Log in");
        browser.awaitText("main", "logged in as ada");
    }

    private static String submitAndReadResult(
            Browser browser, String button, String... namesAndValues) {
        browser.openAndSubmitDialog(button, namesAndValues);
        browser.awaitText("dialog", "Close");
        var text = browser.visibleText("dialog .copy");
        browser.click("Close");
        return text;
    }

    private void backUpAndRestore(BareMachines machines) throws IOException {
        var backupDirectory = Files.createDirectory(directory.resolve("backups"));
        assertThat(GUEST.appendLineToDisk("before the backup")).contains(1L);
        var backupOutput = machines.run("alpha", "belay vm backup web --to " + backupDirectory);
        assertThat(GUEST.appendLineToDisk("after the backup")).contains(2L);
        var bootId = GUEST.bootId().orElseThrow();

        machines.run(
                "alpha",
                "belay vm restore --replace "
                        + firstMatch(backupDirectory + "/web-[-\\d]+", backupOutput).group());

        await().atMost(ClusterDriver.TIMEOUT).until(GUEST::isReachable);
        assertThat(GUEST.bootId().orElseThrow()).isNotEqualTo(bootId);
        assertThat(GUEST.diskLineCount()).as("lines on the restored disk").isEqualTo(1);
    }

    /**
     * These machines cannot read each other's snapshots, so the revert must move the VM to the
     * server that stores the snapshot.
     */
    private static void revertToSnapshot(BareMachines machines) throws IOException {
        awaitProtectedOn(machines, "alpha");
        machines.run("alpha", "belay vm snapshot web one --wait");
        assertThat(machines.run("alpha", "belay vm snapshots web"))
                .contains("bravo")
                .doesNotContain("alpha");
        assertThat(GUEST.appendLineToDisk("after the snapshot")).contains(2L);

        machines.run("alpha", "belay vm revert web one --yes --wait");

        awaitProtectedOn(machines, "bravo");
        await().atMost(ClusterDriver.TIMEOUT).until(GUEST::isReachable);
        assertThat(GUEST.diskLineCount()).as("lines on the reverted disk").isEqualTo(1);
    }

    private static void awaitProtectedOn(BareMachines machines, String server) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(machines.run("alpha", "belay vm list"))
                                .containsPattern(" PROTECTED +" + server));
    }

    private static MatchResult firstMatch(String pattern, String output) {
        return Pattern.compile(pattern)
                .matcher(output)
                .results()
                .findFirst()
                .orElseThrow(() -> new AssertionError("Expected " + pattern + " in: " + output));
    }
}
