package dev.belay.feature.access;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Permissions;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecretHash;
import dev.belay.http.Caller;
import dev.belay.http.Json;
import dev.belay.http.TestNode;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import tools.jackson.databind.JsonNode;

/** Sends requests as one user would from another machine. */
final class LoginClient {
    static final String PASSWORD = "correct horse";

    private static final SecretHash PASSWORD_HASH =
            new SecretHash(PasswordHash.hashAndEncode(PASSWORD, new byte[PasswordHash.SALT_BYTES]));

    private final TestNode node;
    private String token = "";

    LoginClient(TestNode node) {
        this.node = node;
    }

    record Answer(int status, JsonNode body) {
        String problem() {
            return body.path("type").asString().replace("urn:belay:problem:", "");
        }

        String detail() {
            return body.path("detail").asString();
        }
    }

    void useToken(String newToken) {
        token = newToken;
    }

    Answer get(String path) {
        return send("GET", path, "");
    }

    /** The body is YAML. A session cookie in the response replaces the token. */
    Answer send(String method, String path, String body) {
        var request =
                HttpRequest.newBuilder(node.uri().resolve("/api/v1" + path))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .header("Content-Type", "application/yaml")
                        .header("X-Forwarded-For", "192.0.2.7");
        if (!token.isEmpty()) {
            request.header("Authorization", "Bearer " + token);
        }
        var response =
                node.client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString()).join();
        response.headers()
                .firstValue("Set-Cookie")
                .ifPresent(cookie -> token = cookie.replaceAll("^[^=]*=|;.*", ""));
        boolean isJson = response.headers().firstValue("Content-Type").orElse("").contains("json");
        return new Answer(
                response.statusCode(),
                isJson ? Json.MAPPER.readTree(response.body()) : Json.MAPPER.nullNode());
    }

    /** Adds a user as root, and returns the invitation code. */
    static String invite(TestNode node, String name, Role role) {
        var code = Secrets.newInvitationCode();
        var input =
                new AccessInput.AddUser(
                        name, new Permissions(role, List.of()), Secrets.hashInvitation(code));
        node.cluster.request(input, Caller.ROOT.auditRecord(input));
        return code;
    }

    /** Adds a user who has a session, without the cost and rate limit of hashing a password. */
    static LoginClient withSession(TestNode node, String name, Role role) {
        var client = new LoginClient(node);
        client.token = Secrets.newToken();
        var input =
                new AccessInput.ChoosePassword(
                        Secrets.hashInvitation(invite(node, name, role)),
                        PASSWORD_HASH,
                        "test",
                        Secrets.hashSecret(client.token));
        node.cluster.request(input, Caller.ROOT.auditRecord(input));
        return client;
    }

    Answer sendWithPassword(String method, String path, String body) {
        return PasswordLimit.waitOut(() -> send(method, path, body), Answer::detail);
    }
}
