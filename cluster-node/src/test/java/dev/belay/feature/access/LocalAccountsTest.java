package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.access.Role;
import dev.belay.http.TestNode;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LocalAccountsTest {
    private final TestNode node = new TestNode();
    private final LoginClient admin = LoginClient.withSession(node, "ada", Role.ADMIN);
    private final LoginClient viewer = LoginClient.withSession(node, "bob", Role.VIEWER);

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void metricsTokenReadsNothingElse() {
        var prometheus = new LoginClient(node);
        prometheus.useToken(
                admin.send("POST", "/tokens", "{name: prometheus, role: metrics, forSeconds: 600}")
                        .body()
                        .path("token")
                        .asString());

        assertThat(prometheus.get("/metrics").status()).isEqualTo(200);
        assertThat(List.of("/vms", "/events", "/vms/web/screenshot", "/session"))
                .allMatch(path -> prometheus.get(path).status() == 403);
        assertThat(viewer.get("/metrics").status()).isEqualTo(200);
        assertThat(admin.send("POST", "/users", "{name: eve, role: metrics}").detail())
                .contains("only for API tokens");
    }

    @Test
    void onlyAdminsSeeAccountEvents() {
        assertThat(admin.get("/events").body().toString()).contains("UserAdded", "ada");
        assertThat(viewer.get("/events").body().toString()).doesNotContain("UserAdded", "ada");
        assertThat(viewer.get("/events?name=accounts").body().path("events")).isEmpty();
    }

    @Test
    void newRoleAppliesToOpenSession() {
        assertThat(viewer.send("PATCH", "/users/bob", "role: admin").status()).isEqualTo(403);
        assertThat(admin.send("PATCH", "/users/bob", "{role: admin, vms: [web]}").detail())
                .contains("cannot be limited");

        var changed = admin.send("PATCH", "/users/bob", "{role: operator, vms: ['web*']}");

        assertThat(changed.body().path("warnings")).isEmpty();
        assertThat(viewer.get("/session").body().toString()).contains("OPERATOR", "web*");
    }

    @Test
    void warnsWhenLastAdminIsDemotedOrRemoved() {
        admin.send("PATCH", "/users/bob", "role: admin");
        assertThat(admin.send("DELETE", "/users/ada", "").body().path("warnings")).isEmpty();

        assertThat(
                        viewer.send("PATCH", "/users/bob", "role: viewer")
                                .body()
                                .path("warnings")
                                .toString())
                .contains("last local admin");
    }

    @Test
    void refusesCommonPasswordsAndKeepsInvitation() {
        assertThat(
                        List.of(
                                "password",
                                "P@ssw0rd1",
                                "qwertyuiop",
                                "12345678",
                                "a".repeat(200),
                                "carolina1",
                                "belay2027",
                                "Winter2026!"))
                .allMatch(password -> CommonPasswords.contains(password, "carolina"));
        assertThat(
                        List.of(
                                "correct horse",
                                "battery staple",
                                "a third one",
                                "kV8#tq2L",
                                "kV8tq2#!",
                                "Äpfel mögen Regen"))
                .noneMatch(password -> CommonPasswords.contains(password, "carolina"));
        var invitation = LoginClient.invite(node, "eve", Role.VIEWER);

        var refused =
                new LoginClient(node)
                        .sendWithPassword(
                                "POST",
                                "/session",
                                "{invitation: '%s', password: password}".formatted(invitation));

        assertThat(refused.detail()).contains("too common");
        assertThat(node.cluster.accounts().user("eve").orElseThrow().invitation()).isPresent();
        assertThat(
                        viewer.sendWithPassword(
                                        "PUT",
                                        "/session/password",
                                        "{password: correct horse, newPassword: iloveyou}")
                                .detail())
                .contains("too common");
    }
}
