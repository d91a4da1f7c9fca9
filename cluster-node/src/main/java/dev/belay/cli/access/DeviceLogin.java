package dev.belay.cli.access;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.input.PlainText;
import dev.belay.os.TimeMark;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Set;
import tools.jackson.databind.node.ObjectNode;

/** Logs in with OpenID Connect's device flow: the user confirms a code in any browser. */
final class DeviceLogin {
    private static final Duration SLOWDOWN = Duration.ofSeconds(5);

    private static final Set<String> PASSING_PROBLEMS =
            Set.of("too-many-requests", "provider-unavailable");

    private DeviceLogin() {}

    static ApiClient.LoginResult run(
            ApiClient client, String provider, ObjectNode poll, PrintWriter err)
            throws InterruptedException {
        var path = "/device-logins/" + ApiPaths.encode(provider);
        var device = client.sendWithoutBody("POST", path).body();
        err.println(
                PlainText.maskControlCharacters(
                        "Open %s in a browser, and confirm the code %s"
                                .formatted(
                                        device.path("url").asString(""),
                                        device.path("userCode").asString(""))));
        err.flush();
        poll.set("deviceCode", device.path("deviceCode"));
        var interval = Duration.ofSeconds(Math.max(1, device.path("intervalSeconds").asLong(0)));
        var deadline =
                TimeMark.after(Duration.ofSeconds(device.path("expiresInSeconds").asLong(0)));
        while (!deadline.hasPassed()) {
            Thread.sleep(interval);
            try {
                var result = client.logIn("PUT", path, ApiClient.Content.json(poll));
                if (!result.sessionToken().isEmpty()) {
                    return result;
                }
                if (result.body().path("slowDown").asBoolean(false)) {
                    interval = interval.plus(SLOWDOWN);
                }
            } catch (CliException e) {
                if (!PASSING_PROBLEMS.contains(e.code())) {
                    throw e;
                }
                interval = interval.plus(SLOWDOWN);
            }
        }
        throw new CliException("The code has expired.", "Run the command again.");
    }
}
