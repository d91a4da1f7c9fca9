package dev.belay.system;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** Logs in to a lab's nodes. */
final class LoginLab {
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    private LoginLab() {}

    record Answer(int status, JsonNode body, String token) {}

    /**
     * Returns the invitation code of the admin ada. Only root on a node may create the first
     * account.
     */
    static String inviteFirstUser(Lab lab, String node) throws IOException {
        return sendAsRoot(lab, node, "POST", "/users", "{\"name\": \"ada\", \"role\": \"admin\"}")
                .required("word")
                .asString();
    }

    /** Root on a node needs no login. The request must succeed. */
    static JsonNode sendAsRoot(Lab lab, String node, String method, String path, String json)
            throws IOException {
        return Mappers.PLAIN.readTree(
                Script.run(
                        "ip",
                        "netns",
                        "exec",
                        lab.namespace(node),
                        "curl",
                        "--silent",
                        "--fail-with-body",
                        "--noproxy",
                        "*",
                        "--header",
                        "Content-Type: application/json",
                        "--request",
                        method,
                        "--data",
                        json,
                        lab.apiUri(node) + "/api/v1" + path));
    }

    /** Returns the code that an authenticator app shows at that time. */
    static String codeAt(String key, long epochSecond) throws IOException {
        return Script.run("oathtool", "--totp", "--base32", "--now=@" + epochSecond, key).strip();
    }

    /** Creates the admin ada with the password "correct horse", and returns a session token. */
    static String logInFirstAdmin(Lab lab) throws IOException {
        var body = Map.of("invitation", inviteFirstUser(lab, "alpha"), "password", "correct horse");
        return send(lab, "POST", "/session", "", body).token();
    }

    static void redeem(Browser browser, String invitation, String password) {
        browser.click("Use an invitation code");
        browser.fill("invitation", invitation);
        browser.fill("password", password);
        browser.click("Log in");
    }

    static void logIn(Browser browser, String name, String password) {
        browser.fill("name", name);
        browser.fill("password", password);
        browser.click("Log in");
    }

    /** An empty token sends none. The answer has the token of its session cookie. */
    static Answer send(Lab lab, String method, String path, String token, Map<String, ?> body)
            throws IOException {
        var request =
                HttpRequest.newBuilder(lab.apiUri("alpha").resolve("/api/v1" + path))
                        .timeout(Duration.ofSeconds(30))
                        .header("Content-Type", "application/json")
                        .method(
                                method,
                                HttpRequest.BodyPublishers.ofString(
                                        body.isEmpty()
                                                ? ""
                                                : Mappers.PLAIN.writeValueAsString(body)));
        if (!token.isEmpty()) {
            request.header("Authorization", "Bearer " + token);
        }
        var response =
                CLIENT.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString()).join();
        return new Answer(
                response.statusCode(),
                Mappers.PLAIN.readTree(response.body()),
                response.headers()
                        .firstValue("Set-Cookie")
                        .orElse("")
                        .replaceAll("^[^=]*=|;.*", ""));
    }
}
