package dev.belay.config;

import java.util.List;

/** Thrown when a node's configuration is invalid. The message lists all errors. */
public final class InvalidConfigException extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final transient List<String> errors;
    private final boolean isTransient;

    InvalidConfigException(String file, ConfigErrors errors) {
        super(formatMessage(file, errors.messages()));
        this.errors = errors.messages();
        this.isTransient = errors.areAllTransient();
    }

    private static String formatMessage(String file, List<String> errors) {
        return errors.size() == 1
                ? file + ", " + errors.getFirst()
                : "%s has %d errors:\n  %s"
                        .formatted(file, errors.size(), String.join("\n  ", errors));
    }

    /** Returns the error messages, with line numbers where available. */
    public List<String> errors() {
        return errors;
    }

    /**
     * Returns whether a retry may succeed without a configuration change, for example once a
     * missing file appears.
     */
    public boolean isTransient() {
        return isTransient;
    }
}
