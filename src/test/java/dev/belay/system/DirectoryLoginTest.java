package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.unboundid.ldap.sdk.LDAPConnection;
import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.Modification;
import com.unboundid.ldap.sdk.ModificationType;
import dev.belay.lab.Lab;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
import tools.jackson.databind.node.ObjectNode;

/** Logs in with Samba's Active Directory. Each test continues where the previous one ended. */
@Tag("login")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class DirectoryLoginTest {
    private static final String USERS = ",CN=Users,DC=example,DC=test";
    private static final String PASSWORD = "Domain-secret-1";
    private static final String PATH = "/providers/example.test";

    @RegisterExtension static final LabExtension LAB = new LabExtension("ldap", options -> options);

    private static Lab lab;
    private static LabHost controller;
    private static String adminToken;

    @BeforeAll
    static void start(@TempDir Path directory) throws IOException {
        lab = LAB.lab();
        new ClusterDriver(lab).finishUpdate();
        controller = new LabHost(lab, directory, "domain-controller.sh", "BELAY_SAMBA", 636);
        adminToken = LoginLab.logInFirstAdmin(lab);
    }

    @AfterAll
    static void stop() throws IOException {
        if (controller != null) {
            controller.close();
        }
    }

    private static LoginLab.Answer logIn(String name, String password) throws IOException {
        return LoginLab.send(
                lab, "POST", "/session", "", Map.of("name", name, "password", password));
    }

    private static void change(Map<String, ?> changes) throws IOException {
        var current =
                (ObjectNode)
                        LoginLab.send(lab, "GET", "/providers", adminToken, Map.of()).body().get(0);
        var settings = new HashMap<String, Object>();
        current.without("name")
                .properties()
                .forEach(field -> settings.put(field.getKey(), field.getValue()));
        if (changes.containsKey("servers")) {
            assertThat(
                            LoginLab.send(lab, "PUT", PATH, adminToken, with(settings, changes))
                                    .body()
                                    .path("detail")
                                    .asString())
                    .contains("bindPassword");
        }
        settings.put("bindPassword", PASSWORD);
        settings.putAll(changes);
        var answer = LoginLab.send(lab, "PUT", PATH, adminToken, settings);
        assertThat(answer.status()).as(answer.body().toString()).isEqualTo(200);
    }

    private static Map<String, Object> with(Map<String, Object> settings, Map<String, ?> changes) {
        var result = new HashMap<>(settings);
        result.putAll(changes);
        return result;
    }

    private static List<String> test() throws IOException {
        return LoginLab.send(lab, "POST", PATH + "/test", adminToken, Map.of())
                .body()
                .findValuesAsString("result");
    }

    @Test
    @Order(1)
    void adminAddsDirectoryAndMemberOfNestedGroupLogsIn(@TempDir Path directory)
            throws IOException {
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.open(lab.apiUri("bravo").resolve("/#/admin"));
            LoginLab.logIn(browser, "ada", "correct horse");
            browser.submitDialogAndAwaitClose(
                    "Add directory",
                    "name",
                    "example.test",
                    "servers",
                    "ldaps://" + controller.address,
                    "caCertificate",
                    controller.certificate(),
                    "baseDn",
                    "DC=example,DC=test",
                    "bindDn",
                    "belay@example.test",
                    "bindPassword",
                    PASSWORD,
                    "groups",
                    "viewer: CN=viewers%1$s\noperator of web*: cn=Operators%1$s".formatted(USERS));
            browser.openAndSubmitDialog("Test", "user", "dora");
            browser.awaitText("dialog", "operator of web*", "CN=web" + USERS);
            browser.click("Close");
            browser.click("Edit provider");
            browser.saveScreenshots("directory");
            browser.click("Cancel");

            browser.click("Log out");
            LoginLab.logIn(browser, "Dora@example.test", PASSWORD);
            browser.awaitText("main", "logged in as dora@example.test, with the role operator");
            assertThat(browser.drainScriptErrors()).isEmpty();
        }
    }

    @Test
    @Order(2)
    void refusesEveryoneButEnabledMembersWithTheirPassword() throws IOException {
        var namesake = logIn("ada@example.test", PASSWORD);

        assertThat(namesake.body().path("role").asString()).isEqualTo("VIEWER");
        assertThat(Instant.parse(namesake.body().path("end").asString()))
                .isBefore(Instant.now().plus(Duration.ofHours(9)));
        assertThat(logIn("ada", PASSWORD).status()).isEqualTo(401);
        assertThat(logIn("dora@example.test", "").status()).isEqualTo(422);
        assertThat(logIn("dora@example.test", "wrong").status()).isEqualTo(401);
        assertThat(logIn("outsider@example.test", PASSWORD).status()).isEqualTo(401);
        for (var user : List.of("former", "dor*", "*)(cn=dora", "dor\\61", "dora ", "")) {
            assertThat(logIn(user + "@example.test", PASSWORD).status()).as(user).isEqualTo(401);
        }
        assertThat(
                        LoginLab.send(
                                        lab,
                                        "POST",
                                        "/users/ada@example.test/reset",
                                        adminToken,
                                        Map.of())
                                .status())
                .isEqualTo(422);
        assertThat(lab.logFile("alpha"))
                .content()
                .contains("the account is disabled")
                .containsPattern("login refused from [0-9.]+ for ada: incorrect");
        for (var path : List.of("/providers", "/events?max=1000", "/activity")) {
            assertThat(LoginLab.send(lab, "GET", path, adminToken, Map.of()).body().toString())
                    .contains("example.test")
                    .doesNotContain(PASSWORD);
        }
        for (var node : lab.nodes()) {
            assertThat(Files.readString(lab.logFile(node))).doesNotContain(PASSWORD);
        }
    }

    @Test
    @Order(2)
    void userWhoIsDisabledLaterIsLoggedOut() throws IOException, LDAPException {
        var disabled = logIn("ada@example.test", PASSWORD).token();
        var enabled = logIn("dora@example.test", PASSWORD).token();
        var tls = ClientTls.pinnedOrTrustingAll(Optional.empty()).getSocketFactory();
        try (var connection =
                new LDAPConnection(
                        tls,
                        controller.address,
                        636,
                        "Administrator@example.test",
                        "Admin-secret-1")) {
            connection.modify(
                    "CN=ada" + USERS,
                    new Modification(ModificationType.REPLACE, "userAccountControl", "514"));
            await().atMost(Duration.ofMinutes(5))
                    .until(() ->
                            LoginLab.send(lab, "GET", "/vms", disabled, Map.of()).status() == 401);
            connection.modify(
                    "CN=ada" + USERS,
                    new Modification(ModificationType.REPLACE, "userAccountControl", "512"));
        }
        assertThat(LoginLab.send(lab, "GET", "/vms", enabled, Map.of()).status()).isEqualTo(200);
    }

    @Test
    @Order(3)
    void usesNextServerAndTrustsOnlyMatchingCertificate() throws IOException {
        var good = "ldap://" + controller.address;
        change(
                Map.of(
                        "servers",
                        List.of(
                                "ldaps://" + controller.otherAddress,
                                "ldap://" + controller.otherAddress,
                                good + ":1",
                                good)));

        var results = test();
        assertThat(results.subList(0, 2))
                .allSatisfy(result -> assertThat(result).containsIgnoringCase("hostname"));
        assertThat(results.get(2)).contains("refused");
        assertThat(results.get(3)).contains("can log in");
        assertThat(logIn("dora@example.test", PASSWORD).status()).isEqualTo(200);

        change(
                Map.of(
                        "servers",
                        List.of(good, "ldaps://" + controller.address),
                        "caCertificate",
                        NullNode.getInstance()));
        assertThat(test()).allSatisfy(result -> assertThat(result).contains("set caCertificate"));
        assertThat(logIn("dora@example.test", PASSWORD).status()).isEqualTo(503);

        change(Map.of("caCertificate", controller.certificate(), "bindPassword", "wrong"));
        assertThat(test().getFirst()).contains("belay@example.test", "invalid credentials");
        assertThat(
                        LoginLab.send(
                                        lab,
                                        "PUT",
                                        PATH,
                                        adminToken,
                                        Map.of("bindPassword", "leaked\n"))
                                .body()
                                .toString())
                .contains("one line")
                .doesNotContain("leaked");
        change(Map.of("userAttribute", "objectClass"));
        assertThat(
                        LoginLab.send(lab, "POST", PATH + "/test?user=person", adminToken, Map.of())
                                .body()
                                .toString())
                .containsPattern("several users have this name: CN=.* and CN=");
        change(Map.of("userAttribute", "sAMAccountName"));
    }

    @Test
    @Order(4)
    void sessionsAndLocalAccountsWorkWhileDirectoryHangs() throws IOException {
        var session = logIn("dora@example.test", PASSWORD).token();
        controller.pause();

        assertThat(logIn("dora@example.test", PASSWORD).body().path("detail").asString())
                .contains("example.test is unavailable");
        assertThat(test()).hasSize(2).allSatisfy(result -> assertThat(result).contains("connect"));
        assertThat(LoginLab.send(lab, "GET", "/vms", session, Map.of()).status()).isEqualTo(200);
        assertThat(logIn("ada", "correct horse").status()).isEqualTo(200);

        controller.resume();
        change(Map.of("groups", List.of(Map.of("group", "CN=viewers" + USERS, "role", "viewer"))));
        assertThat(LoginLab.send(lab, "GET", "/vms", session, Map.of()).status()).isEqualTo(401);
        session = logIn("dora@example.test", PASSWORD).token();
        assertThat(
                        LoginLab.send(lab, "GET", "/session", session, Map.of())
                                .body()
                                .path("role")
                                .asString())
                .isEqualTo("VIEWER");
        LoginLab.send(lab, "DELETE", PATH, adminToken, Map.of());
        assertThat(LoginLab.send(lab, "GET", "/vms", session, Map.of()).status()).isEqualTo(401);
    }
}
