package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.NullNode;

/** Logs in with Keycloak. Each test continues where the previous one ended. */
@Tag("login")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class OidcLoginTest {
    private static final String SECRET = "Client-secret-1";

    @RegisterExtension static final LabExtension LAB = new LabExtension("oidc", options -> options);

    private static Lab lab;
    private static LabHost keycloak;
    private static String issuer;
    private static String adminToken;

    @BeforeAll
    static void start(@TempDir Path directory) throws IOException {
        lab = LAB.lab();
        new ClusterDriver(lab).finishUpdate();
        keycloak = new LabHost(lab, directory, "keycloak.sh", "BELAY_KEYCLOAK", 8443);
        issuer = "https://%s:8443/realms/company".formatted(keycloak.address);
        // The first answer of a new Keycloak takes longer than Belay waits.
        Script.run(
                "curl",
                "--silent",
                "--fail",
                "--noproxy",
                "*",
                "--cacert",
                directory.resolve("cert.pem").toString(),
                issuer + "/.well-known/openid-configuration");
        adminToken = LoginLab.logInFirstAdmin(lab);
    }

    @AfterAll
    static void stop() throws IOException {
        if (keycloak != null) {
            keycloak.close();
        }
    }

    private static void logInAtKeycloak(Browser browser, String user) {
        browser.fill("username", user);
        browser.fill("password", "Realm-secret-1");
        browser.clickElement("#kc-login");
    }

    private static String testWith(Map<String, ?> changes) throws IOException {
        var settings =
                new HashMap<String, Object>(
                        Map.of(
                                "issuer",
                                issuer,
                                "clientId",
                                "belay",
                                "caCertificate",
                                keycloak.certificate(),
                                "groups",
                                List.of(Map.of("group", "web", "role", "viewer"))));
        settings.putAll(changes);
        assertThat(LoginLab.send(lab, "PUT", "/providers/other", adminToken, settings).status())
                .isEqualTo(200);
        return LoginLab.send(lab, "POST", "/providers/other/test", adminToken, Map.of())
                .body()
                .get(0)
                .path("result")
                .asString();
    }

    @Test
    @Order(1)
    void adminAddsProviderAndGroupMemberLogsIn(@TempDir Path directory) throws IOException {
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.open(lab.apiUri("bravo").resolve("/#/admin"));
            LoginLab.logIn(browser, "ada", "correct horse");
            browser.submitDialogAndAwaitClose(
                    "Add OpenID Connect",
                    "name",
                    "sso",
                    "issuer",
                    issuer,
                    "clientId",
                    "belay",
                    "clientSecret",
                    SECRET,
                    "caCertificate",
                    keycloak.certificate(),
                    "groups",
                    "operator of web*: web");
            browser.openAndSubmitDialog("Test");
            browser.awaitText("dialog", "can read its metadata");
            browser.click("Close");
            browser.click("Log out");
            browser.awaitText("main", "Continue with sso");
            browser.saveScreenshots("oidc");

            browser.click("Continue with sso");
            logInAtKeycloak(browser, "dora");

            browser.awaitText("main", "logged in as dora~", "@sso, with the role operator");
            assertThat(browser.evaluate("location.href").asString())
                    .isEqualTo(lab.apiUri("bravo") + "/#/admin");
        }
        for (var path : List.of("/providers", "/events?max=1000", "/activity")) {
            assertThat(LoginLab.send(lab, "GET", path, adminToken, Map.of()).body().toString())
                    .contains("sso")
                    .doesNotContain(SECRET);
        }
    }

    @Test
    @Order(2)
    void refusesUserWithoutGroupAndAnswerForAnotherBrowser(@TempDir Path directory)
            throws IOException {
        try (var browser = new Browser(directory)) {
            var foreignLogin =
                    LoginLab.send(lab, "POST", "/oidc-logins/sso", "", Map.of())
                            .body()
                            .path("url")
                            .asString();
            browser.open(URI.create(foreignLogin));
            logInAtKeycloak(browser, "outsider");
            browser.awaitText(".refusal", "state does not match");

            browser.click("Continue with sso");

            browser.awaitText(".refusal", "outsider", "no group with a role");

            // The codes of Entra ID can be this long.
            browser.open(
                    URI.create(lab.apiUri("alpha") + "/?state=other&code=" + "c".repeat(15_000)));
            browser.awaitText(".refusal", "state does not match");
        }
        assertThat(Files.readString(lab.logFile("alpha")))
                .contains("state does not match", "no group with a role")
                .doesNotContain(SECRET);
    }

    @Test
    @Order(3)
    void commandLineLogsInByDeviceFlow(@TempDir Path directory) throws IOException {
        var output = directory.resolve("output");
        var command =
                Script.processBuilder(
                                "../../belay",
                                "login",
                                lab.apiUri("witness").toString(),
                                "--provider",
                                "sso")
                        .redirectErrorStream(true)
                        .redirectOutput(output.toFile());
        command.environment().putIfAbsent("BELAY_CACHE", System.getenv("HOME") + "/.cache/belay");
        command.environment().put("HOME", directory.toString());
        var process = command.start();
        try (var browser = new Browser(Files.createDirectory(directory.resolve("browser")))) {
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> assertThat(output).content().contains("confirm the code"));
            browser.open(
                    URI.create(Files.readString(output).replaceAll("(?s).*Open (\\S+) .*", "$1")));
            logInAtKeycloak(browser, "dora");
            browser.clickElement("[name=accept]");

            assertThat(process.onExit()).succeedsWithin(ClusterDriver.TIMEOUT);
            assertThat(output)
                    .content()
                    .contains("Logged in as dora~", "operator of web*", "for 8 hours");
        } finally {
            process.destroy();
        }
    }

    @Test
    @Order(4)
    void adminSeesWhyProviderCannotBeUsed(@TempDir Path directory) throws IOException {
        assertThat(testWith(Map.of("caCertificate", NullNode.getInstance())))
                .contains("set caCertificate");
        assertThat(
                        testWith(
                                Map.of(
                                        "issuer",
                                        issuer.replace(keycloak.address, keycloak.otherAddress))))
                .contains(keycloak.otherAddress);
        assertThat(testWith(Map.of("issuer", issuer + "/"))).containsIgnoringCase("issuer");
        assertThat(testWith(Map.of("issuer", issuer + "x"))).contains("404", "check the issuer");
        assertThat(testWith(Map.of("clientSecret", "wrong"))).contains("rejects the client");
        assertThatThrownBy(() ->
                        Script.run(
                                "../../belay",
                                "login",
                                lab.apiUri("alpha").toString(),
                                "--provider",
                                "other"))
                .hasMessageContaining("unauthorized_client");
        assertThat(testWith(Map.of("clientSecret", SECRET, "scopes", List.of("unknown"))))
                .contains("can read its metadata");
        try (var browser = new Browser(directory)) {
            browser.open(lab.apiUri("alpha"));
            browser.click("Continue with other");
            browser.awaitText(".refusal", "invalid_scope");
        }
        assertThat(lab.logFile("alpha")).content().contains("invalid_scope");

        keycloak.pause();

        assertThat(testWith(Map.of())).contains("timed out");
        assertThat(LoginLab.send(lab, "POST", "/oidc-logins/sso", "", Map.of()).status())
                .isEqualTo(503);
        assertThat(
                        LoginLab.send(
                                        lab,
                                        "POST",
                                        "/session",
                                        "",
                                        Map.of("name", "ada", "password", "correct horse"))
                                .status())
                .isEqualTo(200);
    }
}
