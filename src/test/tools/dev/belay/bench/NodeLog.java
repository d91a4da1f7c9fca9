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
    private static final Pattern HEARD =
            Pattern.compile("(\\S+) INFO .* (\\S+) \\S+ on \\S+ is now serving clients");

    private NodeLog() {}

    /** When the second copy of the VM was let out, its guest running; to the millisecond. */
    static Optional<Instant> heard(Stream<String> lines, String vm, Instant since) {
        return lines.map(HEARD::matcher)
                .filter(line -> line.matches() && line.group(2).equals(vm))
                .map(line -> LocalDateTime.parse(line.group(1)))
                .map(local -> local.atZone(ZoneId.systemDefault()).toInstant())
                .filter(at -> !at.isBefore(since.truncatedTo(ChronoUnit.MILLIS)))
                .findFirst();
    }
}
