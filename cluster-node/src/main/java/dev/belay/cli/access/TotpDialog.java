package dev.belay.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.common.Session;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/** Turns the user's two-factor login on or off, in a terminal. */
final class TotpDialog {
    private static final int QR_BORDER = 4;

    /** A scanner needs dark on light, whatever the terminal's colors are. */
    private static final String BLACK_ON_WHITE = "\u001b[30;107m";

    private static final String RESET = "\u001b[0m";

    private TotpDialog() {}

    static void enable(Session session) throws IOException, InterruptedException {
        var key = session.client().sendWithoutBody("POST", "/session/totp/key").body();
        if (Session.hasTerminal()) {
            qrLines(key.path("qr").valueStream().map(item -> item.asString("")).toList())
                    .forEach(line -> session.println(BLACK_ON_WHITE + line + RESET));
            session.out().flush();
        }
        session.report("Add this key to your authenticator app: " + key.path("key").asString(""));
        var body = askForProof().put("key", key.path("key").asString(""));
        var response = session.client().send("PUT", "/session/totp", ApiClient.Content.json(body));
        session.report(
                "Two-factor login is on. Keep these recovery codes safe. Each works once, and they are not shown again.");
        session.print(
                response,
                () ->
                        response.body()
                                .path("recoveryCodes")
                                .forEach(code -> session.println(code.asString(""))));
    }

    static void disable(Session session) throws IOException, InterruptedException {
        session.printSummary(
                session.client().post("/session/totp/disable", askForProof()),
                () -> "Two-factor login is off.");
    }

    private static ObjectNode askForProof() throws IOException {
        var stdin = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        return ApiClient.MAPPER
                .createObjectNode()
                .put("password", LoginCommand.readPassword(stdin, "Password: "))
                .put("code", LoginCommand.promptLine(stdin, "Code from the app: "));
    }

    /** Draws two rows of modules on each line, so that they are square. */
    static List<String> qrLines(List<String> rows) {
        var lines = new ArrayList<String>();
        for (int y = -QR_BORDER; y < rows.size() + QR_BORDER; y += 2) {
            var line = new StringBuilder();
            for (int x = -QR_BORDER; x < rows.size() + QR_BORDER; x++) {
                line.append(" ▀▄█".charAt(module(rows, x, y) + 2 * module(rows, x, y + 1)));
            }
            lines.add(line.toString());
        }
        return lines;
    }

    private static int module(List<String> rows, int x, int y) {
        return Math.min(x, y) >= 0 && Math.max(x, y) < rows.size() && rows.get(y).charAt(x) == '1'
                ? 1
                : 0;
    }
}
