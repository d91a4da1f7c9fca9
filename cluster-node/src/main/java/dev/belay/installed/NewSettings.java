package dev.belay.installed;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Finds the settings that came after an older version, which does not start with one of them. */
public final class NewSettings {
    private static final String DEFAULTS = "belay-defaults.conf";

    private NewSettings() {}

    /**
     * Lists those that a configuration has.
     *
     * @param configuration a node's; one that no version can read has none
     * @param jars the folder with those of the older version
     */
    public static List<String> in(Path configuration, Path jars) throws IOException {
        var older = defaults(jars);
        if (older.isEmpty()) {
            return List.of();
        }
        try {
            var known = keys(older.get());
            var present = keys(ConfigFactory.parseResources(DEFAULTS));
            return keys(ConfigFactory.parseFile(configuration.toFile())).stream()
                    .filter(key -> key.startsWith("belay."))
                    .filter(key -> present.contains(key) && !known.contains(key))
                    .sorted()
                    .toList();
        } catch (ConfigException _) {
            return List.of();
        }
    }

    private static Optional<Config> defaults(Path jars) throws IOException {
        var all = new ArrayList<URL>();
        try (var files = Files.newDirectoryStream(jars, "*.jar")) {
            for (var jar : files) {
                all.add(jar.toUri().toURL());
            }
        }
        try (var older = new URLClassLoader(all.toArray(URL[]::new), null)) {
            return Optional.of(ConfigFactory.parseResources(older, DEFAULTS))
                    .filter(found -> !found.isEmpty());
        }
    }

    private static Set<String> keys(Config config) {
        return config.entrySet().stream().map(Map.Entry::getKey).collect(Collectors.toSet());
    }
}
