package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What is wrong in a configuration. All of it is gathered, so that nobody has to start a node once
 * for each mistake.
 */
public final class ConfigErrors {
    private static final int MAX_QUOTED_LENGTH = 80;

    /**
     * @param filePrefix the file with the line, if it is not the configuration itself; else empty
     * @param line from 1 on; 0: it is about no single line
     * @param isPermanent whether only an edit of the file helps; otherwise it may be over by itself, as
     *     when a disk is mounted late
     */
    private record ConfigError(String filePrefix, int line, String message, boolean isPermanent) {
        String format() {
            return line > 0 ? "%sline %d: %s".formatted(filePrefix, line, message) : message;
        }
    }

    private final List<ConfigError> errors = new ArrayList<>();
    private final String mainFile;

    /**
     * @param mainFile the configuration, which may include others
     */
    ConfigErrors(String mainFile) {
        this.mainFile = mainFile;
    }

    void add(int line, String message) {
        errors.add(new ConfigError("", line, message, true));
    }

    void add(ConfigOrigin origin, String message) {
        add(origin, message, true);
    }

    /**
     * @param key the whole path of the setting that is wrong
     * @param message follows the key and a colon
     */
    public void add(Config config, String key, String message) {
        add(config.getValue(key).origin(), key + ": " + message, true);
    }

    /** The setting is right, but what it names cannot be used now. */
    public void addTransient(Config config, String key, String message) {
        add(config.getValue(key).origin(), key + ": " + message, false);
    }

    private void add(ConfigOrigin origin, String message, boolean isPermanent) {
        var originFile = origin.filename();
        // What is wrong only together with something else may be a default, which has no line here.
        boolean isDefault = origin.resource() != null;
        errors.add(
                new ConfigError(
                        originFile == null || originFile.equals(mainFile) || isDefault ? "" : originFile + ", ",
                        isDefault ? 0 : Math.max(0, origin.lineNumber()),
                        message,
                        isPermanent));
    }

    /** What HOCON's own reader says: its first sentence without the place, which is told here. */
    void add(ConfigException e) {
        @Nullable ConfigOrigin origin = e.origin();
        var message =
                String.valueOf(e.getMessage())
                        .replaceFirst("(?s) \\(if you (intended|want) .*", "");
        if (origin == null) {
            add(0, message);
        } else {
            var locationPrefix = origin.description() + ": ";
            add(origin, message.startsWith(locationPrefix) ? message.substring(locationPrefix.length()) : message);
        }
    }

    void addAll(ConfigErrors other) {
        errors.addAll(other.errors);
    }

    boolean isEmpty() {
        return errors.isEmpty();
    }

    /** Whether a later start may succeed with the same file. */
    boolean areAllTransient() {
        return errors.stream().noneMatch(ConfigError::isPermanent);
    }

    /** Each in a sentence, in the order of the file. */
    List<String> messages() {
        return errors.stream()
                .sorted(Comparator.comparing(ConfigError::filePrefix).thenComparing(ConfigError::line))
                .map(ConfigError::format)
                .distinct()
                .toList();
    }

    /** A text from the file, to be quoted in a line of a log. */
    static String quote(String text) {
        var sanitized = text.replaceAll("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]", "?");
        return "'" + (sanitized.length() <= MAX_QUOTED_LENGTH ? sanitized : sanitized.substring(0, MAX_QUOTED_LENGTH) + "…") + "'";
    }
}
