package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.Secret;
import dev.belay.http.Json;
import dev.belay.http.TestNode;
import java.time.Instant;
import java.util.Locale;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TotpTest {
    private final TestNode node = new TestNode();
    private final LoginClient ada = LoginClient.withSession(node, "ada", Role.ADMIN);
    private final Secret key =
            new Secret(ada.send("POST", "/session/totp/key", "").body().path("key").asString());
    private final long step = Instant.now().getEpochSecond() / 30;

    @AfterEach
    void close() {
        node.close();
    }

    private LoginClient.Answer enable(long codeStep) {
        return ada.sendWithPassword(
                "PUT",
                "/session/totp",
                "{password: correct horse, key: %s, code: '%s'}"
                        .formatted(key.value(), OneTimeCodes.codeAt(key, codeStep)));
    }

    private LoginClient.Answer logIn(String moreFields) {
        return new LoginClient(node)
                .sendWithPassword(
                        "POST",
                        "/session",
                        "{name: ada, password: correct horse, %s}".formatted(moreFields));
    }

    @Test
    void codesMatchRfc6238WithinOneStep() {
        var rfcKey = new Secret("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ");
        var time = Instant.ofEpochSecond(1_111_111_109);

        assertThat(OneTimeCodes.findStep(rfcKey, "081 804", time)).contains(37_037_036L);
        assertThat(OneTimeCodes.findStep(rfcKey, "081804", time.plusSeconds(30)))
                .contains(37_037_036L);
        assertThat(OneTimeCodes.findStep(rfcKey, "081804", time.plusSeconds(60))).isEmpty();
        assertThat(OneTimeCodes.findStep(rfcKey, "81804", time)).isEmpty();
    }

    @Test
    void eachCodeWorksOnceAndSecretsStayHidden() {
        assertThat(enable(step - 10).detail()).contains("incorrect");
        var recoveryCode = enable(step).body().path("recoveryCodes").get(0).asString();
        var nextCode = "code: '%s'".formatted(OneTimeCodes.codeAt(key, step + 1));

        assertThat(logIn("").problem()).isEqualTo("code-required");
        assertThat(logIn(nextCode).body().path("totp").asBoolean()).isTrue();
        assertThat(logIn(nextCode).detail()).contains("already used");
        assertThat(logIn("code: " + recoveryCode.toUpperCase(Locale.ROOT)).status()).isEqualTo(200);
        assertThat(logIn("code: " + recoveryCode).detail()).contains("already used");
        assertThat(
                        node.cluster.state(Singletons.SECOND_FACTORS)
                                + Json.serialize(node.cluster.state(Singletons.SECOND_FACTORS)))
                .contains("ada")
                .doesNotContain(key.value(), OneTimeCodes.hashRecoveryCode(recoveryCode).hash());
    }

    @Test
    void requirementAllowsOnlySetupAndEndsOlderSessions() {
        var otherSession = new LoginClient(node);
        otherSession.sendWithPassword("POST", "/session", "{name: ada, password: correct horse}");
        var script = new LoginClient(node);
        script.useToken(
                ada.send("POST", "/tokens", "{name: script, role: viewer, forSeconds: 600}")
                        .body()
                        .path("token")
                        .asString());

        ada.send("PUT", "/totp-requirement", "");

        assertThat(ada.get("/vms").problem()).isEqualTo("totp-required");
        assertThat(ada.send("DELETE", "/totp-requirement", "").problem())
                .isEqualTo("totp-required");
        assertThat(script.get("/vms").status()).isEqualTo(200);
        assertThat(enable(step).status()).isEqualTo(200);
        assertThat(ada.get("/vms").status()).isEqualTo(200);
        assertThat(otherSession.get("/vms").status()).isEqualTo(401);
    }

    @Test
    void guessingIsLimitedAndResetRemovesKey() {
        enable(step);
        var wrongCode = "code: '%s'".formatted(OneTimeCodes.codeAt(key, step - 10));
        for (int i = 0; i < 5; i++) {
            assertThat(logIn(wrongCode).detail()).contains("incorrect");
        }
        assertThat(logIn(wrongCode).detail()).contains("Too many failed logins");

        var invitation = ada.send("POST", "/users/ada/reset", "").body().path("word").asString();
        var login =
                new LoginClient(node)
                        .sendWithPassword(
                                "POST",
                                "/session",
                                "{invitation: '%s', password: battery staple}"
                                        .formatted(invitation));

        assertThat(login.status()).isEqualTo(200);
        assertThat(node.cluster.state(Singletons.SECOND_FACTORS).factors()).isEmpty();
    }
}
