package dev.belay.model;

import java.util.regex.Pattern;

/**
 * A node's name, unique in the cluster: 1 to 40 characters from {@code a-z 0-9 -}, starting with a
 * letter.
 */
public record ServerName(String value) {
    private static final Pattern VALID_NAME = Pattern.compile("[a-z][a-z0-9-]{0,39}");

    public ServerName {
        if (!VALID_NAME.matcher(value).matches()) {
            throw new IllegalArgumentException(
                    "Server names must be 1 to 40 characters (a-z, 0-9 or '-') and start with a letter, but got '"
                            + NameSanitizer.sanitize(value)
                            + "'");
        }
    }

    @Override
    public String toString() {
        return value;
    }
}
