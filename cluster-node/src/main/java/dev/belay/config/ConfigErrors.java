package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects all errors in a node's configuration, so that an operator does not have to restart the
 * node to discover each one.
 */
public final class ConfigErrors {
    private static final int MAX_QUOTED_LENGTH = 80;

    /**
     * One error and its location.
     *
     * @param filePrefix the name of the included file followed by a comma, or empty if the error is
     *     in the main file
     * @param line the line number, starting at 1, or 0 if the error is not on a specific line
     * @param isPermanent true if the file must be edited to fix the error; false if the error may
     *     clear by itself, for example when a disk is mounted late
     */
    private record ConfigError(String filePrefix, int line, String message, boolean isPermanent) {
        String format() {
            return line > 0 ? "%sline %d: %s".formatted(filePrefix, line, message) : message;
        }
    }

    private final List<ConfigError> errors = new ArrayList<>();
    private final String mainFile;

    ConfigErrors(String mainFile) {
        this.mainFile = mainFile;
    }

    void add(int line, String message) {
        errors.add(new ConfigError("", line, message, true));
    }

    void add(ConfigOrigin origin, String message) {
        add(origin, message, true);
    }

    /** Adds an error of the form "key: message", where the key is the setting's full path. */
    public void add(Config config, String key, String message) {
        add(config.getValue(key).origin(), key + ": " + message, true);
    }

    /**
     * Adds an error that may clear without a configuration change, such as a missing certificate
     * file.
     */
    public void addTransient(Config config, String key, String message) {
        add(config.getValue(key).origin(), key + ": " + message, false);
    }

    private void add(ConfigOrigin origin, String message, boolean isPermanent) {
        var originFile = origin.filename();
        // A conflict between two settings may be reported against a default value, which has no
        // line in the operator's file.
        boolean isDefault = origin.resource() != null;
        errors.add(
                new ConfigError(
                        originFile == null || originFile.equals(mainFile) || isDefault
                                ? ""
                                : originFile + ", ",
                        isDefault ? 0 : Math.max(0, origin.lineNumber()),
                        message,
                        isPermanent));
    }

    /** Adds a HOCON parser error, without the parser's location prefix and trailing advice. */
    void add(ConfigException e) {
        @Nullable ConfigOrigin origin = e.origin();
        var message =
                String.valueOf(e.getMessage())
                        .replaceFirst("(?s) \\(if you (intended|want) .*", "");
        if (origin == null) {
            add(0, message);
        } else {
            var locationPrefix = origin.description() + ": ";
            add(
                    origin,
                    message.startsWith(locationPrefix)
                            ? message.substring(locationPrefix.length())
                            : message);
        }
    }

    void addAll(ConfigErrors other) {
        errors.addAll(other.errors);
    }

    boolean isEmpty() {
        return errors.isEmpty();
    }

    boolean areAllTransient() {
        return errors.stream().noneMatch(ConfigError::isPermanent);
    }

    List<String> messages() {
        return errors.stream()
                .sorted(
                        Comparator.comparing(ConfigError::filePrefix)
                                .thenComparing(ConfigError::line))
                .map(ConfigError::format)
                .distinct()
                .toList();
    }

    /** Quotes text from the file, truncated and sanitized so that it fits on one log line. */
    static String quote(String text) {
        var sanitized = text.replaceAll("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]", "?");
        return "'"
                + (sanitized.length() <= MAX_QUOTED_LENGTH
                        ? sanitized
                        : sanitized.substring(0, MAX_QUOTED_LENGTH) + "…")
                + "'";
    }
}
