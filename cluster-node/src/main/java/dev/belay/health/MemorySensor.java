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
 * Errors that the memory controllers count (EDAC). One that was corrected now and then is usual;
 * many in a day announce one that cannot be.
 */
public final class MemorySensor implements Sensor {
    static final int LOOKS_A_DAY = 24 * 60;
    static final int USUAL = 10;

    private final Path controllers;

    /** Corrected errors by controller, at each look of the last day. */
    private final Map<String, Deque<Long>> counted = new HashMap<>();

    public MemorySensor(Path root) {
        this.controllers = root.resolve("sys/devices/system/edac/mc");
    }

    @Override
    public String name() {
        return "memory";
    }

    @Override
    public Duration pause() {
        return Duration.ofDays(1).dividedBy(LOOKS_A_DAY);
    }

    @Override
    public List<Component> look() {
        var seen =
                KernelFiles.in(controllers).stream()
                        .filter(folder -> KernelFiles.name(folder).matches("mc[0-9]+"))
                        .map(this::look)
                        .toList();
        return seen.isEmpty()
                ? List.of(
                        new Component(
                                Kind.MEMORY,
                                "",
                                Health.UNKNOWN,
                                "the kernel provides no memory error counters (EDAC)"))
                : seen;
    }

    private Component look(Path controller) {
        var name = KernelFiles.name(controller);
        var corrected = KernelFiles.number(controller.resolve("ce_count"));
        var lost = KernelFiles.number(controller.resolve("ue_count"));
        if (corrected.isEmpty() || lost.isEmpty()) {
            return new Component(
                    Kind.MEMORY, name, Health.UNKNOWN, "the error counters cannot be read (EDAC)");
        }
        if (lost.get() > 0) {
            return new Component(
                    Kind.MEMORY,
                    name,
                    Health.FAILED,
                    "uncorrectable errors since boot: " + lost.get());
        }
        long today = today(name, corrected.get());
        return today > USUAL
                ? new Component(
                        Kind.MEMORY,
                        name,
                        Health.DEGRADED,
                        "corrected errors in the last 24 hours: " + today)
                : new Component(Kind.MEMORY, name, Health.HEALTHY, "");
    }

    private long today(String name, long count) {
        var counts = counted.computeIfAbsent(name, _ -> new ArrayDeque<>());
        if (!counts.isEmpty() && counts.getLast() > count) {
            // Somebody has set the counter back.
            counts.clear();
        }
        counts.addLast(count);
        if (counts.size() > LOOKS_A_DAY) {
            counts.removeFirst();
        }
        return count - counts.getFirst();
    }
}
