package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

@Tag("console")
class AlertChannelTest {
    private static final String TOKEN = "hook-secret-12345";

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("alerts", options -> options);

    private final Lab lab = LAB.lab();

    @Test
    void webhookFromConsoleReportsLostServerWithoutRestart(@TempDir Path directory)
            throws IOException {
        var cluster = new ClusterDriver(lab);
        cluster.finishUpdate();
        var host = lab.apiUri("alpha").getHost().replaceFirst("[0-9]+$", "1");
        var received = new CopyOnWriteArrayList<String>();
        var receiver =
                HttpServer.create(
                        new InetSocketAddress(host, 0),
                        0,
                        "/" + TOKEN,
                        exchange -> {
                            received.add(
                                    new String(
                                            exchange.getRequestBody().readAllBytes(),
                                            StandardCharsets.UTF_8));
                            exchange.sendResponseHeaders(204, -1);
                            exchange.close();
                        });
        receiver.start();
        try (var browser = new Browser(directory)) {
            browser.emulateDisplay(Browser.DESKTOP_WIDTH, "light");
            browser.open(lab.apiUri("bravo").resolve("/#/admin"));
            browser.submitDialogAndAwaitClose(
                    "Add webhook",
                    "name",
                    "chat",
                    "url",
                    "http://%s:%d/%s".formatted(host, receiver.getAddress().getPort(), TOKEN));
            browser.submitDialogAndAwaitClose(
                    "Add email",
                    "name",
                    "ops",
                    "to",
                    "ops@example.org",
                    "server",
                    "localhost",
                    "user",
                    "belay",
                    "password",
                    TOKEN);
            browser.openAndSubmitDialog("Send test alert");
            browser.awaitText("dialog", "webhook:chat", "✓ sent", "mail:ops", "✕ failed");
            browser.click("Close");
            browser.saveScreenshots("alerts");
            assertThat(
                            cluster.belay("alert list")
                                    + cluster.belay("events --json")
                                    + Files.readString(lab.logFile("bravo")))
                    .contains("chat")
                    .doesNotContain(TOKEN);
            cluster.belay("alert remove ops");

            lab.cutPower("bravo");

            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(received).anyMatch(body -> body.contains("server/bravo")));
        } finally {
            receiver.stop(0);
        }
    }
}
