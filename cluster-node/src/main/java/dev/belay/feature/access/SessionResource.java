package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.access.LoginProvider;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.Role;
import dev.belay.decision.access.SecretHash;
import dev.belay.decision.access.TokenSession;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Endpoint;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.SharedTokenAuth;
import dev.belay.input.FieldReader;
import dev.belay.model.FieldError;
import dev.belay.model.WireName;
import dev.belay.model.WireNames;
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
 * Serves {@code /session}, where a client exchanges a password or token for a session cookie.
 * JavaScript cannot read the cookie, and browsers do not send it with cross-site requests.
 */
public final class SessionResource implements Resource {
    private static final int MAX_NAME_LENGTH = 60;
    private static final int MAX_USER_NAME_LENGTH = 120;

    /** Long enough for a user to paste the whole line that {@code belay user add} prints. */
    private static final int MAX_INVITATION_LENGTH = 500;

    private final AccountStore accountStore;
    private final ReplyAwaiter replyAwaiter;
    private final SharedTokenAuth sharedTokenAuth;
    private final Authenticator authenticator;
    private final LoginCheck check;
    private final ExternalSessions externalSessions;
    private final DirectoryLogin directories;
    private final ApiContext api;
    private final Endpoint endpoint;

    SessionResource(
            ApiContext api,
            AccountStore accountStore,
            LoginCheck check,
            ExternalSessions externalSessions) {
        this.api = api;
        this.check = check;
        this.externalSessions = externalSessions;
        this.directories = new DirectoryLogin(externalSessions);
        this.accountStore = accountStore;
        this.replyAwaiter = api.replyAwaiter();
        this.sharedTokenAuth = api.endpoint().tokenAuth();
        this.authenticator = new Authenticator(sharedTokenAuth, accountStore, Clock.systemUTC());
        this.endpoint = api.endpoint();
    }

    /**
     * The current session as the API shows it.
     *
     * @param expiresAt empty if the session does not expire
     * @param loginUrl the URL for logging in from other machines, or empty if this node has no
     *     separate listener for remote logins
     * @param certificate the fingerprint of the self-signed certificate that this node presents at
     *     that URL
     */
    public record SessionView(
            boolean open,
            String name,
            Role role,
            List<String> vms,
            @WireName("end") Optional<Instant> expiresAt,
            @WireName("loginAt") Optional<String> loginUrl,
            Optional<String> certificate,
            boolean totp,
            boolean totpRequired,
            boolean files) {}

    private SessionView view(Caller caller) {
        var factors = api.state(Singletons.SECOND_FACTORS);
        return new SessionView(
                true,
                caller.name(),
                caller.permissions().role(),
                caller.permissions().vms(),
                caller.expiresAt(),
                endpoint.remoteUrl(),
                endpoint.remoteAccess()
                        .map(remoteAccess -> remoteAccess.certificate().fingerprint().toString()),
                caller.isLocalUser() && factors.find(caller.name()).isPresent(),
                factors.required(),
                caller.permissions().mayReadFiles());
    }

    /**
     * The body of a login request.
     *
     * @param invitation the invitation code, which a user sends instead of a name at the first
     *     login
     * @param clientName the machine or browser that is logging in
     */
    private record LoginAttempt(
            Optional<String> name,
            Optional<String> invitation,
            String password,
            Optional<String> code,
            String clientName) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showSession", this::show);
        routes.on("openSession", this::openSession);
        routes.on("changePassword", this::changePassword);
        routes.on("closeSession", this::closeSession);
        routes.on("showTicket", this::showTicket);
        routes.on("moveSession", this::moveSession);
    }

    private HttpResponse showTicket(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.json(
                200,
                Map.of("ticket", sessionCookie(request).flatMap(Secrets::ticketOf)),
                RawHeader.create("Cache-Control", "no-store"));
    }

    private HttpResponse moveSession(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var ticket =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "ticket",
                        fields ->
                                fields.required(
                                        "ticket",
                                        fields.text("ticket", MAX_INVITATION_LENGTH),
                                        "a ticket"));
        if (!accountStore.isLoaded()) {
            throw new ProblemException(Authenticator.accountsNotLoadedError());
        }
        var oldHash = Secrets.hashTicket(ticket);
        var identity =
                accountStore
                        .accounts()
                        .authenticate(oldHash, Instant.now())
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.UNAUTHORIZED,
                                        "The session has ended or was already moved. Nothing was changed.",
                                        "Log in again."));
        var sessionToken = Secrets.newMovableToken();
        submit(
                identity.name(),
                Authenticator.remoteHost(request),
                new AccessInput.MoveLogin(oldHash, Secrets.hashSecret(sessionToken)));
        return sessionResponse(Caller.of(identity), Optional.of(sessionToken));
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.json(200, view(Caller.of(request)));
    }

    private HttpResponse openSession(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return ((HttpEntity.Strict) request.entity()).getData().isEmpty()
                ? openWithToken(request)
                : openWithPassword(request);
    }

    private HttpResponse openWithToken(HttpRequest request) {
        var authorization = Authenticator.authorizationHeader(request);
        if (sharedTokenAuth.matches(authorization)) {
            var session = accountStore.tokenSessions().open();
            return sessionResponse(
                    Caller.SHARED_TOKEN.withExpiry(session.expiresAt()),
                    sharedTokenAuth.signSession(session));
        }
        if (authenticator.hasValidAuthorizationHeader(request)) {
            return sessionResponse(
                    authenticator.authenticate(request).orElseThrow(),
                    SharedTokenAuth.bearerToken(authorization));
        }
        if (!sharedTokenAuth.isDisabled() || accountStore.accounts().requiresAuthentication()) {
            throw new ProblemException(authenticator.unauthenticatedError(request));
        }
        return sessionResponse(Caller.ANONYMOUS, Optional.empty());
    }

    private HttpResponse openWithPassword(HttpRequest request) {
        var attempt =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "name and password",
                        SessionResource::parseAttempt);
        if (!accountStore.isLoaded()) {
            throw new ProblemException(Authenticator.accountsNotLoadedError());
        }
        var sessionToken = Secrets.newMovableToken();
        var accounts =
                attempt.invitation()
                        .map(invitation ->
                                redeemInvitation(
                                        attempt,
                                        invitation,
                                        Authenticator.remoteHost(request),
                                        sessionToken))
                        .orElseGet(() ->
                                logIn(attempt, Authenticator.remoteHost(request), sessionToken));
        return respondToLogin(accounts, sessionToken);
    }

    HttpResponse respondToLogin(Accounts accounts, String sessionToken) {
        var identity = accounts.authenticate(Secrets.hashSecret(sessionToken), Instant.now());
        return sessionResponse(Caller.of(identity.orElseThrow()), Optional.of(sessionToken));
    }

    private static LoginAttempt parseAttempt(FieldReader fields) {
        var password = fields.secret("password", Passwords.MAX_LENGTH);
        var invitation = fields.text("invitation", MAX_INVITATION_LENGTH);
        var name = fields.text("name", MAX_USER_NAME_LENGTH);
        if (!fields.has("invitation")) {
            fields.required("name", name, "your user name");
        }
        if (invitation.isPresent()
                && password.filter(text -> text.length() < Passwords.MIN_LENGTH).isPresent()) {
            fields.addError(
                    "password",
                    "must be at least %d characters long".formatted(Passwords.MIN_LENGTH));
        }
        return new LoginAttempt(
                name,
                invitation,
                fields.required("password", password, "a password"),
                fields.secret("code", LoginCheck.MAX_CODE_LENGTH),
                fields.text("from", MAX_NAME_LENGTH).orElse("browser"));
    }

    private Accounts redeemInvitation(
            LoginAttempt attempt, String invitation, String address, String sessionToken) {
        var invitationHash = Secrets.hashInvitation(invitation);
        var user = accountStore.accounts().findInvitedUser(invitationHash, Instant.now());
        if (user.isEmpty()) {
            throw new ProblemException(
                    Code.UNAUTHORIZED,
                    "This invitation code has already been used, is more than a day old, or is not valid for this cluster. Nothing was changed.",
                    "If you have already set a password, log in with it. Otherwise, ask an admin for a new code: belay user add.");
        }
        Passwords.requireUncommon("password", attempt.password(), user.get().name());
        var passwordHash = Passwords.hash(attempt.password());
        var accounts =
                submit(
                        user.get().name(),
                        address,
                        new AccessInput.ChoosePassword(
                                invitationHash,
                                passwordHash,
                                attempt.clientName(),
                                Secrets.hashSecret(sessionToken)));
        // Only now is it certain that the invitation was still valid.
        check.forgetSecondFactor(user.get().name(), address);
        return accounts;
    }

    private Accounts logIn(LoginAttempt attempt, String address, String sessionToken) {
        var name = attempt.name().orElseThrow();
        if (LoginProvider.isExternal(name)) {
            return externalSessions.open(
                    directories.authenticate(name, address, attempt.password()),
                    address,
                    attempt.clientName(),
                    sessionToken);
        }
        var storedHash = check.requireCorrectPassword(name, address, attempt.password());
        boolean usedCode = check.requireCorrectCode(name, address, attempt.code());
        var accounts = submit(name, address, loginCommand(name, storedHash, attempt, sessionToken));
        if (!usedCode) {
            // A second factor that was set up meanwhile may have missed this session.
            check.requireCorrectCode(name, address, Optional.empty());
        }
        return accounts;
    }

    private record PasswordChange(String password, String newPassword) {}

    private HttpResponse changePassword(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var change =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "password and newPassword",
                        fields -> {
                            var expectedFormat =
                                    "a password of at least %d characters"
                                            .formatted(Passwords.MIN_LENGTH);
                            return new PasswordChange(
                                    fields.required(
                                            "password",
                                            fields.secret("password", Passwords.MAX_LENGTH),
                                            "your current password"),
                                    fields.required(
                                            "newPassword",
                                            fields.secret("newPassword", Passwords.MAX_LENGTH),
                                            expectedFormat));
                        });
        if (change.newPassword().length() < Passwords.MIN_LENGTH) {
            throw RequestBody.invalidFieldsError(
                    Code.INVALID_BODY,
                    List.of(
                            new FieldError(
                                    "newPassword",
                                    "must be at least %d characters long"
                                            .formatted(Passwords.MIN_LENGTH))));
        }
        var caller = Caller.of(request);
        if (!caller.isLocalUser()) {
            throw ProblemException.conflict(
                    "You are not logged in with a local account, and Belay can change only local passwords. Nothing was changed.",
                    "Log in first. An admin can reset a password: belay user reset <name>");
        }
        var address = Authenticator.remoteHost(request);
        var sessionHash = sessionHash(request);
        var oldHash = check.requireCorrectPassword(caller.name(), address, change.password());
        Passwords.requireUncommon("newPassword", change.newPassword(), caller.name());
        var newHash = Passwords.hash(change.newPassword());
        submit(
                caller.name(),
                address,
                new AccessInput.ChangePassword(caller.name(), oldHash, newHash, sessionHash));
        return Responses.json(200, view(caller));
    }

    private static AccessInput loginCommand(
            String name, SecretHash passwordHash, LoginAttempt attempt, String sessionToken) {
        return new AccessInput.LogIn(
                name, passwordHash, attempt.clientName(), Secrets.hashSecret(sessionToken));
    }

    private Accounts submit(String name, String address, AccessInput command) {
        var commandName = WireNames.of(command.getClass());
        return replyAwaiter.await(
                new ReplyAwaiter.RequestInfo(
                        "login",
                        "/api/v1/session",
                        "Retrying is safe: log in with your user name and password",
                        true),
                accountStore.request(
                        command, new AuditRecord(Instant.now(), name, address, "", commandName)),
                AccessResource::toProblem);
    }

    private HttpResponse sessionResponse(Caller caller, Optional<String> sessionToken) {
        return Responses.json(200, view(caller))
                .addHeaders(
                        sessionToken.map(this::sessionCookieHeader).stream()
                                .map(HttpHeader.class::cast)
                                .toList());
    }

    private HttpHeader sessionCookieHeader(String sessionToken) {
        return RawHeader.create(
                "Set-Cookie",
                "%s=%s; Path=/; HttpOnly; SameSite=Strict%s"
                        .formatted(
                                SharedTokenAuth.SESSION_COOKIE,
                                sessionToken,
                                endpoint.tls().isPresent() ? "; Secure" : ""));
    }

    /**
     * Ends the session and deletes its cookie. If the session was opened with an API token, that
     * token stays valid.
     */
    private HttpResponse closeSession(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var sharedTokenSession = authenticator.sharedTokenSession(request);
        var loginToken =
                SharedTokenAuth.bearerToken(Authenticator.authorizationHeader(request))
                        .or(() -> sessionCookie(request).filter(_ -> sharedTokenSession.isEmpty()))
                        .filter(_ -> accountStore.accounts().requiresAuthentication());
        sharedTokenSession
                .filter(accountStore.tokenSessions()::isActive)
                .ifPresent(activeSession -> revokeSharedTokenSession(caller, activeSession));
        loginToken.ifPresent(token -> logOut(caller, token));
        return Responses.json(200, Map.of("open", false))
                .addHeader(
                        RawHeader.create(
                                "Set-Cookie",
                                SharedTokenAuth.SESSION_COOKIE
                                        + "=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict"));
    }

    private void revokeSharedTokenSession(Caller caller, TokenSession session) {
        var outcome = "The session has ended on this node, which keeps trying to inform the others";
        replyAwaiter.await(
                new ReplyAwaiter.RequestInfo("logout", "/api/v1/session", outcome, true),
                accountStore
                        .tokenSessions()
                        .revoke(session, caller.auditRecordForType(RevokeSession.class)),
                ReplyAwaiter.asConflict(outcome + "."));
    }

    private void logOut(Caller caller, String sessionToken) {
        submit(
                caller.name(),
                caller.address(),
                new AccessInput.LogOut(Secrets.hashSecret(sessionToken)));
    }

    static Optional<String> sessionCookie(HttpRequest request) {
        return cookie(request, SharedTokenAuth.SESSION_COOKIE);
    }

    static Optional<String> cookie(HttpRequest request, String name) {
        return request.getHeader("Cookie")
                .flatMap(header ->
                        Stream.of(header.value().split(";"))
                                .map(String::strip)
                                .filter(cookie -> cookie.startsWith(name + "="))
                                .map(cookie -> cookie.substring(name.length() + 1))
                                .findFirst());
    }

    static SecretHash sessionHash(HttpRequest request) {
        return Secrets.hashSecret(
                SharedTokenAuth.bearerToken(Authenticator.authorizationHeader(request))
                        .or(() -> sessionCookie(request))
                        .orElse(""));
    }
}
