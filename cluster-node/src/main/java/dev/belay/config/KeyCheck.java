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
 * @param whole the file with all defaults and what the environment says
 */
record KeyCheck(Config whole, ConfigErrors mistakes) {
    private static final String BELAY = "belay";
    private static final String PEKKO = "pekko";

    /**
     * Refuses what stands outside of {@code belay { }}, where nobody reads it. Settings of
     * libraries belong there, and so may what other settings refer to.
     *
     * @param text of the file
     */
    void outside(String text) {
        for (var entry : whole.root().entrySet()) {
            var word = entry.getKey();
            if (!Set.of(BELAY, PEKKO).contains(word)
                    && !isReferredTo(word, text)
                    && !isOfALibrary(word)) {
                mistakes.add(entry.getValue().origin(), outsider(word));
            }
        }
    }

    /** Java's own properties count among those, and some begin with words of Belay's. */
    private static boolean isOfALibrary(String word) {
        return !KnownKeys.isGroup(word)
                && ConfigFactory.defaultReference().root().containsKey(word);
    }

    private static boolean isReferredTo(String word, String text) {
        return Pattern.compile("\\$\\{\\??\\s*\"?" + Pattern.quote(word) + "\\b")
                .matcher(text)
                .find();
    }

    private static String outsider(String word) {
        boolean isMistyped =
                Spelling.nearest(word.toLowerCase(Locale.ROOT), List.of(BELAY)).isPresent();
        return isMistyped
                ? "unknown section '%s'. Did you mean belay?".formatted(word)
                : "'%s' has no effect outside belay { }. Move it inside the braces or remove it"
                        .formatted(word);
    }

    void inside() {
        look("", whole.getObject(BELAY));
    }

    private void look(String group, ConfigObject settings) {
        settings.forEach((word, value) -> look(group + ConfigUtil.joinPath(word), value));
    }

    private void look(String key, ConfigValue value) {
        var path = BELAY + "." + key;
        var form = KnownKeys.form(key);
        if (form.isPresent()) {
            if (isSingle(value)) {
                form.get()
                        .fault(whole.getString(path))
                        .ifPresent(fault ->
                                mistakes.add(
                                        value.origin(), path + variable(value) + ": " + fault));
            } else {
                mistakes.add(value.origin(), path + ": must be a single value");
            }
        } else if (!KnownKeys.isStructured(key)) {
            if (value instanceof ConfigObject group && !group.isEmpty()) {
                look(key + ".", group);
            } else {
                mistakes.add(
                        value.origin(),
                        KnownKeys.isGroup(key)
                                ? path + ": must be a block of settings in braces"
                                : "unknown setting " + path + KnownKeys.meant(key));
            }
        }
    }

    private static boolean isSingle(ConfigValue value) {
        return switch (value.valueType()) {
            case STRING, NUMBER, BOOLEAN -> true;
            case OBJECT, LIST, NULL -> false;
        };
    }

    /** Names the variable that a value is from, as it stands in no file. */
    private static String variable(ConfigValue value) {
        if (value.origin().lineNumber() > 0) {
            return "";
        }
        var text = String.valueOf(value.unwrapped());
        return System.getenv().entrySet().stream()
                .filter(one -> one.getKey().startsWith("BELAY_") && one.getValue().equals(text))
                .findFirst()
                .map(one -> " (from environment variable %s)".formatted(one.getKey()))
                .orElse("");
    }
}
