package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * How hot processors, memory and drives are, by the limits that they tell themselves. Other inputs
 * of a board are often connected to nothing, and then read anything.
 */
public final class TemperatureSensor implements Sensor {
    private static final Set<String> CHIPS =
            Set.of("coretemp", "k10temp", "zenpower", "jc42", "spd5118", "nvme", "drivetemp");

    /**
     * To processors and memory, the maximum is where all cooling should be on: many are as hot as
     * that whenever they work. So only what is critical to them counts.
     */
    private static final Set<String> COOLED_AT_MAXIMUM =
            Set.of("coretemp", "k10temp", "zenpower", "jc42", "spd5118");

    /**
     * Lower limits, in thousandths of a degree, are not believed: makers write any number where
     * they have none.
     */
    private static final long LEAST_LIMIT = 40_000;

    private static final long HIGHEST_LIMIT = 150_000;

    private final Path chips;

    public TemperatureSensor(Path root) {
        this.chips = root.resolve("sys/class/hwmon");
    }

    @Override
    public String name() {
        return "temperature";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(10);
    }

    @Override
    public List<Component> look() {
        var seen =
                KernelFiles.in(chips).stream()
                        .filter(chip ->
                                KernelFiles.text(chip.resolve("name"))
                                        .filter(CHIPS::contains)
                                        .isPresent())
                        .map(TemperatureSensor::look)
                        .toList();
        return seen.isEmpty()
                ? List.of(
                        new Component(
                                Kind.TEMPERATURE,
                                "",
                                Health.UNKNOWN,
                                "the kernel provides no temperature readings (hwmon)"))
                : seen;
    }

    private static Component look(Path chip) {
        var name = name(chip);
        return KernelFiles.in(chip).stream()
                .filter(file -> KernelFiles.name(file).matches("temp[0-9]+_input"))
                .flatMap(input -> look(chip, name, input).stream())
                .max(Comparator.comparing(Component::health))
                .orElseGet(() ->
                        new Component(
                                Kind.TEMPERATURE,
                                name,
                                Health.UNKNOWN,
                                "the sensor reports no temperature or no limit"));
    }

    private static Optional<Component> look(Path chip, String name, Path input) {
        var file = KernelFiles.name(input);
        var prefix = file.substring(0, file.indexOf('_') + 1);
        var critical = limit(chip.resolve(prefix + "crit"));
        var highest =
                KernelFiles.text(chip.resolve("name"))
                                .filter(COOLED_AT_MAXIMUM::contains)
                                .isPresent()
                        ? Optional.<Long>empty()
                        : limit(chip.resolve(prefix + "max"));
        if (critical.isEmpty() && highest.isEmpty()) {
            return Optional.empty();
        }
        return KernelFiles.number(input)
                .map(now -> {
                    if (critical.filter(limit -> now >= limit).isPresent()) {
                        return hot(name, Health.FAILED, now, critical.get(), "critical");
                    }
                    return highest.filter(limit -> now > limit).isPresent()
                            ? hot(name, Health.DEGRADED, now, highest.get(), "the maximum")
                            : new Component(Kind.TEMPERATURE, name, Health.HEALTHY, "");
                });
    }

    private static Component hot(String name, Health health, long now, long limit, String what) {
        return new Component(
                Kind.TEMPERATURE,
                name,
                health,
                "the temperature is %d °C (%d °C is %s)".formatted(now / 1000, limit / 1000, what));
    }

    private static Optional<Long> limit(Path file) {
        return KernelFiles.number(file)
                .filter(limit -> limit >= LEAST_LIMIT && limit <= HIGHEST_LIMIT);
    }

    /**
     * A name that lasts: the kernel numbers chips anew at each boot, but not what they belong to.
     */
    private static String name(Path chip) {
        var kind = KernelFiles.text(chip.resolve("name")).orElse("");
        try {
            var device = KernelFiles.name(chip.resolve("device").toRealPath());
            return device.startsWith(kind) ? device : kind + " " + device;
        } catch (IOException e) {
            return kind + " " + KernelFiles.name(chip);
        }
    }
}
