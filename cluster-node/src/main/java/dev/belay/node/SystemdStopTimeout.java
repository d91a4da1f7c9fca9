package dev.belay.node;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * How long systemd waits for the node to stop during a machine shutdown. This time limit is assumed
 * to be at least four minutes.
 *
 * @param extraTime the part of the limit that exceeds those four minutes
 */
record SystemdStopTimeout(Duration extraTime) {
    private static final Duration MIN_LIMIT = Duration.ofMinutes(4);

    /** Matches the timeout of Belay's coordinated shutdown phase in belay-defaults.conf. */
    private static final Duration MAX_LIMIT = Duration.ofHours(24);

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(3);
    private static final Pattern AMOUNT_WITH_UNIT = Pattern.compile("\\b(\\d{1,4})(d|h|min|s)\\b");
    private static final Map<String, Long> SECONDS_PER_UNIT =
            Map.of("d", 86_400L, "h", 3600L, "min", 60L, "s", 1L);

    /**
     * Reads the limit from systemd. It is the shortest of three timeouts: those of the node's
     * service, the reboot job and the power-off job. This method blocks.
     */
    static SystemdStopTimeout ofThisMachine() {
        return parse(
                Tool.run(
                                QUERY_TIMEOUT,
                                List.of(
                                        "systemctl",
                                        "show",
                                        "--property=TimeoutStopUSec,JobTimeoutUSec",
                                        "--value",
                                        "belay-node.service",
                                        "reboot.target",
                                        "poweroff.target"))
                        .output());
    }

    /**
     * Parses one time span per line and uses the shortest. Unparsable text results in the minimum
     * limit.
     */
    static SystemdStopTimeout parse(String timeouts) {
        long shortestSeconds =
                timeouts.lines()
                        .filter(line -> !line.isBlank())
                        .mapToLong(SystemdStopTimeout::parseSeconds)
                        .min()
                        .orElse(0);
        return new SystemdStopTimeout(
                Duration.ofSeconds(
                                Math.clamp(
                                        shortestSeconds,
                                        MIN_LIMIT.toSeconds(),
                                        MAX_LIMIT.toSeconds()))
                        .minus(MIN_LIMIT));
    }

    private static long parseSeconds(String span) {
        return span.equals("infinity")
                ? Long.MAX_VALUE
                : AMOUNT_WITH_UNIT
                        .matcher(span)
                        .results()
                        .mapToLong(match ->
                                Long.parseLong(match.group(1))
                                        * SECONDS_PER_UNIT.getOrDefault(match.group(2), 0L))
                        .sum();
    }
}
