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
 * Whether each setting is one that there is, stands where it is read, and has a value to use.
 *
 * @param config the file with all defaults and what the environment says
 */
record KeyCheck(Config config, ConfigErrors errors) {
    private static final String BELAY = "belay";
    private static final String PEKKO = "pekko";

    /**
     * Refuses what stands outside of {@code belay { }}, where nobody reads it. Settings of
     * libraries belong there, and so may what other settings refer to.
     *
     * @param text of the file
     */
    void checkTopLevelKeys(String text) {
        for (var entry : config.root().entrySet()) {
            var key = entry.getKey();
            if (!Set.of(BELAY, PEKKO).contains(key)
                    && !isUsedInSubstitution(key, text)
                    && !isLibraryKey(key)) {
                errors.add(entry.getValue().origin(), misplacedKeyMessage(key));
            }
        }
    }

    /** Java's own properties count among those, and some begin with words of Belay's. */
    private static boolean isLibraryKey(String key) {
        return !KnownKeys.isGroup(key)
                && ConfigFactory.defaultReference().root().containsKey(key);
    }

    private static boolean isUsedInSubstitution(String key, String text) {
        return Pattern.compile("\\$\\{\\??\\s*\"?" + Pattern.quote(key) + "\\b")
                .matcher(text)
                .find();
    }

    private static String misplacedKeyMessage(String key) {
        boolean isMistyped =
                Spelling.closestMatch(key.toLowerCase(Locale.ROOT), List.of(BELAY)).isPresent();
        return isMistyped
                ? "unknown section '%s'. Did you mean belay?".formatted(key)
                : "'%s' has no effect outside belay { }. Move it inside the braces or remove it"
                        .formatted(key);
    }

    void checkBelaySettings() {
        check("", config.getObject(BELAY));
    }

    private void check(String group, ConfigObject settings) {
        settings.forEach((key, value) -> check(group + ConfigUtil.joinPath(key), value));
    }

    private void check(String key, ConfigValue value) {
        var path = BELAY + "." + key;
        var type = KnownKeys.typeOf(key);
        if (type.isPresent()) {
            if (isScalar(value)) {
                type.get()
                        .validate(config.getString(path))
                        .ifPresent(error ->
                                errors.add(
                                        value.origin(), path + environmentHint(value) + ": " + error));
            } else {
                errors.add(value.origin(), path + ": must be a single value");
            }
        } else if (!KnownKeys.isStructured(key)) {
            if (value instanceof ConfigObject group && !group.isEmpty()) {
                check(key + ".", group);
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

    /** Names the variable that a value is from, as it stands in no file. */
    private static String environmentHint(ConfigValue value) {
        if (value.origin().lineNumber() > 0) {
            return "";
        }
        var text = String.valueOf(value.unwrapped());
        return System.getenv().entrySet().stream()
                .filter(variable -> variable.getKey().startsWith("BELAY_") && variable.getValue().equals(text))
                .findFirst()
                .map(variable -> " (from environment variable %s)".formatted(variable.getKey()))
                .orElse("");
    }
}
