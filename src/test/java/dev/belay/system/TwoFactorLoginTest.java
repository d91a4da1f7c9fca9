package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Uses zbar and oathtool in place of a phone's camera and authenticator app. */
@Tag("login")
class TwoFactorLoginTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("totp", options -> options);

    private final Lab lab = LAB.lab();

    @Test
    void requiredFactorIsSetUpByQrCodeAndNoNodeTakesCodeTwice(@TempDir Path directory)
            throws IOException {
        new ClusterDriver(lab).finishUpdate();
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            var invitation = LoginLab.inviteFirstUser(lab, "alpha");
            browser.open(lab.apiUri("alpha").resolve("/#/admin"));
            LoginLab.redeem(browser, invitation, "password");
            browser.awaitText(".refusal", "too common");
            browser.fill("password", "correct horse");
            browser.click("Log in");
            browser.click("Remove user");
            browser.awaitText("dialog", "last local admin");
            browser.click("Cancel");

            browser.submitDialogAndAwaitClose("Require two-factor login");
            browser.awaitText("h1", "Two-factor login is required");
            browser.click("Set up two-factor login");
            browser.awaitText("dialog", "Scan this");
            browser.saveScreenshots("totp");
            var key = browser.visibleText("dialog .copy");
            assertThat(
                            Script.run(
                                    "zbarimg",
                                    "--quiet",
                                    "--nodbus",
                                    Browser.SCREENSHOT_DIRECTORY
                                            .resolve("totp-1280-dark.png")
                                            .toString()))
                    .contains("otpauth://totp/Belay:ada?secret=" + key);
            long now = Instant.now().getEpochSecond();
            browser.fill("code", LoginLab.codeAt(key, now));
            browser.fill("password", "correct horse");
            browser.click("Turn on");
            browser.awaitText("dialog", "recovery codes");
            var recoveryCode =
                    browser.visibleText("dialog .copy").lines().findFirst().orElseThrow();
            browser.click("Close");
            browser.awaitText("#users", "admin, two-factor login");

            var nextCode = LoginLab.codeAt(key, now + 30);
            logIn(browser, "bravo", nextCode);
            browser.awaitText("header", "Log out ada");
            logIn(browser, "witness", nextCode);
            browser.awaitText(".refusal", "already used");
            browser.saveScreenshots("code");
            assertThat(lab.logFile("witness"))
                    .content()
                    .containsPattern(
                            "login refused from [0-9.]+ for ada: the password was correct");
            assertThat(browser.drainScriptErrors()).isEmpty();

            assertThat(
                            Script.run(
                                    "sh",
                                    "-c",
                                    "printf 'correct horse\\n%s\\n' \"$1\" | HOME=\"$2\" \"$3\" login \"$4\" --user ada",
                                    "-",
                                    recoveryCode,
                                    directory.toString(),
                                    Path.of("../../belay").toAbsolutePath().toString(),
                                    lab.apiUri("witness").toString()))
                    .contains("Logged in as ada");
            for (var node : lab.nodes()) {
                assertThat(Files.readString(lab.logFile(node))).doesNotContain(key, recoveryCode);
            }
        }
    }

    private void logIn(Browser browser, String node, String code) {
        browser.open(lab.apiUri(node));
        LoginLab.logIn(browser, "ada", "correct horse");
        browser.fill("code", code);
        browser.click("Log in");
    }
}
