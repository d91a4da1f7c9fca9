package dev.belay.model;

import java.util.regex.Pattern;

/**
 * A VM's name, which also serves as its entity ID: 1 to 40 characters from {@code a-z 0-9 -},
 * starting with a letter.
 */
public record VmName(String value) {
    private static final Pattern VALID_NAME = Pattern.compile("[a-z][a-z0-9-]{0,39}");

    public VmName {
        if (!VALID_NAME.matcher(value).matches()) {
            throw new IllegalArgumentException(
                    "VM names must be 1 to 40 characters (a-z, 0-9 or '-') and start with a letter, but got '"
                            + NameSanitizer.sanitize(value)
                            + "'");
        }
    }

    @Override
    public String toString() {
        return value;
    }
}
