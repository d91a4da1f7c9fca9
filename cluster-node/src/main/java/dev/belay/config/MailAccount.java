package dev.belay.config;

import com.typesafe.config.Config;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * How alerts go by mail, as {@code belay.alerts.mail} says.
 *
 * @param server the one that takes them
 * @param user empty: the server wants no login
 * @param passwordFile of the user
 */
public record MailAccount(
        String server,
        int port,
        Tls tls,
        String user,
        Path passwordFile,
        String from,
        List<String> to) {
    private static final String GROUP = "belay.alerts.mail.";

    /** How what is said to the server is encrypted. */
    public enum Tls {
        /** After the first words; without it nothing is sent. */
        STARTTLS(587),
        /** From the first byte. */
        ON(465),
        OFF(25);

        private final int port;

        Tls(int port) {
            this.port = port;
        }
    }

    public MailAccount {
        to = List.copyOf(to);
    }

    /** Empty: nobody gets mail. */
    public static Optional<MailAccount> of(Config config) {
        if (text(config, "to").isEmpty()) {
            return Optional.empty();
        }
        var tls = Tls.valueOf(text(config, "tls").toUpperCase(Locale.ROOT));
        int port = config.getInt(GROUP + "port");
        var to = addresses(text(config, "to"));
        var user = text(config, "user");
        return Optional.of(
                new MailAccount(
                        HostAddress.alone(text(config, "server")),
                        port == 0 ? tls.port : port,
                        tls,
                        user,
                        Path.of(text(config, "password-file")),
                        Stream.of(text(config, "from"), user)
                                .filter(address -> !address.isEmpty())
                                .filter(address ->
                                        SettingType.mailAddresses().fault(address).isEmpty())
                                .findFirst()
                                .orElse(to.getFirst()),
                        to));
    }

    static List<String> addresses(String text) {
        return Stream.of(text.split(",", -1)).map(String::strip).toList();
    }

    /** Settings of which each is right by itself. */
    static void check(Config config, ConfigErrors mistakes) {
        if (!Stream.of("to", "server", "tls").allMatch(key -> isRight(config, key))) {
            return; // That is said already.
        }
        together(config, mistakes, "to", "server");
        together(config, mistakes, "user", "password-file");
        var server = text(config, "server");
        if (!text(config, "user").isEmpty()
                && text(config, "tls").equals("off")
                && !server.equals("localhost")
                && !HostAddress.isLoopback(server)) {
            mistakes.add(
                    config,
                    GROUP + "tls",
                    "must be starttls or on; otherwise the password is sent unencrypted to "
                            + server);
        }
    }

    private static boolean isRight(Config config, String key) {
        return KnownKeys.form((GROUP + key).substring("belay.".length()))
                .flatMap(form -> form.fault(text(config, key)))
                .isEmpty();
    }

    private static void together(Config config, ConfigErrors mistakes, String one, String other) {
        boolean hasOne = !text(config, one).isEmpty();
        if (hasOne == text(config, other).isEmpty()) {
            mistakes.add(
                    config,
                    GROUP + (hasOne ? one : other),
                    "%s%s must also be set".formatted(GROUP, hasOne ? other : one));
        }
    }

    private static String text(Config config, String key) {
        return config.getString(GROUP + key);
    }
}
