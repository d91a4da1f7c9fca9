package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.belay.decision.alert.Alert;
import dev.belay.feature.alert.WebhookClient.Payload;
import dev.belay.input.Mappers;
import java.io.IOException;
import java.net.URLEncoder;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Formats alerts as HTTP requests for the service behind a webhook URL. An alert reports that a
 * concern (a problem in the cluster) has arisen or been resolved.
 *
 * @param url empty if no webhook is configured
 * @param format the value of {@code belay.alerts.webhook-format}
 */
record Webhook(String url, String format) {
    static final Webhook NONE = new Webhook("", "auto");

    private static final ObjectMapper MAPPER = Mappers.PLAIN;

    /**
     * Just below Discord's limit of 2000 characters, which is the lowest among the supported
     * services.
     */
    private static final int MAX_TEXT_BYTES = 1900;

    private static final int MAX_TITLE_BYTES = 240;

    /**
     * The supported services. Auto-detection chooses the first service whose pattern matches the
     * URL's host and path.
     */
    private enum Service {
        SLACK("hooks\\.slack(-gov)?\\.com/services/.*|(\\w+\\.)?discord(app)?\\.com/.*/slack"),
        DISCORD("(\\w+\\.)?discord(app)?\\.com/.*"),
        TEAMS("[^/]*\\.(logic\\.azure|powerplatform|powerautomate)\\.(com|us)/.*"),
        GOOGLE_CHAT("chat\\.googleapis\\.com/.*"),
        NTFY("ntfy\\.[^/]*/.+"),
        UPTIME_KUMA(".*/api/push/\\w+"),
        JSON(".*");

        private final String urlPattern;

        Service(String urlPattern) {
            this.urlPattern = urlPattern;
        }
    }

    private Service service() {
        var hostAndPath =
                url.toLowerCase(Locale.ROOT)
                        .replaceFirst("^https?://([^/?#]*@)?", "")
                        .replaceFirst("[?#].*", "")
                        .replaceFirst(":\\d+/", "/");
        return format.equals("auto")
                ? Stream.of(Service.values())
                        .filter(service -> hostAndPath.matches(service.urlPattern))
                        .findFirst()
                        .orElseThrow()
                : Service.valueOf(format.toUpperCase(Locale.ROOT).replace('-', '_'));
    }

    /** Returns whether the service takes a {@link #statusPayload} instead of individual alerts. */
    boolean expectsPeriodicStatus() {
        return !url.isEmpty() && service() == Service.UPTIME_KUMA;
    }

    /** Returns a push request for Uptime Kuma, with the status "down" while any alert is open. */
    Payload statusPayload(List<Alert> openAlerts) {
        var text =
                openAlerts.isEmpty()
                        ? "OK"
                        : openAlerts.stream().map(AlertText::title).collect(joining("; "));
        return Payload.httpGet(
                "%s?status=%s&msg=%s"
                        .formatted(
                                url.replaceFirst("[?#].*", ""),
                                openAlerts.isEmpty() ? "up" : "down",
                                URLEncoder.encode(
                                        AlertText.truncate(text, MAX_TITLE_BYTES), UTF_8)));
    }

    /**
     * Returns the request for one alert. The chat formats disable mentions and link markup, because
     * the alert contains untrusted text from VMs and users.
     */
    Payload alertPayload(Alert alert) throws IOException {
        var title = AlertText.title(alert);
        var text =
                AlertText.truncate(
                        (title + "\n" + AlertText.body(alert)).replace("](", "] ("),
                        MAX_TEXT_BYTES);
        return switch (service()) {
            case JSON, UPTIME_KUMA -> jsonPayload(MAPPER.readTree(AlertText.json(alert)));
            case SLACK ->
                    jsonPayload(
                            Map.of(
                                    "text",
                                    text.replace("&", "&amp;")
                                            .replace("<", "&lt;")
                                            .replace(">", "&gt;")));
            case DISCORD ->
                    jsonPayload(
                            Map.of(
                                    "content",
                                    text,
                                    "allowed_mentions",
                                    Map.of("parse", List.of())));
            case GOOGLE_CHAT ->
                    jsonPayload(Map.of("text", text.replace('<', '‹').replace('>', '›')));
            case TEAMS -> jsonPayload(teamsCard(alert, text));
            case NTFY ->
                    new Payload(
                            url,
                            Map.of(
                                    "Content-Type",
                                    "text/plain; charset=UTF-8",
                                    "Title",
                                    AlertText.truncate(title, MAX_TITLE_BYTES)
                                            .replaceAll("[^ -~]", "?"),
                                    "Priority",
                                    !alert.isResolution() && alert.concern().needsAttention()
                                            ? "high"
                                            : "default"),
                            AlertText.truncate(AlertText.body(alert), MAX_TEXT_BYTES));
        };
    }

    private ObjectNode teamsCard(Alert alert, String text) throws IOException {
        // An auto-detected URL may belong to a custom Power Automate flow, so include the generic
        // JSON fields that Belay 0.2.0 sent.
        var message =
                format.equals("auto")
                        ? (ObjectNode) MAPPER.readTree(AlertText.json(alert))
                        : MAPPER.createObjectNode();
        var blocks =
                message.put("type", "message")
                        .putArray("attachments")
                        .addObject()
                        .put("contentType", "application/vnd.microsoft.card.adaptive")
                        .putNull("contentUrl")
                        .putObject("content")
                        .put("$schema", "http://adaptivecards.io/schemas/adaptive-card.json")
                        .put("type", "AdaptiveCard")
                        .put("version", "1.2")
                        .putArray("body");
        text.lines()
                .forEach(line ->
                        blocks.addObject()
                                .put("type", "TextBlock")
                                .put("text", line)
                                .put("wrap", true));
        ((ObjectNode) blocks.get(0)).put("weight", "Bolder");
        return message;
    }

    private Payload jsonPayload(Object body) throws IOException {
        return new Payload(
                url, Map.of("Content-Type", "application/json"), MAPPER.writeValueAsString(body));
    }
}
