package dev.belay.config;

import com.typesafe.config.Config;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The settings for sending alerts by mail ({@code belay.alerts.mail}).
 *
 * @param server the SMTP server
 * @param user the login name, or empty if the server requires no login
 */
public record MailAccount(
        String server,
        int port,
        Tls tls,
        String user,
        Path passwordFile,
        String from,
        List<String> to) {
    private static final String PREFIX = "belay.alerts.mail.";

    public enum Tls {
        /** Connects unencrypted and then upgrades to TLS. No mail is sent if the upgrade fails. */
        STARTTLS(587),
        /** Uses TLS from the start of the connection. */
        ON(465),
        OFF(25);

        private final int defaultPort;

        Tls(int port) {
            this.defaultPort = port;
        }
    }

    public MailAccount {
        to = List.copyOf(to);
    }

    /**
     * Returns the account, or empty if no recipient is configured. The sender defaults to the login
     * name if that is a mail address, and otherwise to the first recipient.
     */
    public static Optional<MailAccount> of(Config config) {
        if (setting(config, "to").isEmpty()) {
            return Optional.empty();
        }
        var tls = Tls.valueOf(setting(config, "tls").toUpperCase(Locale.ROOT));
        int port = config.getInt(PREFIX + "port");
        var to = splitAddresses(setting(config, "to"));
        var user = setting(config, "user");
        return Optional.of(
                new MailAccount(
                        HostAddress.withoutBrackets(setting(config, "server")),
                        port == 0 ? tls.defaultPort : port,
                        tls,
                        user,
                        Path.of(setting(config, "password-file")),
                        Stream.of(setting(config, "from"), user)
                                .filter(address -> !address.isEmpty())
                                .filter(address ->
                                        SettingType.mailAddresses().findError(address).isEmpty())
                                .findFirst()
                                .orElse(to.getFirst()),
                        to));
    }

    static List<String> splitAddresses(String text) {
        return Stream.of(text.split(",", -1)).map(String::strip).toList();
    }

    static void checkConsistency(Config config, ConfigErrors errors) {
        if (!Stream.of("to", "server", "tls").allMatch(key -> isSettingValid(config, key))) {
            return; // KeyCheck has already reported the invalid value.
        }
        requireBothOrNeither(config, errors, "to", "server");
        requireBothOrNeither(config, errors, "user", "password-file");
        var server = setting(config, "server");
        if (!setting(config, "user").isEmpty()
                && setting(config, "tls").equals("off")
                && !AlertSettings.isLocalServer(server)) {
            errors.add(
                    config,
                    PREFIX + "tls",
                    "must be starttls or on; otherwise the password is sent unencrypted to "
                            + server);
        }
    }

    private static boolean isSettingValid(Config config, String key) {
        return KnownKeys.typeOf((PREFIX + key).substring("belay.".length()))
                .flatMap(type -> type.findError(setting(config, key)))
                .isEmpty();
    }

    private static void requireBothOrNeither(
            Config config, ConfigErrors errors, String firstKey, String secondKey) {
        boolean hasFirst = !setting(config, firstKey).isEmpty();
        if (hasFirst == setting(config, secondKey).isEmpty()) {
            errors.add(
                    config,
                    PREFIX + (hasFirst ? firstKey : secondKey),
                    "%s%s must also be set".formatted(PREFIX, hasFirst ? secondKey : firstKey));
        }
    }

    private static String setting(Config config, String key) {
        return config.getString(PREFIX + key);
    }
}
