package dev.belay.config;

import com.typesafe.config.Config;
import dev.belay.http.Endpoint;
import dev.belay.http.Gate;
import dev.belay.http.Token;
import dev.belay.tls.ServerCertificate;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/** Reads {@code belay.http}, and what is in the files that it names. */
final class EndpointSettings {
    private static final String ADDRESS = "belay.http.address";
    private static final String PORT = "belay.http.port";
    private static final String TOKEN = "belay.http.token-file";
    private static final String REMOTE = "belay.http.remote";
    private static final String CERTIFICATE = "belay.http.certificate";
    private static final String KEY = "belay.http.certificate-key";

    private final Config config;
    private final ConfigErrors mistakes;

    private EndpointSettings(Config config, ConfigErrors mistakes) {
        this.config = config;
        this.mistakes = mistakes;
    }

    /** Empty: there are mistakes, here or elsewhere, which are gathered. */
    static Optional<Endpoint> read(Config config, ConfigErrors mistakes) {
        var settings = new EndpointSettings(config, mistakes);
        var token = settings.file(TOKEN).flatMap(settings::token);
        var tls = settings.tls();
        if (mistakes.isEmpty() && config.getBoolean(REMOTE) && token.isEmpty()) {
            mistakes.add(
                    config,
                    REMOTE,
                    TOKEN + " must also be set, or anyone could control the cluster");
        }
        return mistakes.isEmpty()
                ? Optional.of(
                        new Endpoint(
                                HostAddress.alone(config.getString(ADDRESS)),
                                config.getInt(PORT),
                                new Gate(token),
                                tls))
                : Optional.empty();
    }

    private Optional<Token> token(Path file) {
        return read(TOKEN, () -> Token.read(file));
    }

    private Optional<SSLContext> tls() {
        var certificate = file(CERTIFICATE);
        var key = file(KEY);
        if (certificate.isPresent() != key.isPresent()) {
            mistakes.add(
                    config,
                    certificate.isPresent() ? CERTIFICATE : KEY,
                    "%s must also be set".formatted(certificate.isPresent() ? KEY : CERTIFICATE));
            return Optional.empty();
        }
        return certificate.flatMap(
                file -> read(CERTIFICATE, () -> ServerCertificate.read(file, key.orElseThrow())));
    }

    private Optional<Path> file(String path) {
        return Optional.of(config.getString(path)).filter(file -> !file.isEmpty()).map(Path::of);
    }

    private interface Reading<T> {
        T read() throws IOException;
    }

    /** A file may be there later, and be another one. So these do not keep a node from trying. */
    private <T> Optional<T> read(String path, Reading<T> reading) {
        try {
            return Optional.of(reading.read());
        } catch (IllegalArgumentException e) {
            mistakes.addForNow(config, path, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            // Its message is often only the file's name.
            mistakes.addForNow(config, path, "cannot read the file: " + e);
        }
        return Optional.empty();
    }
}
