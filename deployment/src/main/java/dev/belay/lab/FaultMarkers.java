package dev.belay.lab;

import dev.belay.lab.ComponentFault.Component;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Records each broken component of a {@link Lab} node as a file in the node's directory, so that
 * faults persist across a simulated power cut.
 */
record FaultMarkers(Path directory) {
    private static final Map<Path, Object> LOCKS = new ConcurrentHashMap<>();

    private Path markerFile(Component component) {
        return directory.resolve("broken-" + component.label());
    }

    /**
     * Returns the lock to hold while breaking or repairing the component. Without it, two threads
     * could check and mount the same disk concurrently. The lock does not exclude other processes.
     */
    Object lockFor(Component component) {
        return LOCKS.computeIfAbsent(markerFile(component), _ -> new Object());
    }

    Optional<ComponentFault> faultOf(Component component) {
        try {
            var file = markerFile(component);
            return Files.exists(file)
                    ? Optional.of(ComponentFault.of(component, Optional.of(Files.readString(file))))
                    : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    List<ComponentFault> activeFaults() {
        return Arrays.stream(Component.values())
                .flatMap(component -> faultOf(component).stream())
                .toList();
    }

    void add(ComponentFault fault) {
        try {
            Files.writeString(markerFile(fault.component()), fault.mode());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void remove(Component component) {
        try {
            Files.deleteIfExists(markerFile(component));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
