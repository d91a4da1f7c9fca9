package dev.belay.config;

import com.typesafe.config.Config;
import dev.belay.http.Endpoint;
import dev.belay.http.SharedToken;
import dev.belay.http.SharedTokenAuth;
import dev.belay.tls.RenewableCertificate;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;

/** Reads the HTTP API's settings ({@code belay.http}) and the files that they refer to. */
final class EndpointSettings {
    private static final String ADDRESS = "belay.http.address";
    private static final String PORT = "belay.http.port";
    private static final String TOKEN_FILE = "belay.http.token-file";
    private static final String ALLOW_REMOTE = "belay.http.remote";
    private static final String CERTIFICATE = "belay.http.certificate";
    private static final String CERTIFICATE_KEY = "belay.http.certificate-key";

    private final Config config;
    private final ConfigErrors errors;

    private EndpointSettings(Config config, ConfigErrors errors) {
        this.config = config;
        this.errors = errors;
    }

    /**
     * Returns the endpoint, or empty if {@code errors} contains any error, even one from an earlier
     * check.
     */
    static Optional<Endpoint> read(Config config, ConfigErrors errors) {
        var reader = new EndpointSettings(config, errors);
        var token = reader.configuredFile(TOKEN_FILE).flatMap(reader::readToken);
        var tlsContext = reader.readTlsContext();
        if (errors.isEmpty() && config.getBoolean(ALLOW_REMOTE) && token.isEmpty()) {
            errors.add(
                    config,
                    ALLOW_REMOTE,
                    TOKEN_FILE + " must also be set, or anyone could control the cluster");
        }
        return errors.isEmpty()
                ? Optional.of(
                        new Endpoint(
                                HostAddress.withoutBrackets(config.getString(ADDRESS)),
                                config.getInt(PORT),
                                new SharedTokenAuth(token),
                                tlsContext))
                : Optional.empty();
    }

    private Optional<SharedToken> readToken(Path file) {
        return loadOrRecordError(TOKEN_FILE, () -> SharedToken.read(file));
    }

    private Optional<Supplier<SSLContext>> readTlsContext() {
        var certificateFile = configuredFile(CERTIFICATE);
        var keyFile = configuredFile(CERTIFICATE_KEY);
        if (certificateFile.isPresent() != keyFile.isPresent()) {
            errors.add(
                    config,
                    certificateFile.isPresent() ? CERTIFICATE : CERTIFICATE_KEY,
                    "%s must also be set"
                            .formatted(
                                    certificateFile.isPresent() ? CERTIFICATE_KEY : CERTIFICATE));
            return Optional.empty();
        }
        return certificateFile.flatMap(file ->
                loadOrRecordError(
                        CERTIFICATE, () -> new RenewableCertificate(file, keyFile.orElseThrow())));
    }

    private Optional<Path> configuredFile(String setting) {
        return Optional.of(config.getString(setting)).filter(file -> !file.isEmpty()).map(Path::of);
    }

    private interface FileLoader<T> {
        T load() throws IOException;
    }

    /**
     * Records a load failure as transient, because the file may be created or replaced before the
     * node's next start.
     */
    private <T> Optional<T> loadOrRecordError(String setting, FileLoader<T> loader) {
        try {
            return Optional.of(loader.load());
        } catch (IllegalArgumentException e) {
            errors.addTransient(config, setting, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            // Include the exception's type, because its message is often only the file name.
            errors.addTransient(config, setting, "cannot read the file: " + e);
        }
        return Optional.empty();
    }
}
