package dev.belay.model;

import java.util.Optional;
import java.util.stream.Stream;

/** Infers the format of a disk image from its file name. */
public final class ImageNames {
    private ImageNames() {}

    /** Returns the format, or empty if the name is ambiguous, as with {@code .img}. */
    public static Optional<String> inferFormat(String path) {
        if (path.startsWith("/dev/") || Stream.of(".raw", ".iso").anyMatch(path::endsWith)) {
            return Optional.of("raw");
        }
        return path.endsWith(".qcow2") ? Optional.of("qcow2") : Optional.empty();
    }
}
