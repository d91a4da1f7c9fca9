package dev.belay.node;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * How long systemd waits for the node while the machine shuts down.
 *
 * @param extension how much longer that is than the four minutes that a shutdown always gets
 */
record ShutdownLimit(Duration extension) {
    private static final Duration MINIMUM = Duration.ofMinutes(4);

    /** The timeout of the shutdown phase in belay-defaults.conf. */
    private static final Duration MAXIMUM = Duration.ofHours(24);

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(3);
    private static final Pattern PART = Pattern.compile("\\b(\\d{1,4})(d|h|min|s)\\b");
    private static final Map<String, Long> SECONDS =
            Map.of("d", 86_400L, "h", 3600L, "min", 60L, "s", 1L);

    /** Asks systemd, which also cuts the whole reboot or power-off short. Blocks. */
    static ShutdownLimit ofThisMachine() {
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

    /** Takes the shortest of the time spans, one per line. Other text allows no extension. */
    static ShutdownLimit parse(String timeouts) {
        long shortest =
                timeouts.lines()
                        .filter(line -> !line.isBlank())
                        .mapToLong(ShutdownLimit::seconds)
                        .min()
                        .orElse(0);
        return new ShutdownLimit(
                Duration.ofSeconds(Math.clamp(shortest, MINIMUM.toSeconds(), MAXIMUM.toSeconds()))
                        .minus(MINIMUM));
    }

    private static long seconds(String span) {
        return span.equals("infinity")
                ? Long.MAX_VALUE
                : PART.matcher(span)
                        .results()
                        .mapToLong(part ->
                                Long.parseLong(part.group(1))
                                        * SECONDS.getOrDefault(part.group(2), 0L))
                        .sum();
    }
}
