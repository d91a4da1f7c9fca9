package dev.belay.decision;

import static java.util.stream.Collectors.toUnmodifiableMap;

import dev.belay.model.VmName;
import java.util.List;
import java.util.Map;

/**
 * A server's finding on whether it could start a VM.
 *
 * @param detail for users only: what prevents the start, or else a notice or nothing
 */
public record StartReport(boolean blocked, String detail) {
    public static final StartReport PASSED = passedWithNotice("");

    public static final StartReport TRIAL_START_PENDING =
            blockedBy("libvirt has not completed a trial start yet");

    public static StartReport passedWithNotice(String notice) {
        return new StartReport(false, notice);
    }

    public static StartReport blockedBy(String problem) {
        return new StartReport(true, problem);
    }

    public static StartReport of(List<String> problems) {
        return problems.isEmpty() ? PASSED : blockedBy(String.join(" ", problems));
    }

    /** Returns the reports in the form that the event API and Belay 0.4.0 use. */
    public static Map<VmName, String> toTexts(Map<VmName, StartReport> reports) {
        return reports.entrySet().stream()
                .collect(toUnmodifiableMap(Map.Entry::getKey, entry -> entry.getValue().text()));
    }

    private String text() {
        return blocked || detail.isEmpty() ? detail : "Notice: " + detail;
    }
}
