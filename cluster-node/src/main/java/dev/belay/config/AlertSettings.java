package dev.belay.config;

import com.typesafe.config.ConfigFactory;
import dev.belay.decision.alert.AlertReceivers;
import java.util.Map;
import java.util.Optional;

/** Applies the rules of belay.alerts to channels that are stored in the cluster. */
public final class AlertSettings {
    private AlertSettings() {}

    /**
     * Returns what is wrong with the value of a setting such as {@code mail.to}. It may quote the
     * value.
     */
    public static Optional<String> findError(String key, String value) {
        return KnownKeys.typeOf("alerts." + key).orElseThrow().findError(value);
    }

    public static boolean isLocalServer(String server) {
        return server.equals("localhost") || HostAddress.isLoopback(server);
    }

    /** The account has no password file. */
    public static MailAccount toAccount(AlertReceivers.MailReceiver mail) {
        var settings =
                Map.of(
                        "to",
                        mail.to(),
                        "server",
                        mail.server(),
                        "port",
                        mail.port(),
                        "tls",
                        mail.tls(),
                        "user",
                        mail.user(),
                        "password-file",
                        "",
                        "from",
                        mail.from());
        return MailAccount.of(ConfigFactory.parseMap(settings).atPath("belay.alerts.mail"))
                .orElseThrow();
    }
}
