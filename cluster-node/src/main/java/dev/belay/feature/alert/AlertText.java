package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.belay.decision.alert.Alert;
import dev.belay.http.Json;
import dev.belay.input.PlainText;
import dev.belay.model.VmName;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.List;
import java.util.stream.Stream;

/**
 * Formats alerts for delivery. An alert reports a concern, which is a problem that needs an
 * administrator's attention. Control characters in titles and bodies are masked, so that
 * user-supplied text cannot inject line breaks or escape sequences.
 */
final class AlertText {
    /**
     * Keeps an alert's body short, because the body is passed to the alert command in an
     * environment variable.
     */
    private static final int MAX_VM_NAMES = 100;

    private static final int MAX_LINE_LENGTH = 500;

    private AlertText() {}

    /**
     * Returns the alert as JSON. The {@code text} field is for chat services. The {@code begun}
     * field holds the time when the problem started. It has the same value in every message about
     * that problem, including the resolution.
     */
    static String json(Alert alert) {
        var fields = Json.MAPPER.createObjectNode();
        fields.put("text", title(alert) + "\n" + body(alert));
        fields.put("over", alert.isResolution());
        fields.put("occasion", alert.transition().name());
        fields.put("begun", alert.startedAt().toString());
        fields.set("concern", Json.MAPPER.valueToTree(alert.concern()));
        return Json.serialize(fields);
    }

    static String title(Alert alert) {
        return PlainText.maskControlCharacters(alert.title());
    }

    /** Sanitizes and truncates external text, such as a mail server's response. */
    static String toSingleLine(String text) {
        var sanitized = PlainText.maskControlCharacters(text.strip().replaceAll("\\s+", " "));
        return sanitized.length() <= MAX_LINE_LENGTH
                ? sanitized
                : sanitized.substring(0, MAX_LINE_LENGTH) + "…";
    }

    static String body(Alert alert) {
        var concern = alert.concern();
        return alert.isResolution()
                ? (alert.transition() == Alert.Transition.CLOSED
                                ? "Not fixed, but the affected VM, node, part or schedule was stopped or removed. The problem was: "
                                : "Resolved. The problem was: ")
                        + PlainText.maskControlCharacters(concern.explanation())
                        + (concern.affectedVms().isEmpty()
                                ? ""
                                : "\nAffected: " + formatNames(concern.affectedVms()))
                : Stream.of(
                                PlainText.maskControlCharacters(concern.explanation()),
                                labeled(
                                        "What to do",
                                        PlainText.maskControlCharacters(concern.remedy())),
                                labeled("Down or unknown", formatNames(concern.downVms())),
                                labeled("Not protected", formatNames(concern.unprotectedVms())))
                        .filter(line -> !line.isEmpty())
                        .collect(joining("\n"));
    }

    private static String formatNames(List<VmName> vms) {
        var listedNames =
                vms.stream().limit(MAX_VM_NAMES).map(VmName::value).collect(joining(", "));
        return vms.size() <= MAX_VM_NAMES
                ? listedNames
                : "%s and %d more".formatted(listedNames, vms.size() - MAX_VM_NAMES);
    }

    private static String labeled(String label, String text) {
        return text.isEmpty() ? "" : label + ": " + text;
    }

    /**
     * Returns the title and the body on one line, so that a receiver's log has one entry for them.
     */
    static String oneLine(Alert alert) {
        return title(alert) + ". " + bodyLine(alert);
    }

    static String bodyLine(Alert alert) {
        return body(alert).replaceAll("(?<![.!?])\n", ". ").replace('\n', ' ');
    }

    /** Also masks Unicode's line and paragraph separators, which some log viewers honor. */
    static String withoutLineBreaks(String text) {
        return PlainText.maskControlCharacters(text).replace('\u2028', '?').replace('\u2029', '?');
    }

    /** Cuts at a character's boundary. The ellipsis adds three bytes. */
    static String truncate(String text, int maxBytes) {
        var input = CharBuffer.wrap(text);
        UTF_8.newEncoder().encode(input, ByteBuffer.allocate(maxBytes), true);
        return input.hasRemaining() ? text.substring(0, input.position()) + "…" : text;
    }
}
