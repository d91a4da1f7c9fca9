package dev.belay.bench;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses a node's log. The node runs on this machine, so its timestamps are comparable with the
 * benchmark's clock.
 */
final class NodeLog {
    private static final Pattern SERVING_LINE =
            Pattern.compile("(\\S+) INFO .* (\\S+) \\S+ on \\S+ is now serving clients");

    private NodeLog() {}

    /**
     * Returns the time at which the VM began to serve clients from this node, ignoring log lines
     * before {@code since}.
     */
    static Optional<Instant> findServingStartTime(Stream<String> lines, String vm, Instant since) {
        return lines.map(SERVING_LINE::matcher)
                .filter(matcher -> matcher.matches() && matcher.group(2).equals(vm))
                .map(matcher -> LocalDateTime.parse(matcher.group(1)))
                .map(localTime -> localTime.atZone(ZoneId.systemDefault()).toInstant())
                .filter(time -> !time.isBefore(since.truncatedTo(ChronoUnit.MILLIS)))
                .findFirst();
    }
}
