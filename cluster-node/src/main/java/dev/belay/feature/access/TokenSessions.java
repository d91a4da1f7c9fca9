package dev.belay.feature.access;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.TokenSession;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens and revokes the browser sessions that are based on the cluster's shared API token. This
 * class is thread-safe.
 *
 * <p>A login is not written to the cluster log, so it needs no quorum. A revocation (logout) is
 * written to that log. Each node also keeps the revocations in a file, in case the cluster log is
 * unavailable.
 */
public final class TokenSessions {
    private static final Logger LOG = LoggerFactory.getLogger(TokenSessions.class);
    private static final Duration LIFETIME = Duration.ofHours(12);
    private static final Duration MAX_CLOCK_SKEW = Duration.ofHours(1);

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final InstantSource clock;
    private final Optional<Path> file;
    private final AtomicReference<RevokedSessions> localRevocations;
    private RevokedSessions lastSaved;

    /**
     * Loads the saved revocations.
     *
     * @param file the file that stores this node's revocations, or empty to keep them only in
     *     memory
     */
    public TokenSessions(
            ClusterReader reader,
            EntityRequests entities,
            InstantSource clock,
            Optional<Path> file) {
        this.reader = reader;
        this.entities = entities;
        this.clock = clock;
        this.file = file;
        lastSaved =
                file.filter(Files::exists).map(TokenSessions::load).orElse(RevokedSessions.NONE);
        localRevocations = new AtomicReference<>(lastSaved);
    }

    TokenSession open() {
        return new TokenSession(
                Secrets.newToken(), clock.instant().plus(LIFETIME).truncatedTo(ChronoUnit.SECONDS));
    }

    boolean isActive(TokenSession session) {
        var now = clock.instant();
        return session.expiresAt().isAfter(now)
                && session.expiresAt().isBefore(now.plus(LIFETIME).plus(MAX_CLOCK_SKEW))
                && !localRevocations().isRevoked(session)
                && !replicatedRevocations().isRevoked(session);
    }

    /**
     * Ends a session on this node immediately. If storing the revocation fails, {@link
     * #syncRevocations} retries.
     */
    CompletionStage<Reply<RevokedSessions>> revoke(TokenSession session, AuditRecord audit) {
        localRevocations.updateAndGet(current -> current.withRevoked(List.of(session)));
        return HandlerGroup.runOnPlatformThread("save-logouts", this::save)
                .thenCompose(_ -> replicate(session, Optional.of(audit)));
    }

    /** Exchanges revocations between this node's file and the cluster log. This method blocks. */
    void syncRevocations() {
        var replicated = replicatedRevocations();
        localRevocations.updateAndGet(current -> current.withRevoked(replicated.sessions()));
        try {
            for (var session : localRevocations().sessions()) {
                if (session.expiresAt().isAfter(clock.instant())
                        && !replicated.isRevoked(session)
                        && reader.isCaughtUp()) {
                    replicate(session, Optional.empty()).toCompletableFuture().join();
                }
            }
        } finally {
            save();
        }
    }

    private RevokedSessions localRevocations() {
        return Objects.requireNonNull(localRevocations.get());
    }

    private RevokedSessions replicatedRevocations() {
        return reader.state(Singletons.REVOKED_SESSIONS);
    }

    private CompletionStage<Reply<RevokedSessions>> replicate(
            TokenSession session, Optional<AuditRecord> audit) {
        return entities.request(Singletons.REVOKED_SESSIONS, new RevokeSession(session), audit);
    }

    private synchronized void save() {
        var current = localRevocations();
        if (file.isEmpty() || current.equals(lastSaved)) {
            return;
        }
        try {
            DurableFile.write(
                    file.get(),
                    String.join(
                            "\n", current.sessions().stream().map(TokenSession::text).toList()));
            lastSaved = current;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Reads the saved revocations. Errors are only logged, because a damaged file must not prevent
     * the node and its VMs from starting.
     */
    private static RevokedSessions load(Path file) {
        try {
            return RevokedSessions.NONE.withRevoked(
                    Files.readAllLines(file, ISO_8859_1).stream()
                            .flatMap(line -> TokenSession.parse(line).stream())
                            .toList());
        } catch (IOException e) {
            LOG.warn("Cannot read {}; only the logouts in the cluster log apply", file, e);
            return RevokedSessions.NONE;
        }
    }
}
