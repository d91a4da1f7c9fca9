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
    private static final int MOST_NAMES = 100;

    private static final int MOST_SAID = 500;

    private AlertText() {}

    /**
     * The concern as the API shows it, with {@code over} and a {@code text} for chat programs. The
     * same message has the same {@code begun}, and so has the one that it is over.
     */
    static String json(Alert alert) {
        var fields = Json.MAPPER.createObjectNode();
        fields.put("text", title(alert) + "\n" + plain(alert));
        fields.put("over", alert.over());
        fields.put("occasion", alert.occasion().name());
        fields.put("begun", alert.begun().toString());
        fields.set("concern", Json.MAPPER.valueToTree(alert.concern()));
        return Json.text(fields);
    }

    static String title(Alert alert) {
        return PlainText.marked(alert.title());
    }

    /** What others say, a mail server for example, in one line. */
    static String line(String text) {
        var plain = PlainText.marked(text.strip().replaceAll("\\s+", " "));
        return plain.length() <= MOST_SAID ? plain : plain.substring(0, MOST_SAID) + "…";
    }

    /** For a mail's body. */
    static String plain(Alert alert) {
        var concern = alert.concern();
        return alert.over()
                ? (alert.occasion() == Alert.Occasion.CLOSED
                                ? "Not fixed, but the affected VM, node or schedule was stopped or removed. Original problem: "
                                : "Resolved. Original problem: ")
                        + PlainText.marked(concern.why())
                : Stream.of(
                                PlainText.marked(concern.why()),
                                labelled("What to do", PlainText.marked(concern.todo())),
                                labelled("Down", names(concern.down())),
                                labelled("Not protected", names(concern.unprotected())))
                        .filter(line -> !line.isEmpty())
                        .collect(Collectors.joining("\n"));
    }

    private static String names(List<VmName> vms) {
        var some =
                vms.stream().limit(MOST_NAMES).map(VmName::value).collect(Collectors.joining(", "));
        return vms.size() <= MOST_NAMES
                ? some
                : "%s and %d more".formatted(some, vms.size() - MOST_NAMES);
    }

    private static String labelled(String label, String text) {
        return text.isEmpty() ? "" : label + ": " + text;
    }
}
