package dev.belay.feature.alert;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.status.Concern;
import dev.belay.input.Mappers;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

class WebhookTest {
    /** An alert whose text is oversized and contains chat markup. */
    private static final Alert ALERT =
            new Alert(
                    Alert.Transition.OPENED,
                    Concern.notice(
                            "vm/web",
                            Concern.Kind.VM,
                            "web is down",
                            "<!channel> <users/all> [a](b) " + "€".repeat(5000),
                            ""),
                    Instant.EPOCH);

    private static JsonNode payloadBodyFor(String url) throws IOException {
        return Mappers.PLAIN.readTree(new Webhook(url, "auto").alertPayload(ALERT).body());
    }

    /** The first URL matches no known service, so it gets Belay's own JSON format. */
    @Test
    void payloadMatchesFormatAndSizeLimitOfEachService() throws IOException {
        assertThat(payloadBodyFor("https://chat.example.org/discord.com/1").propertyNames())
                .contains("text", "over", "begun", "concern");
        assertThat(payloadBodyFor("https://hooks.slack.com/services/T/B/x").path("text").asString())
                .contains("&lt;!channel&gt;");
        assertThat(payloadBodyFor("https://discord.com/api/webhooks/1/x/slack").has("text"))
                .isTrue();
        var discord = payloadBodyFor("https://discord.com/api/webhooks/1/x?wait=true");
        assertThat(discord.path("content").asString())
                .startsWith("web is down")
                .hasSizeLessThan(2000)
                .doesNotContain("](");
        assertThat(discord.at("/allowed_mentions/parse")).hasToString("[]");
        var google = payloadBodyFor("https://chat.googleapis.com/v1/spaces/A/messages?key=k");
        assertThat(google.propertyNames()).containsExactly("text");
        assertThat(google.toString()).doesNotContain("<users");
        var teams = payloadBodyFor("https://prod-1.westeurope.logic.azure.com:443/workflows/1");
        assertThat(teams.at("/attachments/0/content/type").asString()).isEqualTo("AdaptiveCard");
        assertThat(teams.at("/attachments/0/content/body/0/text").asString())
                .isEqualTo("web is down");
        var ntfy = new Webhook("https://push.example.org/belay", "ntfy").alertPayload(ALERT);
        assertThat(ntfy.headers()).containsEntry("Title", "web is down");
        assertThat(ntfy.body().getBytes(StandardCharsets.UTF_8).length).isBetween(1000, 4096);
    }

    @Test
    void uptimeKumaStatusIsDownWhileAlertIsOpen() {
        var kuma = new Webhook("http://kuma:3001/api/push/Ab1?status=up&msg=OK&ping=", "auto");
        assertThat(kuma.expectsPeriodicStatus()).isTrue();
        assertThat(kuma.statusPayload(List.of(ALERT)).url())
                .endsWith("/Ab1?status=down&msg=web+is+down");
        assertThat(kuma.statusPayload(List.of()).url()).endsWith("/Ab1?status=up&msg=OK");
    }

    @Test
    void sendsCredentialsAndRedactsSecretsInErrorResponse() throws Exception {
        var headers = new CompletableFuture<Headers>();
        var server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    headers.complete(exchange.getRequestHeaders());
                    exchange.getRequestBody().readAllBytes();
                    exchange.sendResponseHeaders(400, 0);
                    exchange.getResponseBody()
                            .write(
                                    ("content is missing\nat " + exchange.getRequestURI())
                                            .getBytes(StandardCharsets.UTF_8));
                    exchange.close();
                });
        server.start();
        try {
            var hook =
                    new Webhook(
                            "http://ada:p%40s+s@127.0.0.1:"
                                    + server.getAddress().getPort()
                                    + "/hook/0123456789ab",
                            "auto");
            assertThat(WebhookClient.send(hook.alertPayload(ALERT)))
                    .endsWith("400: content is missing at /hook/…");
            assertThat(headers.get().getFirst("Authorization")).isEqualTo("Basic YWRhOnBAcytz");
            assertThat(headers.get().containsKey("Upgrade")).isFalse();
        } finally {
            server.stop(0);
        }
    }
}
