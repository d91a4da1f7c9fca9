package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.alert.Alert;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.TaskState;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A message in the format of RFC 5424.
 *
 * @param type its MSGID
 * @param fields its structured data
 */
record SyslogMessage(
        Instant at,
        int severity,
        String type,
        List<Map.Entry<String, String>> fields,
        String text) {
    /** Receivers should accept this much, and some split a longer message into two entries. */
    static final int MAX_BYTES = 2048;

    static final Map<String, Integer> FACILITIES =
            Map.of(
                    "daemon", 3, "local0", 16, "local1", 17, "local2", 18, "local3", 19, "local4",
                    20, "local5", 21, "local6", 22, "local7", 23);

    private static final int CRITICAL = 2;
    private static final int WARNING = 4;
    private static final int NOTICE = 5;
    private static final int INFORMATIONAL = 6;
    private static final int MAX_FIELD_BYTES = 120;
    private static final int ELLIPSIS_BYTES = 3;
    private static final char BYTE_ORDER_MARK = 0xfeff;

    static SyslogMessage of(Alert alert, Instant now) {
        var concern = alert.concern();
        int severity =
                alert.isResolution()
                        ? NOTICE
                        : switch (concern.urgency()) {
                            case NOW -> CRITICAL;
                            case SOON -> WARNING;
                            case NONE -> NOTICE;
                        };
        return new SyslogMessage(
                now,
                severity,
                "alert",
                List.of(
                        field("id", concern.id()),
                        field("occasion", alert.transition()),
                        field("urgency", concern.urgency()),
                        field("begun", alert.startedAt())),
                AlertText.oneLine(alert));
    }

    static SyslogMessage of(Activity activity) {
        return new SyslogMessage(
                activity.at(),
                activity.result() == TaskState.FAILED ? WARNING : INFORMATIONAL,
                "activity",
                List.of(
                        field("id", activity.id()),
                        field("user", activity.user().orElse("")),
                        field("subject", activity.subject()),
                        field("name", activity.name()),
                        field("result", activity.result())),
                "%s: %s (%s)%s"
                        .formatted(
                                activity.user().orElse("Belay"),
                                activity.text(),
                                activity.result().name().toLowerCase(Locale.ROOT),
                                activity.detail().isEmpty() ? "" : ". " + activity.detail()));
    }

    /** Returns a message about the forwarding of the activity log itself. */
    static SyslogMessage aboutActivity(String text, Instant now) {
        return new SyslogMessage(now, NOTICE, "activity", List.of(), text);
    }

    private static Map.Entry<String, String> field(String name, Object value) {
        return Map.entry(name, value.toString());
    }

    /** Returns the message behind its length (RFC 5425), so that no text can end it. */
    byte[] toFrame(String facility, String host) {
        var header =
                "<%d>1 %s %s belay - %s [belay@%s%s] %c"
                        .formatted(
                                FACILITIES.getOrDefault(facility, 0) * 8 + severity,
                                at.truncatedTo(ChronoUnit.MILLIS),
                                host,
                                type,
                                SnmpSender.ENTERPRISE,
                                fields.stream()
                                        .map(field ->
                                                " %s=\"%s\""
                                                        .formatted(
                                                                field.getKey(),
                                                                escape(field.getValue())))
                                        .collect(Collectors.joining()),
                                BYTE_ORDER_MARK);
        var message =
                header
                        + AlertText.truncate(
                                AlertText.withoutLineBreaks(text),
                                MAX_BYTES - ELLIPSIS_BYTES - header.getBytes(UTF_8).length);
        return (message.getBytes(UTF_8).length + " " + message).getBytes(UTF_8);
    }

    private static String escape(String value) {
        return AlertText.truncate(AlertText.withoutLineBreaks(value), MAX_FIELD_BYTES)
                .replaceAll("[\"\\\\\\]]", "\\\\$0");
    }
}
