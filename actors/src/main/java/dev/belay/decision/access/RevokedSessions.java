package dev.belay.decision.access;

import dev.belay.decision.Decision;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The revocation list for browser sessions that were opened with the cluster's shared token.
 * Logging out adds the session to this list. Copies of this list can be merged in any order.
 *
 * <p>When the list overflows, the session with the earliest expiry is dropped. To keep dropped
 * sessions revoked, a full list also revokes every session that expires no later than the list's
 * last entry.
 *
 * @param sessions ordered by expiry, latest first
 */
public record RevokedSessions(List<TokenSession> sessions) {
    public static final RevokedSessions NONE = new RevokedSessions(List.of());
    static final int CAPACITY = 200;

    public record RevokeSession(TokenSession session) {}

    public record SessionRevoked(Instant at, TokenSession session) implements JournalEvent {}

    public RevokedSessions {
        sessions = List.copyOf(sessions);
    }

    public boolean isRevoked(TokenSession session) {
        return sessions.contains(session)
                || (sessions.size() >= CAPACITY
                        && !session.expiresAt().isAfter(sessions.getLast().expiresAt()));
    }

    public RevokedSessions withRevoked(List<TokenSession> additions) {
        return new RevokedSessions(
                Stream.concat(sessions.stream(), additions.stream())
                        .distinct()
                        .sorted(
                                Comparator.comparing(TokenSession::expiresAt)
                                        .reversed()
                                        .thenComparing(TokenSession::id))
                        .limit(CAPACITY)
                        .toList());
    }

    public Decision<SessionRevoked, Void> decide(Instant at, RevokeSession input) {
        return isRevoked(input.session())
                ? new Decision.Ignored<>("already revoked")
                : new Decision.Accepted<>(
                        List.of(new SessionRevoked(at, input.session())), List.of());
    }

    public RevokedSessions apply(SessionRevoked event) {
        return withRevoked(List.of(event.session()));
    }
}
