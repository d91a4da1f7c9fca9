package dev.belay.feature.access;

import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.Caller;
import dev.belay.http.SharedTokenAuth;
import dev.belay.http.SocketPeer;
import dev.belay.http.Problem;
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
 * Tells who sent a request. A word that lets somebody in says it first, also on this machine;
 * otherwise root is known here, and until the first account everybody whom the configuration lets
 * in.
 */
final class Authenticator {
    /** A proxy tells by these that it speaks for others. So it may run as root. */
    private static final List<String> PROXY_HEADERS = List.of("Forwarded", "X-Forwarded-For", "Via");

    private final SharedTokenAuth sharedToken;
    private final Supplier<Accounts> accounts;
    private final TokenSessions sessions;
    private final Clock clock;

    private final BooleanSupplier accountsLoaded;

    Authenticator(SharedTokenAuth sharedToken, AccountStore store, Clock clock) {
        this.sharedToken = sharedToken;
        this.accounts = store::accounts;
        this.accountsLoaded = store::isLoaded;
        this.sessions = store.tokenSessions();
        this.clock = clock;
    }

    /** Empty: nobody whom this node knows. */
    Optional<Caller> authenticate(HttpRequest request) {
        return identify(request).map(caller -> caller.withAddress(remoteHost(request)));
    }

    static String remoteHost(HttpRequest request) {
        return remoteAddress(request).map(InetAddress::getHostAddress).orElse("");
    }

    private Optional<Caller> identify(HttpRequest request) {
        var authorization = authorization(request);
        var cookie = SessionResource.sessionCookie(request);
        if (sharedToken.matches(authorization)) {
            return Optional.of(Caller.SHARED_TOKEN);
        }
        var session = tokenSession(request).filter(sessions::isActive);
        if (session.isPresent()) {
            return Optional.of(Caller.SHARED_TOKEN.withExpiry(session.get().expiresAt()));
        }
        var currentAccounts = accounts.get();
        return Stream.concat(SharedTokenAuth.bearerToken(authorization).stream(), cookie.stream())
                .flatMap(token -> authenticateToken(currentAccounts, token).stream())
                .findFirst()
                .or(() -> identifyWithoutToken(request, currentAccounts));
    }

    /** Returns the shared token's session in the request's cookie, even if it has ended. */
    Optional<TokenSession> tokenSession(HttpRequest request) {
        return SessionResource.sessionCookie(request).flatMap(sharedToken::verifySession);
    }

    private Optional<Caller> authenticateToken(Accounts currentAccounts, String token) {
        return currentAccounts.requiresAuthentication()
                ? currentAccounts.authenticate(Secrets.secretHash(token), clock.instant()).map(Caller::of)
                : Optional.empty();
    }

    private Optional<Caller> identifyWithoutToken(HttpRequest request, Accounts currentAccounts) {
        if (isRoot(request)) {
            return Optional.of(Caller.ROOT);
        }
        boolean isLocal = remoteAddress(request).filter(InetAddress::isLoopbackAddress).isPresent();
        return !currentAccounts.requiresAuthentication() && (isLocal || sharedToken.isDisabled())
                ? Optional.of(accountsLoaded.getAsBoolean() ? Caller.ANONYMOUS : Caller.ANONYMOUS_VIEWER)
                : Optional.empty();
    }

    private static boolean isRoot(HttpRequest request) {
        return PROXY_HEADERS.stream().noneMatch(name -> request.getHeader(name).isPresent())
                && request.getAttribute(SocketPeer.KEY).filter(SocketPeer::isRoot).isPresent();
    }

    /**
     * Whether a request has a word in its header that lets somebody in. Then no page of another
     * site sent it: browsers add cookies by themselves, but never such a header.
     */
    boolean hasValidAuthorizationHeader(HttpRequest request) {
        var authorization = authorization(request);
        return sharedToken.matches(authorization)
                || SharedTokenAuth.bearerToken(authorization)
                        .flatMap(token -> authenticateToken(accounts.get(), token))
                        .isPresent();
    }

    /** What a stranger is told. */
    Problem refusal(HttpRequest request) {
        boolean hasCredentials =
                authorization(request).isPresent() || SessionResource.sessionCookie(request).isPresent();
        return hasCredentials && !accountsLoaded.getAsBoolean() && tokenSession(request).isEmpty()
                ? accountsNotLoaded()
                : SharedTokenAuth.unauthorized(hasCredentials, accounts.get().requiresAuthentication());
    }

    /** What somebody is told whom this node may know in a moment. */
    static Problem accountsNotLoaded() {
        return new Problem(
                Problem.Code.NOT_READY,
                "This node has just started and is still loading accounts. Nothing was changed.",
                "Try again in a few seconds, or use another node.");
    }

    static Optional<String> authorization(HttpRequest request) {
        return request.getHeader("Authorization").map(HttpHeader::value);
    }

    /** The other end of the connection itself: a header about it can be written by anybody. */
    static Optional<InetAddress> remoteAddress(HttpRequest request) {
        return request.getAttribute(AttributeKeys.remoteAddress).flatMap(RemoteAddress::getAddress);
    }
}
