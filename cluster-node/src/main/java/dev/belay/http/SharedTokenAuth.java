package dev.belay.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.access.TokenSession;
import java.security.MessageDigest;
import java.util.Map;
import java.util.Optional;

/**
 * Authenticates requests against the optional shared token from {@code belay.http.token-file}, and
 * signs browser sessions with that token.
 */
public final class SharedTokenAuth {
    /**
     * A browser exchanges the token for this cookie, because it cannot add an {@code Authorization}
     * header to an event stream request.
     */
    public static final String SESSION_COOKIE = "belay-session";

    private static final String BEARER_PREFIX = "Bearer ";
    private static final String ACCOUNTS_FIELD = "accounts";

    private final Optional<SharedToken> token;

    public SharedTokenAuth(Optional<SharedToken> token) {
        this.token = token;
    }

    public boolean isDisabled() {
        return token.isEmpty();
    }

    /**
     * Returns whether the {@code Authorization} header contains the shared token. Such a request
     * cannot be a cross-site forgery, because browsers never add the token automatically.
     */
    public boolean matches(Optional<String> authorization) {
        return bearerToken(authorization)
                .flatMap(presented -> token.filter(configured -> configured.matches(presented)))
                .isPresent();
    }

    /** Extracts the bearer token from an {@code Authorization} header, without validating it. */
    public static Optional<String> bearerToken(Optional<String> authorization) {
        return authorization
                .filter(header ->
                        header.regionMatches(true, 0, BEARER_PREFIX, 0, BEARER_PREFIX.length()))
                .map(header -> header.substring(BEARER_PREFIX.length()).strip());
    }

    /** Returns the signed cookie value for a session; empty if this node has no token. */
    public Optional<String> signSession(TokenSession session) {
        return token.map(
                configured -> session.text() + "." + configured.sign("session " + session.text()));
    }

    /** Returns the session of a correctly signed cookie. The session may be expired or revoked. */
    public Optional<TokenSession> verifySession(String cookie) {
        return TokenSession.parse(cookie.split("\\.", 2)[0])
                .filter(session ->
                        signSession(session)
                                .filter(signed -> constantTimeEquals(signed, cookie))
                                .isPresent());
    }

    private static boolean constantTimeEquals(String expected, String actual) {
        return MessageDigest.isEqual(expected.getBytes(UTF_8), actual.getBytes(UTF_8));
    }

    public static Problem unauthorized(boolean sentInvalidCredentials, boolean hasAccounts) {
        return hasAccounts
                ? new Problem(
                        Problem.Code.UNAUTHORIZED,
                        "Authentication required: %s. Nothing was changed."
                                .formatted(
                                        sentInvalidCredentials
                                                ? "the session or token is invalid or has expired"
                                                : "you are not logged in and sent no token"),
                        "Log in with 'belay login <address>'. To use an API token, pass --token-file <file> or send 'Authorization: Bearer <token>'. On the server itself, root needs no credentials.",
                        Map.of(ACCOUNTS_FIELD, true))
                : new Problem(
                        Problem.Code.UNAUTHORIZED,
                        "This node requires a token, but %s. Nothing was changed."
                                .formatted(
                                        sentInvalidCredentials
                                                ? "the one sent is invalid or the session has ended"
                                                : "none was sent"),
                        "The token is in the file set by belay.http.token-file on that node. Pass it with --token-file <file>, or send 'Authorization: Bearer <token>'.",
                        Map.of(ACCOUNTS_FIELD, false));
    }
}
