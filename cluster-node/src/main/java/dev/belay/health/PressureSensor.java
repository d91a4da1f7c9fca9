package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Tells for how much of the last five minutes all work stood still for want of memory, or of disks
 * (PSI). That some work waits for a processor is usual on a busy server.
 */
public final class PressureSensor implements Sensor {
    private static final Pattern ALL_TASKS_STALLED_LINE =
            Pattern.compile("^full .*\\bavg300=([0-9]{1,3}\\.[0-9]{1,2})\\b");

    /** From this percentage of the time on a server is called sick; less is usual on a busy one. */
    private static final double DEGRADED_STALL_PERCENT = 80;

    private final Path directory;

    public PressureSensor(Path root) {
        this.directory = root.resolve("proc/pressure");
    }

    @Override
    public String name() {
        return "pressure";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(10);
    }

    @Override
    public List<Component> poll() {
        return List.of(checkResource("io"), checkResource("memory"));
    }

    private Component checkResource(String resource) {
        var stallPercent = KernelFiles.readText(directory.resolve(resource)).flatMap(PressureSensor::parseStallPercent);
        if (stallPercent.isEmpty()) {
            return new Component(
                    Kind.PRESSURE,
                    resource,
                    Health.UNKNOWN,
                    "the kernel provides no pressure stall information (PSI)");
        }
        return stallPercent.get() >= DEGRADED_STALL_PERCENT
                ? new Component(
                        Kind.PRESSURE,
                        resource,
                        Health.DEGRADED,
                        "all tasks were stalled for %.0f%% of the last five minutes"
                                .formatted(stallPercent.get()))
                : new Component(Kind.PRESSURE, resource, Health.HEALTHY, "");
    }

    private static Optional<Double> parseStallPercent(String text) {
        return text.lines()
                .map(ALL_TASKS_STALLED_LINE::matcher)
                .filter(Matcher::find)
                .map(match -> Double.parseDouble(match.group(1)))
                .findFirst();
    }
}
