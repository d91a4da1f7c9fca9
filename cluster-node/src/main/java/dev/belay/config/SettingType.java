package dev.belay.config;

import java.net.InetAddress;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Defines the valid values of a setting. */
@FunctionalInterface
interface SettingType {
    int MAX_PORT = 65535;

    /**
     * Validates a value.
     *
     * @param text the value as written in the file, without quotes
     * @return an error message to print after the setting's name, or empty if the value is valid
     */
    Optional<String> findError(String text);

    static SettingType any() {
        return _ -> Optional.empty();
    }

    static SettingType port() {
        return new IntegerSetting(1, MAX_PORT);
    }

    /** Accepts a port number, or 0 to choose the port automatically. */
    static SettingType portOrAuto() {
        return new IntegerSetting(0, MAX_PORT);
    }

    static SettingType oneOf(String... choices) {
        var allowed = Set.of(choices);
        return text ->
                allowed.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be %s, not %s"
                                        .formatted(
                                                String.join(" or ", choices),
                                                ConfigErrors.quote(text)));
    }

    static SettingType httpUrlOrEmpty() {
        return text ->
                text.isEmpty() || text.matches("https?://[^\\s/?#]+([/?#]\\S*)?")
                        ? Optional.empty()
                        : Optional.of(
                                "must be a URL such as \"https://example.org/hook\", not "
                                        + ConfigErrors.quote(text));
    }

    /** Accepts a comma-separated list of mail addresses. */
    static SettingType mailAddresses() {
        return text ->
                text.isEmpty()
                                || MailAccount.splitAddresses(text).stream()
                                        .allMatch(address ->
                                                address.matches(
                                                        "[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]+@[A-Za-z0-9.-]+"))
                        ? Optional.empty()
                        : Optional.of(
                                "must be email addresses such as \"ops@example.org, boss@example.org\", not "
                                        + ConfigErrors.quote(text));
    }

    static SettingType cephUser() {
        return text ->
                text.matches("(?!client\\.)[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}")
                        ? Optional.empty()
                        : Optional.of(
                                "must be a Ceph user without the prefix \"client.\", not "
                                        + ConfigErrors.quote(text));
    }

    /** Accepts a comma-separated list of subnets. */
    static SettingType subnets() {
        return text ->
                Stream.of(text.strip().split("[,\\s]+", -1)).allMatch(SettingType::isSubnet)
                        ? Optional.empty()
                        : Optional.of(
                                "must be subnets such as \"10.0.5.0/24, fd00::/64\", not "
                                        + ConfigErrors.quote(text));
    }

    private static boolean isSubnet(String text) {
        var parts =
                Pattern.compile("(\\d+(?:\\.\\d+){3}|[\\p{XDigit}:]*:[\\p{XDigit}:]*)/(\\d{1,3})")
                        .matcher(text);
        try {
            return parts.matches()
                    && Integer.parseInt(parts.group(2))
                            <= InetAddress.ofLiteral(parts.group(1)).getAddress().length
                                    * Byte.SIZE;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    static SettingType onOrOff() {
        var allowed = Set.of("on", "yes", "true", "off", "no", "false");
        return text ->
                allowed.contains(text)
                        ? Optional.empty()
                        : Optional.of(
                                "must be on or off, not %s".formatted(ConfigErrors.quote(text)));
    }

    /**
     * Rejects a known QEMU value that is written with uppercase letters, because QEMU recognizes
     * only the lowercase form. All other values are accepted.
     */
    static SettingType requiringLowerCaseFor(String knownValuesRegex) {
        var knownValues = Pattern.compile(knownValuesRegex, Pattern.CASE_INSENSITIVE);
        return text -> {
            var lowerCase = text.toLowerCase(Locale.ROOT);
            return knownValues.matcher(text).matches() && !text.equals(lowerCase)
                    ? Optional.of("QEMU does not recognize %s; use %s".formatted(text, lowerCase))
                    : Optional.empty();
        };
    }
}
