package dev.belay.config;

import java.util.List;

/** No node starts with this configuration; the message says all that is wrong in it. */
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

    /** Each in a sentence, with its line. */
    public List<String> errors() {
        return errors;
    }

    /** Whether a later start may succeed with the same file. */
    public boolean isTransient() {
        return isTransient;
    }
}
