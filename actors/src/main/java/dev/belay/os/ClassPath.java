package dev.belay.os;

import java.net.URI;
import java.nio.file.Path;
import java.util.Objects;

/** Locates this process's classes. */
public final class ClassPath {
    private ClassPath() {}

    /**
     * Returns the jar or directory that holds a class. Its code source cannot tell: a package's AOT
     * cache was built under another path, so the code source has no location there.
     */
    public static Path entryOf(Class<?> type) {
        var file = "/" + type.getName().replace('.', '/') + ".class";
        var url = Objects.requireNonNull(type.getResource(file)).toString();
        var entry = url.substring(0, url.length() - file.length());
        return Path.of(URI.create(entry.replaceAll("^jar:|!$", "")));
    }
}
