package dev.belay.judge;

import dev.belay.judge.ChaosHistory.VmDiskCopy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks that no acknowledged write is lost during a chaos test. Clients send lines of text to a
 * guest, which appends each line to its disk and replies with the line number. Each acknowledged
 * line must appear exactly once in every copy of the disk, at that line number, unless the VM was
 * reverted to an earlier snapshot. An unacknowledged line may appear at most once.
 */
final class NoLostWritesRule implements HistoryRule {
    private static final String NAME = "no acknowledged write is lost";
    private static final String ERROR_PREFIX = "error:";

    @Override
    public List<Violation> check(ChaosHistory history) {
        var violations = new ArrayList<Violation>();
        history.diskDumps()
                .forEach((diskCopy, lines) -> {
                    var requestsByText = new HashMap<String, ClientRequest>();
                    history.requests().stream()
                            .filter(request -> request.port() == ClientRequest.DISK_PORT)
                            .filter(request -> request.vm().equals(diskCopy.vm()))
                            .forEach(request -> requestsByText.put(request.text(), request));
                    var checker =
                            new DiskCopyChecker(
                                    diskCopy,
                                    lines,
                                    history.initialLineCounts().getOrDefault(diskCopy.vm(), 0L),
                                    requestsByText,
                                    history.endedAt(),
                                    violations);
                    checker.checkAcknowledgedLines(history.reverts());
                    checker.checkNoUnexpectedLines();
                    checker.checkOrder();
                });
        return violations;
    }

    private record DiskCopyChecker(
            VmDiskCopy diskCopy,
            Map<Long, String> lines,
            long initialLineCount,
            Map<String, ClientRequest> requestsByText,
            long runEndedAt,
            List<Violation> violations) {

        void checkAcknowledgedLines(List<RecordedRevert> reverts) {
            for (var request : requestsByText.values()) {
                request.reply()
                        .filter(reply -> !reply.text().startsWith(ERROR_PREFIX))
                        .ifPresent(reply -> {
                            long lineNumber = Long.parseLong(reply.text());
                            var storedText = lines.getOrDefault(lineNumber, "nothing");
                            boolean isStored = storedText.equals(request.text());
                            if (isStored
                                    && reverts.stream()
                                            .anyMatch(revert ->
                                                    revert.mustDiscard(request, reply.at()))) {
                                report(
                                        reply.at(),
                                        "line %d, '%s', survived a revert"
                                                .formatted(lineNumber, storedText));
                            }
                            if (!isStored
                                    && reverts.stream()
                                            .noneMatch(revert ->
                                                    revert.mayDiscard(request, reply.at()))) {
                                report(
                                        reply.at(),
                                        "line %d was acknowledged as '%s', but the disk has %s"
                                                .formatted(lineNumber, request.text(), storedText));
                            }
                        });
            }
        }

        void checkNoUnexpectedLines() {
            Set<String> seen = new HashSet<>();
            lines.forEach((lineNumber, text) -> {
                if (lineNumber <= initialLineCount) {
                    return;
                }
                if (!requestsByText.containsKey(text)) {
                    report(runEndedAt, "line %d, '%s', was never sent".formatted(lineNumber, text));
                } else if (!seen.add(text)) {
                    report(runEndedAt, "line %d, '%s', is duplicated".formatted(lineNumber, text));
                }
            });
        }

        /**
         * Checks that if line A was acknowledged before line B was sent, A is stored before B. The
         * loop walks backward and tracks the earliest acknowledgment among the lines that are
         * stored later.
         */
        void checkOrder() {
            long earliestAckAt = Long.MAX_VALUE;
            var earliestAckText = "";
            for (var text : List.copyOf(lines.values()).reversed()) {
                var request = requestsByText.get(text);
                if (request == null) {
                    continue;
                }
                if (earliestAckAt < request.sentAt()) {
                    report(
                            request.sentAt(),
                            "'%s' is stored before '%s', but was sent after that line was acknowledged"
                                    .formatted(text, earliestAckText));
                }
                long ackAt = request.reply().map(ClientRequest.Reply::at).orElse(Long.MAX_VALUE);
                if (ackAt < earliestAckAt) {
                    earliestAckAt = ackAt;
                    earliestAckText = text;
                }
            }
        }

        private void report(long at, String message) {
            violations.add(
                    new Violation(
                            NAME,
                            at,
                            diskCopy.vm(),
                            "disk on %s: %s".formatted(diskCopy.server(), message)));
        }
    }
}
