package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Reports the errors counted by the memory controllers (EDAC). An occasional corrected error is
 * normal, but many in one day predict an uncorrectable error.
 */
public final class MemorySensor implements Sensor {
    static final int POLLS_PER_DAY = 24 * 60;
    static final int MAX_CORRECTED_ERRORS_PER_DAY = 10;

    private final Path controllersDir;

    /**
     * For each controller, the corrected-error counts that were read in the last 24 hours, oldest
     * first.
     */
    private final Map<String, Deque<Long>> countHistory = new HashMap<>();

    public MemorySensor(Path root) {
        this.controllersDir = root.resolve("sys/devices/system/edac/mc");
    }

    @Override
    public String name() {
        return "memory";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofDays(1).dividedBy(POLLS_PER_DAY);
    }

    @Override
    public List<Component> poll() {
        var components =
                KernelFiles.list(controllersDir).stream()
                        .filter(directory -> KernelFiles.fileName(directory).matches("mc[0-9]+"))
                        .map(this::checkController)
                        .toList();
        return components.isEmpty()
                ? List.of(
                        new Component(
                                Kind.MEMORY,
                                "",
                                Health.UNKNOWN,
                                "the kernel provides no memory error counters (EDAC)"))
                : components;
    }

    private Component checkController(Path controller) {
        var name = KernelFiles.fileName(controller);
        var corrected = KernelFiles.readLong(controller.resolve("ce_count"));
        var uncorrectable = KernelFiles.readLong(controller.resolve("ue_count"));
        if (corrected.isEmpty() || uncorrectable.isEmpty()) {
            return new Component(
                    Kind.MEMORY, name, Health.UNKNOWN, "the error counters cannot be read (EDAC)");
        }
        if (uncorrectable.get() > 0) {
            return new Component(
                    Kind.MEMORY,
                    name,
                    Health.FAILED,
                    "uncorrectable errors since boot: " + uncorrectable.get());
        }
        long errorsInLastDay = updateDailyCount(name, corrected.get());
        return errorsInLastDay > MAX_CORRECTED_ERRORS_PER_DAY
                ? new Component(
                        Kind.MEMORY,
                        name,
                        Health.DEGRADED,
                        "corrected errors in the last 24 hours: " + errorsInLastDay)
                : new Component(Kind.MEMORY, name, Health.HEALTHY, "");
    }

    /** Records the counter's value, and returns its increase over the last 24 hours. */
    private long updateDailyCount(String controllerName, long totalErrors) {
        var counts = countHistory.computeIfAbsent(controllerName, _ -> new ArrayDeque<>());
        if (!counts.isEmpty() && counts.getLast() > totalErrors) {
            // The counter was reset.
            counts.clear();
        }
        counts.addLast(totalErrors);
        if (counts.size() > POLLS_PER_DAY) {
            counts.removeFirst();
        }
        return totalErrors - counts.getFirst();
    }
}
