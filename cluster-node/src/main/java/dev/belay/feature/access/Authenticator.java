package dev.belay.feature.access;

import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.SocketPeer;
import java.net.InetAddress;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.AttributeKeys;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.RemoteAddress;

/**
 * Identifies the sender of a request.
 *
 * <p>A token either belongs to an account or is the shared token from the node's configuration. A
 * valid token or session always determines the caller, even for a local request. Local processes
 * that run as root or as the node's user need no credentials.
 *
 * <p>Until the first account exists, anonymous callers are admitted if they are local, or if no
 * shared token is configured. They have read-only access while the node is loading the accounts.
 */
final class Authenticator {
    /**
     * Headers that mark a proxied request. Such a request never counts as coming from root, even if
     * the proxy runs as root.
     */
    private static final List<String> PROXY_HEADERS =
            List.of("Forwarded", "X-Forwarded-For", "Via");

    private final SharedTokenAuth sharedTokenAuth;
    private final Supplier<Accounts> accounts;
    private final TokenSessions sharedTokenSessions;
    private final Clock clock;

    private final BooleanSupplier accountsLoaded;
    private final BooleanSupplier isCatchingUp;

    Authenticator(SharedTokenAuth sharedTokenAuth, AccountStore store, Clock clock) {
        this.sharedTokenAuth = sharedTokenAuth;
        this.accounts = store::accounts;
        this.accountsLoaded = store::isLoaded;
        this.isCatchingUp = store::isCatchingUp;
        this.sharedTokenSessions = store.tokenSessions();
        this.clock = clock;
    }

    Optional<Caller> authenticate(HttpRequest request) {
        return identify(request).map(caller -> caller.withAddress(remoteHost(request)));
    }

    static String remoteHost(HttpRequest request) {
        return remoteAddress(request).map(InetAddress::getHostAddress).orElse("");
    }

    private Optional<Caller> identify(HttpRequest request) {
        var authorization = authorizationHeader(request);
        var cookie = SessionResource.sessionCookie(request);
        if (sharedTokenAuth.matches(authorization)) {
            return Optional.of(Caller.SHARED_TOKEN);
        }
        var session =
                sharedTokenSession(request)
                        .filter(_ -> !isCatchingUp.getAsBoolean())
                        .filter(sharedTokenSessions::isActive);
        if (session.isPresent()) {
            return Optional.of(Caller.SHARED_TOKEN.withExpiry(session.get().expiresAt()));
        }
        var currentAccounts = accounts.get();
        return Stream.concat(SharedTokenAuth.bearerToken(authorization).stream(), cookie.stream())
                .flatMap(token -> authenticateAccountToken(currentAccounts, token).stream())
                .findFirst()
                .or(() -> identifyWithoutToken(request, currentAccounts));
    }

    /**
     * Returns the session from the request's cookie if that session was opened with the shared
     * token. The session may have expired or been revoked.
     */
    Optional<TokenSession> sharedTokenSession(HttpRequest request) {
        return SessionResource.sessionCookie(request).flatMap(sharedTokenAuth::verifySession);
    }

    private Optional<Caller> authenticateAccountToken(Accounts currentAccounts, String token) {
        return currentAccounts.requiresAuthentication()
                ? currentAccounts
                        .authenticate(Secrets.hashSecret(token), clock.instant())
                        .map(Caller::of)
                : Optional.empty();
    }

    private Optional<Caller> identifyWithoutToken(HttpRequest request, Accounts currentAccounts) {
        if (isFromRootOrNodeUser(request)) {
            return Optional.of(Caller.ROOT);
        }
        boolean isLocal = remoteAddress(request).filter(InetAddress::isLoopbackAddress).isPresent();
        return !currentAccounts.requiresAuthentication()
                        && (isLocal || sharedTokenAuth.isDisabled())
                ? Optional.of(
                        accountsLoaded.getAsBoolean() ? Caller.ANONYMOUS : Caller.ANONYMOUS_VIEWER)
                : Optional.empty();
    }

    private static boolean isFromRootOrNodeUser(HttpRequest request) {
        return PROXY_HEADERS.stream().noneMatch(name -> request.getHeader(name).isPresent())
                && request.getAttribute(SocketPeer.KEY)
                        .filter(SocketPeer::isRootOrNodeUser)
                        .isPresent();
    }

    /**
     * Returns whether the {@code Authorization} header contains a valid token. Such a request
     * cannot be a cross-site forgery: browsers add cookies automatically, but never this header.
     */
    boolean hasValidAuthorizationHeader(HttpRequest request) {
        var authorization = authorizationHeader(request);
        return sharedTokenAuth.matches(authorization)
                || SharedTokenAuth.bearerToken(authorization)
                        .flatMap(token -> authenticateAccountToken(accounts.get(), token))
                        .isPresent();
    }

    Problem unauthenticatedError(HttpRequest request) {
        boolean hasCredentials =
                authorizationHeader(request).isPresent()
                        || SessionResource.sessionCookie(request).isPresent();
        return hasCredentials
                        && !accountsLoaded.getAsBoolean()
                        && (isCatchingUp.getAsBoolean() || sharedTokenSession(request).isEmpty())
                ? accountsNotLoadedError()
                : SharedTokenAuth.unauthorized(
                        hasCredentials, accounts.get().requiresAuthentication());
    }

    static Problem accountsNotLoadedError() {
        return new Problem(
                Problem.Code.NOT_READY,
                "This node has just started, and is still reading the cluster log. Nothing was changed.",
                "Try again in a few seconds, or use another node.");
    }

    static Optional<String> authorizationHeader(HttpRequest request) {
        return request.getHeader("Authorization").map(HttpHeader::value);
    }

    /**
     * Returns the peer address of the connection. Forwarding headers are ignored, because any
     * client can forge them.
     */
    static Optional<InetAddress> remoteAddress(HttpRequest request) {
        return request.getAttribute(AttributeKeys.remoteAddress).flatMap(RemoteAddress::getAddress);
    }
}
