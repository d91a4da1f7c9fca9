package dev.belay.persistence.kryo.testing;

import dev.belay.model.WireName;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Loads Belay's classes from an earlier release, alongside the current classes. Third-party
 * dependencies are shared with the current build, and so is {@link WireName}, so that this build
 * can read the wire names of the release's classes.
 */
public final class ReleaseClassLoader extends URLClassLoader {
    private ReleaseClassLoader(URL... jars) {
        super("released", jars, ReleaseClassLoader.class.getClassLoader());
    }

    public static ReleaseClassLoader forPreviousRelease() {
        var releaseDirectory =
                Objects.requireNonNull(
                        System.getenv("BELAY_RELEASE"), "Run this test with ./belay test");
        try (var files = Files.list(Path.of(releaseDirectory, "target/lib"))) {
            return new ReleaseClassLoader(
                    files.filter(jar -> jar.toFile().getName().startsWith("belay-"))
                            .map(ReleaseClassLoader::url)
                            .toArray(URL[]::new));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static URL url(Path jar) {
        try {
            return jar.toUri().toURL();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (!name.startsWith("dev.belay.") || name.equals(WireName.class.getName())) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            var loaded = findLoadedClass(name);
            return loaded == null ? findClass(name) : loaded;
        }
    }
}
