package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.http.Json;
import dev.belay.input.PlainText;
import dev.belay.model.VmName;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** An alert as others get it. What people wrote in it has no line ends, and obeys nobody. */
final class AlertText {
    /** A command gets the text in a variable, for which systems have a limit. */
    private static final int MAX_VM_NAMES = 100;

    private static final int MAX_LINE_LENGTH = 500;

    private AlertText() {}

    /**
     * The concern as the API shows it, with {@code over} and a {@code text} for chat programs. The
     * same message has the same {@code begun}, and so has the one that it is over.
     */
    static String json(Alert alert) {
        var fields = Json.MAPPER.createObjectNode();
        fields.put("text", title(alert) + "\n" + body(alert));
        fields.put("over", alert.hasEnded());
        fields.put("occasion", alert.transition().name());
        fields.put("begun", alert.startedAt().toString());
        fields.set("concern", Json.MAPPER.valueToTree(alert.concern()));
        return Json.serialize(fields);
    }

    static String title(Alert alert) {
        return PlainText.maskControlCharacters(alert.title());
    }

    /** What others say, a mail server for example, in one line. */
    static String toSingleLine(String text) {
        var sanitized = PlainText.maskControlCharacters(text.strip().replaceAll("\\s+", " "));
        return sanitized.length() <= MAX_LINE_LENGTH ? sanitized : sanitized.substring(0, MAX_LINE_LENGTH) + "…";
    }

    /** For a mail's body. */
    static String body(Alert alert) {
        var concern = alert.concern();
        return alert.hasEnded()
                ? (alert.transition() == Alert.Transition.CLOSED
                                ? "Not fixed, but the affected VM, node or schedule was stopped or removed. Original problem: "
                                : "Resolved. Original problem: ")
                        + PlainText.maskControlCharacters(concern.explanation())
                : Stream.of(
                                PlainText.maskControlCharacters(concern.explanation()),
                                labeled("What to do", PlainText.maskControlCharacters(concern.remedy())),
                                labeled("Down", formatNames(concern.downVms())),
                                labeled("Not protected", formatNames(concern.unprotectedVms())))
                        .filter(line -> !line.isEmpty())
                        .collect(Collectors.joining("\n"));
    }

    private static String formatNames(List<VmName> vms) {
        var listedNames =
                vms.stream().limit(MAX_VM_NAMES).map(VmName::value).collect(Collectors.joining(", "));
        return vms.size() <= MAX_VM_NAMES
                ? listedNames
                : "%s and %d more".formatted(listedNames, vms.size() - MAX_VM_NAMES);
    }

    private static String labeled(String label, String text) {
        return text.isEmpty() ? "" : label + ": " + text;
    }
}
