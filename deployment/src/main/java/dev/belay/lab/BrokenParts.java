package dev.belay.lab;

import dev.belay.lab.PartFault.Part;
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
record BrokenParts(Path folder) {
    private static final Map<Path, Object> MONITORS = new ConcurrentHashMap<>();

    private Path file(Part part) {
        return folder.resolve("broken-" + part.word());
    }

    /**
     * A thread holds this while it breaks or mends the part. Two that mend one disk at once would
     * check and mount it under each other's hands.
     */
    Object monitor(Part part) {
        return MONITORS.computeIfAbsent(file(part), _ -> new Object());
    }

    Optional<PartFault> of(Part part) {
        try {
            var file = file(part);
            return Files.exists(file)
                    ? Optional.of(PartFault.of(part, Optional.of(Files.readString(file))))
                    : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    List<PartFault> all() {
        return Arrays.stream(Part.values()).flatMap(part -> of(part).stream()).toList();
    }

    void note(PartFault fault) {
        try {
            Files.writeString(file(fault.part()), fault.how());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void forget(Part part) {
        try {
            Files.deleteIfExists(file(part));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
