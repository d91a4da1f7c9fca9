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
 * Reports memory and I/O pressure (Linux PSI): the percentage of time that all tasks were stalled,
 * averaged over five minutes. CPU pressure is ignored, because it is normal on a busy server.
 */
public final class PressureSensor implements Sensor {
    private static final Pattern ALL_TASKS_STALLED_LINE =
            Pattern.compile("^full .*\\bavg300=([0-9]{1,3}\\.[0-9]{1,2})\\b");

    /** The threshold is high because some stalling is normal on a busy server. */
    private static final double DEGRADED_STALL_PERCENT = 80;

    private final Path directory;

    public PressureSensor(Path fileSystemRoot) {
        this.directory = fileSystemRoot.resolve("proc/pressure");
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
        var stallPercent =
                KernelFiles.readText(directory.resolve(resource))
                        .flatMap(PressureSensor::parseStallPercent);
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
