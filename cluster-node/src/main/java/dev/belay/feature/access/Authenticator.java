package dev.belay.feature.access;

import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.Caller;
import dev.belay.http.Gate;
import dev.belay.http.Peer;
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
    private static final List<String> FOR_OTHERS = List.of("Forwarded", "X-Forwarded-For", "Via");

    private final Gate gate;
    private final Supplier<Accounts> accounts;
    private final TokenSessions sessions;
    private final Clock clock;

    private final BooleanSupplier knows;

    Authenticator(Gate gate, AccountStore store, Clock clock) {
        this.gate = gate;
        this.accounts = store::accounts;
        this.knows = store::knowsAccounts;
        this.sessions = store.tokenSessions();
        this.clock = clock;
    }

    /** Empty: nobody whom this node knows. */
    Optional<Caller> of(HttpRequest request) {
        return known(request).map(caller -> caller.at(from(request)));
    }

    static String from(HttpRequest request) {
        return address(request).map(InetAddress::getHostAddress).orElse("");
    }

    private Optional<Caller> known(HttpRequest request) {
        var authorization = authorization(request);
        var cookie = SessionResource.of(request);
        if (gate.isToken(authorization)) {
            return Optional.of(Caller.WITH_TOKEN);
        }
        var session = tokenSession(request).filter(sessions::isActive);
        if (session.isPresent()) {
            return Optional.of(Caller.WITH_TOKEN.until(session.get().end()));
        }
        var known = accounts.get();
        return Stream.concat(Gate.word(authorization).stream(), cookie.stream())
                .flatMap(word -> bearer(known, word).stream())
                .findFirst()
                .or(() -> withoutWord(request, known));
    }

    /** Returns the shared token's session in the request's cookie, even if it has ended. */
    Optional<TokenSession> tokenSession(HttpRequest request) {
        return SessionResource.of(request).flatMap(gate::session);
    }

    private Optional<Caller> bearer(Accounts known, String word) {
        return known.areUsed()
                ? known.bearer(Secrets.secret(word), clock.instant()).map(Caller::of)
                : Optional.empty();
    }

    private Optional<Caller> withoutWord(HttpRequest request, Accounts known) {
        if (isRoot(request)) {
            return Optional.of(Caller.ROOT);
        }
        boolean isHere = address(request).filter(InetAddress::isLoopbackAddress).isPresent();
        return !known.areUsed() && (isHere || gate.isOpen())
                ? Optional.of(knows.getAsBoolean() ? Caller.ANYBODY : Caller.LOOKING)
                : Optional.empty();
    }

    private static boolean isRoot(HttpRequest request) {
        return FOR_OTHERS.stream().noneMatch(name -> request.getHeader(name).isPresent())
                && request.getAttribute(Peer.KEY).filter(Peer::isRoot).isPresent();
    }

    /**
     * Whether a request has a word in its header that lets somebody in. Then no page of another
     * site sent it: browsers add cookies by themselves, but never such a header.
     */
    boolean isNoPage(HttpRequest request) {
        var authorization = authorization(request);
        return gate.isToken(authorization)
                || Gate.word(authorization)
                        .flatMap(word -> bearer(accounts.get(), word))
                        .isPresent();
    }

    /** What a stranger is told. */
    Problem refusal(HttpRequest request) {
        boolean tried =
                authorization(request).isPresent() || SessionResource.of(request).isPresent();
        return tried && !knows.getAsBoolean() && tokenSession(request).isEmpty()
                ? notYet()
                : Gate.refusal(tried, accounts.get().areUsed());
    }

    /** What somebody is told whom this node may know in a moment. */
    static Problem notYet() {
        return new Problem(
                Problem.Code.NOT_READY,
                "This node has just started and is still loading accounts. Nothing was changed.",
                "Try again in a few seconds, or use another node.");
    }

    static Optional<String> authorization(HttpRequest request) {
        return request.getHeader("Authorization").map(HttpHeader::value);
    }

    /** The other end of the connection itself: a header about it can be written by anybody. */
    static Optional<InetAddress> address(HttpRequest request) {
        return request.getAttribute(AttributeKeys.remoteAddress).flatMap(RemoteAddress::getAddress);
    }
}
