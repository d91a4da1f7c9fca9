package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValue;
import dev.belay.input.Spelling;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Checks that every setting is known, is in the right section and has a valid value.
 *
 * @param config the configuration, resolved with defaults and environment variables
 */
record KeyCheck(Config config, ConfigErrors errors) {
    private static final String BELAY = "belay";
    private static final String PEKKO = "pekko";

    /**
     * Rejects keys outside {@code belay { }}, where they would have no effect. A key is exempt if
     * it configures a library or is used in a substitution.
     */
    void checkTopLevelKeys(String fileContent) {
        for (var entry : config.root().entrySet()) {
            var key = entry.getKey();
            if (!Set.of(BELAY, PEKKO).contains(key)
                    && !isUsedInSubstitution(key, fileContent)
                    && !isLibraryKey(key)) {
                errors.add(entry.getValue().origin(), misplacedKeyMessage(key));
            }
        }
    }

    /**
     * Returns whether a top-level key configures a library. The names of Belay's own setting groups
     * never count; otherwise the system property {@code http.proxyHost} would make {@code http}
     * look like a library's key.
     */
    private static boolean isLibraryKey(String key) {
        return !KnownKeys.isGroup(key) && ConfigFactory.defaultReference().root().containsKey(key);
    }

    private static boolean isUsedInSubstitution(String key, String fileContent) {
        return Pattern.compile("\\$\\{\\??\\s*\"?" + Pattern.quote(key) + "\\b")
                .matcher(fileContent)
                .find();
    }

    private static String misplacedKeyMessage(String key) {
        boolean isMisspelledBelay =
                Spelling.closestMatch(key.toLowerCase(Locale.ROOT), List.of(BELAY)).isPresent();
        return isMisspelledBelay
                ? "unknown section '%s'. Did you mean belay?".formatted(key)
                : "'%s' has no effect outside belay { }. Move it inside the braces or remove it"
                        .formatted(key);
    }

    void checkBelaySettings() {
        checkGroup("", config.getObject(BELAY));
    }

    private void checkGroup(String group, ConfigObject settings) {
        settings.forEach((key, value) -> checkSetting(group + ConfigUtil.joinPath(key), value));
    }

    private void checkSetting(String key, ConfigValue value) {
        var path = BELAY + "." + key;
        var type = KnownKeys.typeOf(key);
        if (type.isPresent()) {
            if (isScalar(value)) {
                type.get()
                        .findError(config.getString(path))
                        .ifPresent(error ->
                                errors.add(
                                        value.origin(),
                                        path + environmentHint(value) + ": " + error));
            } else {
                errors.add(value.origin(), path + ": must be a single value");
            }
        } else if (!KnownKeys.isStructured(key)) {
            if (value instanceof ConfigObject group && !group.isEmpty()) {
                checkGroup(key + ".", group);
            } else {
                errors.add(
                        value.origin(),
                        KnownKeys.isGroup(key)
                                ? path + ": must be a block of settings in braces"
                                : "unknown setting " + path + KnownKeys.suggestionFor(key));
            }
        }
    }

    private static boolean isScalar(ConfigValue value) {
        return switch (value.valueType()) {
            case STRING, NUMBER, BOOLEAN -> true;
            case OBJECT, LIST, NULL -> false;
        };
    }

    /**
     * Returns a message suffix that identifies the environment variable from which the value came,
     * or "" if there is none.
     */
    private static String environmentHint(ConfigValue value) {
        if (value.origin().lineNumber() > 0) {
            return "";
        }
        var text = String.valueOf(value.unwrapped());
        return System.getenv().entrySet().stream()
                .filter(variable ->
                        variable.getKey().startsWith("BELAY_") && variable.getValue().equals(text))
                .findFirst()
                .map(variable -> " (from environment variable %s)".formatted(variable.getKey()))
                .orElse("");
    }
}
