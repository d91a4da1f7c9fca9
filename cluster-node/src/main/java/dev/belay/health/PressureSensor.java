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
    private static final Pattern FULL =
            Pattern.compile("^full .*\\bavg300=([0-9]{1,3}\\.[0-9]{1,2})\\b");

    /** From this percentage of the time on a server is called sick; less is usual on a busy one. */
    private static final double EXTREME = 80;

    private final Path folder;

    public PressureSensor(Path root) {
        this.folder = root.resolve("proc/pressure");
    }

    @Override
    public String name() {
        return "pressure";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(10);
    }

    @Override
    public List<Component> look() {
        return List.of(look("io"), look("memory"));
    }

    private Component look(String what) {
        var share = KernelFiles.text(folder.resolve(what)).flatMap(PressureSensor::share);
        if (share.isEmpty()) {
            return new Component(
                    Kind.PRESSURE,
                    what,
                    Health.UNKNOWN,
                    "the kernel provides no pressure stall information (PSI)");
        }
        return share.get() >= EXTREME
                ? new Component(
                        Kind.PRESSURE,
                        what,
                        Health.DEGRADED,
                        "all tasks were stalled for %.0f%% of the last five minutes"
                                .formatted(share.get()))
                : new Component(Kind.PRESSURE, what, Health.HEALTHY, "");
    }

    private static Optional<Double> share(String text) {
        return text.lines()
                .map(FULL::matcher)
                .filter(Matcher::find)
                .map(found -> Double.parseDouble(found.group(1)))
                .findFirst();
    }
}
