package dev.belay.feature.access;

import dev.belay.model.WireNames;
import dev.belay.admin.ClusterReader;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.Accounts.User;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.Secret;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Endpoint;
import dev.belay.http.Gate;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
import dev.belay.model.Fault;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/**
 * {@code /session}: somebody shows a password or a token once, and gets a word that lets them in
 * from then on. It comes as a cookie. No script can read that, and pages of other sites do not send
 * it.
 */
public final class SessionResource implements Resource {
    private static final int MOST = 60;

    /** Leaves room for the whole line that {@code belay user add} prints. */
    private static final int LONGEST_INVITATION = 500;

    private final AccountStore store;
    private final ClusterReader reader;
    private final Carrier carrier;
    private final Gate gate;
    private final Authenticator callers;
    private final LoginThrottle guesses = new LoginThrottle(System::nanoTime);
    private final Endpoint endpoint;

    SessionResource(ApiContext api, AccountStore store) {
        this.store = store;
        this.reader = api.reader();
        this.carrier = api.carrier();
        this.gate = api.endpoint().gate();
        this.callers = new Authenticator(gate, store, Clock.systemUTC());
        this.endpoint = api.endpoint();
    }

    /**
     * Who is logged in.
     *
     * @param end null: it does not end by itself
     * @param loginAt where people on other machines log in; null: the configuration says it
     * @param certificate the fingerprint of the one that this node has made itself, and shows there
     */
    public record SessionView(
            boolean open,
            String name,
            Role role,
            List<String> vms,
            Optional<Instant> end,
            Optional<String> loginAt,
            Optional<String> certificate) {}

    private SessionView view(Caller caller) {
        return new SessionView(
                true,
                caller.name(),
                caller.may().role(),
                caller.may().vms(),
                caller.end(),
                endpoint.outsideUrl(),
                endpoint.outer().map(outer -> outer.certificate().fingerprint().toString()));
    }

    /**
     * What somebody types to log in.
     *
     * @param invitation instead of a name, for the first time
     * @param from which machine or browser
     */
    private record Attempt(
            Optional<String> name, Optional<String> invitation, String password, String from) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showSession", this::show);
        routes.on("openSession", this::open);
        routes.on("changePassword", this::changePassword);
        routes.on("closeSession", this::close);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        return Answers.json(200, view(Caller.of(request)));
    }

    private HttpResponse open(HttpRequest request) {
        Query.of(request);
        return ((HttpEntity.Strict) request.entity()).getData().isEmpty()
                ? withToken(request)
                : withPassword(request);
    }

    private HttpResponse withToken(HttpRequest request) {
        var authorization = Authenticator.authorization(request);
        if (gate.isToken(authorization)) {
            var session = store.tokenSessions().open();
            return opened(Caller.WITH_TOKEN.until(session.end()), gate.cookie(session));
        }
        if (callers.isNoPage(request)) {
            return opened(callers.of(request).orElseThrow(), Gate.word(authorization));
        }
        if (!gate.isOpen() || store.accounts().areUsed()) {
            throw new ProblemException(callers.refusal(request));
        }
        return opened(Caller.ANYBODY, Optional.empty());
    }

    private HttpResponse withPassword(HttpRequest request) {
        var attempt =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name and password",
                        SessionResource::attempt);
        if (!store.knowsAccounts()) {
            throw new ProblemException(Authenticator.notYet());
        }
        var word = Secrets.token();
        var accounts =
                attempt.invitation()
                        .map(invitation ->
                                choose(attempt, invitation, Authenticator.from(request), word))
                        .orElseGet(() -> logIn(attempt, Authenticator.from(request), word));
        var bearer = accounts.bearer(Secrets.secret(word), Instant.now());
        return opened(Caller.of(bearer.orElseThrow()), Optional.of(word));
    }

    private static Attempt attempt(Fields fields) {
        var password = fields.text("password", Passwords.LONGEST);
        var invitation = fields.text("invitation", LONGEST_INVITATION);
        var name = fields.text("name", MOST);
        if (!fields.has("invitation")) {
            fields.required("name", name, "your user name");
        }
        if (invitation.isPresent()
                && password.filter(it -> it.length() < Passwords.SHORTEST).isPresent()) {
            fields.fault(
                    "password",
                    "must be at least %d characters long".formatted(Passwords.SHORTEST));
        }
        return new Attempt(
                name,
                invitation,
                fields.required("password", password, "a password"),
                fields.text("from", MOST).orElse("browser"));
    }

    private Accounts choose(Attempt attempt, String invitation, String address, String word) {
        var secret = Secrets.ofInvitation(invitation);
        var user = store.accounts().invited(secret, Instant.now());
        if (user.isEmpty()) {
            throw new ProblemException(
                    Code.UNAUTHORIZED,
                    "This invitation code has already been used, is more than a day old, or is not valid for this cluster. Nothing was changed.",
                    "If you have already set a password, log in with it. Otherwise, ask an admin for a new code: belay user add.");
        }
        var password = Passwords.hashed(attempt.password(), reader.version());
        return carry(
                user.get().name(),
                address,
                new AccessInput.ChoosePassword(
                        secret, password, attempt.from(), Secrets.secret(word)));
    }

    private Accounts logIn(Attempt attempt, String address, String word) {
        var name = attempt.name().orElseThrow();
        var kept = checked(name, address, attempt.password());
        return carry(name, address, logIn(name, kept, attempt, word));
    }

    private record Change(String password, String newPassword) {}

    private HttpResponse changePassword(HttpRequest request) {
        Query.of(request);
        var change =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "password and newPassword",
                        fields -> {
                            var form =
                                    "a password of at least %d characters"
                                            .formatted(Passwords.SHORTEST);
                            return new Change(
                                    fields.required(
                                            "password",
                                            fields.text("password", Passwords.LONGEST),
                                            "your current password"),
                                    fields.required(
                                            "newPassword",
                                            fields.text("newPassword", Passwords.LONGEST),
                                            form));
                        });
        if (change.newPassword().length() < Passwords.SHORTEST) {
            throw RequestBody.invalid(
                    Code.INVALID_BODY,
                    List.of(
                            new Fault(
                                    "newPassword",
                                    "must be at least %d characters long"
                                            .formatted(Passwords.SHORTEST))));
        }
        var caller = Caller.of(request);
        if (store.accounts().user(caller.name()).isEmpty()) {
            throw new ProblemException(
                    Code.CONFLICT,
                    "You are not logged in as a user, so you have no password. Nothing was changed.",
                    "Log in first. An admin can reset a password: belay user reset <name>");
        }
        var address = Authenticator.from(request);
        var word =
                Secrets.secret(
                        Gate.word(Authenticator.authorization(request))
                                .or(() -> of(request))
                                .orElse(""));
        var old = checked(caller.name(), address, change.password());
        var hash = Passwords.hashed(change.newPassword(), reader.version());
        carry(
                caller.name(),
                address,
                new AccessInput.ChangePassword(caller.name(), old, hash, word));
        return Answers.json(200, view(caller));
    }

    /** Returns the stored hash if the password is right. */
    private Secret checked(String name, String address, String password) {
        guesses.begin(name, address)
                .ifPresent(wait -> {
                    throw new ProblemException(
                            Code.TOO_MANY_REQUESTS,
                            "Too many failed logins from this address. Nothing was changed.",
                            "Try again in %d s.".formatted(wait.toSeconds() + 1));
                });
        var user = store.accounts().user(name);
        var kept = user.flatMap(User::password);
        if (!compared(name, address, password, kept)) {
            guesses.wrong(name, user.isPresent(), address);
            throw new ProblemException(
                    Code.UNAUTHORIZED,
                    "Incorrect user name or password. Nothing was changed.",
                    "Try again. If you have not set a password yet, choose \"Use an invitation code\" in the web console. An admin can look up user names: belay user list.");
        }
        guesses.right(name, address);
        return kept.orElseThrow();
    }

    private boolean compared(String name, String address, String password, Optional<Secret> kept) {
        try {
            return Passwords.isRight(password, kept);
        } catch (ProblemException e) {
            guesses.withdraw(name, address);
            throw e;
        }
    }

    private static AccessInput logIn(String name, Secret password, Attempt attempt, String word) {
        return new AccessInput.LogIn(name, password, attempt.from(), Secrets.secret(word));
    }

    private Accounts carry(String name, String address, AccessInput wish) {
        var what = WireNames.of(wish.getClass());
        return carrier.carry(
                new Carrier.Wish(
                        "login",
                        "/api/v1/session",
                        "Retrying is safe: log in with your user name and password",
                        true),
                store.request(wish, new Asked(Instant.now(), name, address, "", what)),
                AccessResource::refused);
    }

    private HttpResponse opened(Caller caller, Optional<String> word) {
        return Answers.json(200, view(caller))
                .addHeaders(word.map(this::cookie).stream().map(HttpHeader.class::cast).toList());
    }

    private HttpHeader cookie(String session) {
        return RawHeader.create(
                "Set-Cookie",
                "%s=%s; Path=/; HttpOnly; SameSite=Strict%s"
                        .formatted(
                                Gate.COOKIE,
                                session,
                                endpoint.tls().isPresent() ? "; Secure" : ""));
    }

    /** Ends the session and deletes its cookie. Tokens themselves stay valid. */
    private HttpResponse close(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var session = callers.tokenSession(request);
        var login =
                Gate.word(Authenticator.authorization(request))
                        .or(() -> of(request).filter(_ -> session.isEmpty()))
                        .filter(_ -> store.accounts().areUsed());
        session.filter(store.tokenSessions()::isActive).ifPresent(active -> revoke(caller, active));
        login.ifPresent(it -> logOut(caller, it));
        return Answers.json(200, Map.of("open", false))
                .addHeader(
                        RawHeader.create(
                                "Set-Cookie",
                                Gate.COOKIE + "=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict"));
    }

    private void revoke(Caller caller, TokenSession session) {
        var outcome = "The session has ended on this node, which keeps trying to inform the others";
        carrier.carry(
                new Carrier.Wish("logout", "/api/v1/session", outcome, true),
                store.tokenSessions().revoke(session, caller.asksFor(RevokeSession.class)),
                Carrier.conflict(outcome + "."));
    }

    private void logOut(Caller caller, String word) {
        carry(caller.name(), caller.from(), new AccessInput.LogOut(Secrets.secret(word)));
    }

    /** What this request has of it. */
    static Optional<String> of(HttpRequest request) {
        return request.getHeader("Cookie")
                .flatMap(sent ->
                        Stream.of(sent.value().split(";"))
                                .map(String::strip)
                                .filter(cookie -> cookie.startsWith(Gate.COOKIE + "="))
                                .map(cookie -> cookie.substring(Gate.COOKIE.length() + 1))
                                .findFirst());
    }
}
