package dev.belay.feature.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.TestNode;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SessionMoveTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private static String tokenOf(TestNode.Response response) {
        return response.raw()
                .headers()
                .firstValue("Set-Cookie")
                .orElseThrow()
                .replaceAll("^[^=]*=|;.*", "");
    }

    private boolean isValid(String token) {
        return node.cluster
                .accounts()
                .authenticate(Secrets.hashSecret(token), Instant.now())
                .isPresent();
    }

    private TestNode.Response move(String ticket) {
        return node.send(
                "POST",
                "/api/v1/session/move",
                "application/json",
                "{\"ticket\": \"%s\"}".formatted(ticket));
    }

    @Test
    void ticketMovesSessionOnceAndIsNoToken() {
        var body =
                "{\"invitation\": \"%s\", \"password\": \"correct horse\"}"
                        .formatted(node.inviteViewer("ada"));
        var login =
                PasswordLimit.waitOut(
                        () -> node.send("POST", "/api/v1/session", "application/json", body),
                        response -> response.raw().body());
        var token = tokenOf(login);
        var ticket = Secrets.ticketOf(token).orElseThrow();
        var storedHash = Secrets.hashSecret(token).hash();
        assertThat(List.of(ticket, "ticket " + ticket, storedHash)).noneMatch(this::isValid);
        assertThat(move(storedHash).status()).isEqualTo(401);

        var moved = move(ticket);

        assertThat(moved.body().path("end")).isEqualTo(login.body().path("end"));
        assertThat(isValid(tokenOf(moved))).isTrue();
        assertThat(isValid(token)).isFalse();
        assertThat(move(ticket).status()).isEqualTo(401);
    }
}
