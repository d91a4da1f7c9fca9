package dev.belay.config;

import static java.util.stream.Collectors.toSet;

import com.typesafe.config.Config;
import dev.belay.health.BmcAccount;
import java.net.URI;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads and checks the settings under {@code belay.bmc}. */
final class BmcSettings {
    private BmcSettings() {}

    static BmcAccount read(Config config) {
        var bmc = config.getConfig("belay.bmc");
        return new BmcAccount(
                bmc.getString("address"),
                bmc.getString("user"),
                Path.of(bmc.getString("password-file")),
                bmc.getString("fingerprint"),
                Stream.of(bmc.getString("ignore").split(",")).map(String::strip).collect(toSet()),
                bmc.getDuration("interval"));
    }

    static Optional<String> validateAddress(String text) {
        return text.matches("local|off") || isUrl(text)
                ? Optional.empty()
                : Optional.of(
                        "must be local, off, \"ipmi://HOST[:PORT]\" or \"https://HOST[:PORT]\", without a user or password");
    }

    static Optional<String> validateFingerprint(String text) {
        return Optional.of("must be the fingerprint that belay doctor or belay server show prints")
                .filter(_ -> !text.replace("-", "").matches("(\\p{Alnum}{16,25})?"));
    }

    private static boolean isUrl(String text) {
        try {
            return text.matches("(ipmi|https)://[\\w\\[][\\w.:\\]-]*/?")
                    && URI.create(text).getHost() != null;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    static void checkConsistency(Config config, ConfigErrors errors) {
        if (isUrl(config.getString("belay.bmc.address"))) {
            Stream.of("belay.bmc.user", "belay.bmc.password-file")
                    .filter(key -> config.getString(key).isEmpty())
                    .forEach(key ->
                            errors.add(config, "belay.bmc.address", key + " must also be set"));
        }
    }
}
