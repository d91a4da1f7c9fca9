package dev.belay.bench;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** What a node of the lab writes into its log, by the clock that it shares with the benchmark. */
final class NodeLog {
    private static final Pattern SERVING_LINE =
            Pattern.compile("(\\S+) INFO .* (\\S+) \\S+ on \\S+ is now serving clients");

    private NodeLog() {}

    /** When the second copy of the VM was let out, its guest running; to the millisecond. */
    static Optional<Instant> findServingTime(Stream<String> lines, String vm, Instant since) {
        return lines.map(SERVING_LINE::matcher)
                .filter(matcher -> matcher.matches() && matcher.group(2).equals(vm))
                .map(matcher -> LocalDateTime.parse(matcher.group(1)))
                .map(localTime -> localTime.atZone(ZoneId.systemDefault()).toInstant())
                .filter(time -> !time.isBefore(since.truncatedTo(ChronoUnit.MILLIS)))
                .findFirst();
    }
}
