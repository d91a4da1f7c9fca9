package dev.belay.persistence.kryo.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Belay's own classes as a release had them, beside the present ones. What they use of others is
 * what this build has.
 */
public final class ReleasedBuild extends URLClassLoader {
    private static final Path RELEASED =
            Path.of("../src/test/releases").toAbsolutePath();

    private ReleasedBuild(URL... jars) {
        super("released", jars, ReleasedBuild.class.getClassLoader());
    }

    /**
     * @param commit the folder of its jars among the test resources
     */
    public static ReleasedBuild of(String commit) {
        try (var files = Files.list(jars(commit))) {
            return new ReleasedBuild(files.map(ReleasedBuild::url).toArray(URL[]::new));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The folder with the jars of that release. */
    public static Path jars(String commit) {
        return RELEASED.resolve(commit).resolve("jars");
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
        if (!name.startsWith("dev.belay.")) {
            return super.loadClass(name, resolve);
        }
        synchronized (getClassLoadingLock(name)) {
            var known = findLoadedClass(name);
            return known == null ? findClass(name) : known;
        }
    }
}
