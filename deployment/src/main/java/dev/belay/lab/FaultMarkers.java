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
 * Notes which parts of a node are broken, each in a file of the node's folder: a power cut mends
 * none.
 */
record FaultMarkers(Path directory) {
    private static final Map<Path, Object> LOCKS = new ConcurrentHashMap<>();

    private Path markerFile(Component component) {
        return directory.resolve("broken-" + component.label());
    }

    /**
     * A thread holds this while it breaks or mends the part. Two that mend one disk at once would
     * check and mount it under each other's hands.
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
        return Arrays.stream(Component.values()).flatMap(component -> faultOf(component).stream()).toList();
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
