package dev.belay.tls;

import dev.belay.decision.status.Concern;
import dev.belay.decision.status.ValidityPeriod;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The API's configured certificate, which follows its files. This class is thread-safe. */
public final class RenewableCertificate implements Supplier<SSLContext> {
    private static final Logger LOG = LoggerFactory.getLogger(RenewableCertificate.class);

    /** A renewal replaces two files, which do not match in between. */
    private static final Duration PROBLEM_DELAY = Duration.ofMinutes(1);

    private final Path certificateFile;
    private final Path keyFile;
    private volatile Loaded loaded;
    private volatile Optional<Failure> failure = Optional.empty();

    private record Loaded(
            List<ByteBuffer> contents, SSLContext context, Optional<ValidityPeriod> validity) {}

    private record Failure(String reason, TimeMark since) {}

    /** Throws like {@link ServerCertificate#loadSslContext}. */
    public RenewableCertificate(Path certificateFile, Path keyFile) throws IOException {
        this.certificateFile = certificateFile;
        this.keyFile = keyFile;
        loaded = load();
    }

    /** The contents are read first, so that a change in between is noticed at the next check. */
    private Loaded load() throws IOException {
        return new Loaded(
                contents(),
                ServerCertificate.loadSslContext(certificateFile, keyFile),
                ServerCertificate.validity(certificateFile));
    }

    /** Times and sizes could miss a change, because renewal tools replace symbolic links. */
    private List<ByteBuffer> contents() throws IOException {
        return List.of(
                ByteBuffer.wrap(Files.readAllBytes(certificateFile)),
                ByteBuffer.wrap(Files.readAllBytes(keyFile)));
    }

    /** Uses changed files for new connections. If they are unusable, the old certificate stays. */
    public synchronized void reload() {
        try {
            if (!contents().equals(loaded.contents())) {
                loaded = load();
                LOG.info("now serving the renewed certificate {}", certificateFile);
            }
            failure = Optional.empty();
        } catch (IOException | IllegalArgumentException e) {
            var reason =
                    e instanceof IOException
                            ? "cannot read the file: " + e
                            : String.valueOf(e.getMessage());
            failure =
                    Optional.of(
                            new Failure(
                                    reason, failure.map(Failure::since).orElseGet(TimeMark::now)));
        }
    }

    @Override
    public SSLContext get() {
        return loaded.context();
    }

    /** Reports the expiry of the certificate in use, and files that have stayed unusable. */
    public List<Concern> concerns(ServerName node, Instant now) {
        var expiry =
                loaded.validity()
                        .flatMap(period ->
                                period.certificateExpiryConcern(
                                        node,
                                        "Renew %s and its key. The node uses them within seconds."
                                                .formatted(certificateFile),
                                        now));
        var unusable =
                failure.filter(known -> known.since().isOlderThan(PROBLEM_DELAY))
                        .map(known ->
                                Concern.notice(
                                        ValidityPeriod.CERTIFICATE_CONCERN_PREFIX + node + "/files",
                                        Concern.Kind.ACCESS,
                                        "The TLS certificate files of %s are unusable"
                                                .formatted(node),
                                        "The node still serves the earlier certificate, but would not start with these files: %s."
                                                .formatted(known.reason()),
                                        "Correct %s and %s.".formatted(certificateFile, keyFile)));
        return Stream.concat(expiry.stream(), unusable.stream()).toList();
    }
}
