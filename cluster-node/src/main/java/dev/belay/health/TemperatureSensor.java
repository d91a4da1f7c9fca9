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
 * Compares the temperatures of CPUs, memory and drives with the limits that these devices report.
 * The mainboard's own temperature inputs are ignored, because they are often unconnected and return
 * arbitrary values.
 */
public final class TemperatureSensor implements Sensor {
    private static final Set<String> SUPPORTED_CHIPS =
            Set.of("coretemp", "k10temp", "zenpower", "jc42", "spd5118", "nvme", "drivetemp");

    /**
     * CPU and memory chips, for which only the critical limit is checked. Their "max" limit merely
     * calls for full cooling, and many chips reach it under normal load.
     */
    private static final Set<String> CRITICAL_ONLY_CHIPS =
            Set.of("coretemp", "k10temp", "zenpower", "jc42", "spd5118");

    /**
     * A limit outside this range is ignored, because devices without a real limit report arbitrary
     * values.
     */
    private static final long MIN_LIMIT_MILLIDEGREES = 40_000;

    private static final long MAX_LIMIT_MILLIDEGREES = 150_000;

    private final Path hwmonDir;

    public TemperatureSensor(Path root) {
        this.hwmonDir = root.resolve("sys/class/hwmon");
    }

    @Override
    public String name() {
        return "temperature";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(10);
    }

    @Override
    public List<Component> poll() {
        var components =
                KernelFiles.list(hwmonDir).stream()
                        .filter(chipDir ->
                                KernelFiles.readText(chipDir.resolve("name"))
                                        .filter(SUPPORTED_CHIPS::contains)
                                        .isPresent())
                        .map(TemperatureSensor::checkChip)
                        .toList();
        return components.isEmpty()
                ? List.of(
                        new Component(
                                Kind.TEMPERATURE,
                                "",
                                Health.UNKNOWN,
                                "the kernel provides no temperature readings (hwmon)"))
                : components;
    }

    private static Component checkChip(Path chipDir) {
        var name = stableName(chipDir);
        return KernelFiles.list(chipDir).stream()
                .filter(file -> KernelFiles.fileName(file).matches("temp[0-9]+_input"))
                .flatMap(inputFile -> checkInput(chipDir, name, inputFile).stream())
                .max(Comparator.comparing(Component::health))
                .orElseGet(() ->
                        new Component(
                                Kind.TEMPERATURE,
                                name,
                                Health.UNKNOWN,
                                "the sensor reports no temperature or no limit"));
    }

    private static Optional<Component> checkInput(Path chipDir, String name, Path inputFile) {
        var fileName = KernelFiles.fileName(inputFile);
        var prefix = fileName.substring(0, fileName.indexOf('_') + 1);
        var critical = readLimit(chipDir.resolve(prefix + "crit"));
        var maximum =
                KernelFiles.readText(chipDir.resolve("name"))
                                .filter(CRITICAL_ONLY_CHIPS::contains)
                                .isPresent()
                        ? Optional.<Long>empty()
                        : readLimit(chipDir.resolve(prefix + "max"));
        if (critical.isEmpty() && maximum.isEmpty()) {
            return Optional.empty();
        }
        return KernelFiles.readLong(inputFile)
                .map(temperature -> {
                    if (critical.filter(limit -> temperature >= limit).isPresent()) {
                        return overheatedComponent(
                                name, Health.FAILED, temperature, critical.get(), "critical");
                    }
                    return maximum.filter(limit -> temperature > limit).isPresent()
                            ? overheatedComponent(
                                    name,
                                    Health.DEGRADED,
                                    temperature,
                                    maximum.get(),
                                    "the maximum")
                            : new Component(Kind.TEMPERATURE, name, Health.HEALTHY, "");
                });
    }

    private static Component overheatedComponent(
            String name, Health health, long temperature, long limit, String limitName) {
        return new Component(
                Kind.TEMPERATURE,
                name,
                health,
                "the temperature is %d °C (%d °C is %s)"
                        .formatted(temperature / 1000, limit / 1000, limitName));
    }

    private static Optional<Long> readLimit(Path file) {
        return KernelFiles.readLong(file)
                .filter(limit ->
                        limit >= MIN_LIMIT_MILLIDEGREES && limit <= MAX_LIMIT_MILLIDEGREES);
    }

    /** Names the chip after its device, because its hwmon number can change at every boot. */
    private static String stableName(Path chipDir) {
        var chipType = KernelFiles.readText(chipDir.resolve("name")).orElse("");
        try {
            var device = KernelFiles.fileName(chipDir.resolve("device").toRealPath());
            return device.startsWith(chipType) ? device : chipType + " " + device;
        } catch (IOException e) {
            return chipType + " " + KernelFiles.fileName(chipDir);
        }
    }
}
