package dev.belay.installed;

import static java.util.stream.Collectors.toSet;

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

/**
 * Finds settings that an older Belay version does not support. Such settings would prevent the node
 * from starting after a downgrade.
 */
public final class UnsupportedSettings {
    private static final String DEFAULTS_RESOURCE = "belay-defaults.conf";

    private UnsupportedSettings() {}

    /**
     * Returns the keys in the configuration file that the running version supports but the version
     * in {@code olderJarDir} does not. The list is empty if the file cannot be parsed.
     */
    public static List<String> find(Path configFile, Path olderJarDir) throws IOException {
        var olderDefaults = loadDefaults(olderJarDir);
        if (olderDefaults.isEmpty()) {
            return List.of();
        }
        try {
            var olderKeys = keys(olderDefaults.get());
            var currentKeys = keys(ConfigFactory.parseResources(DEFAULTS_RESOURCE));
            return keys(ConfigFactory.parseFile(configFile.toFile())).stream()
                    .filter(key -> key.startsWith("belay."))
                    .filter(key -> currentKeys.contains(key) && !olderKeys.contains(key))
                    .sorted()
                    .toList();
        } catch (ConfigException _) {
            return List.of();
        }
    }

    private static Optional<Config> loadDefaults(Path olderJarDir) throws IOException {
        var urls = new ArrayList<URL>();
        try (var files = Files.newDirectoryStream(olderJarDir, "*.jar")) {
            for (var jar : files) {
                urls.add(jar.toUri().toURL());
            }
        }
        try (var loader = new URLClassLoader(urls.toArray(URL[]::new), null)) {
            return Optional.of(ConfigFactory.parseResources(loader, DEFAULTS_RESOURCE))
                    .filter(config -> !config.isEmpty());
        }
    }

    private static Set<String> keys(Config config) {
        return config.entrySet().stream().map(Map.Entry::getKey).collect(toSet());
    }
}
