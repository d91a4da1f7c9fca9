package dev.belay.decision.access;

import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.access.AccessEvent.LoggedIn;
import dev.belay.decision.access.AccessEvent.LoggedOut;
import dev.belay.decision.access.AccessEvent.PasswordSet;
import dev.belay.decision.access.AccessEvent.TokenIssued;
import dev.belay.decision.access.AccessEvent.TokenRemoved;
import dev.belay.decision.access.AccessEvent.UserAdded;
import dev.belay.decision.access.AccessEvent.UserRemoved;
import dev.belay.decision.access.Accounts.Credential;
import dev.belay.decision.access.Accounts.Token;
import dev.belay.decision.access.Accounts.User;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The pure state machine for user accounts, login sessions and API tokens. */
public final class AccessStateMachine {
    public static final Duration INVITATION_LIFETIME = Duration.ofDays(1);

    public static final Duration SESSION_LIFETIME = Duration.ofDays(30);
    public static final Duration MAX_TOKEN_LIFETIME = Duration.ofDays(366);

    public static final Pattern NAME_PATTERN = Pattern.compile("[a-z][a-z0-9.-]{0,39}");

    /**
     * Applies to users and to tokens separately. A limit is needed because every authentication
     * scans all accounts.
     */
    private static final int MAX_ACCOUNTS_PER_KIND = 200;

    private static final int MAX_SESSIONS_PER_USER = 20;

    /** Audit records use these names for callers that have no account. */
    private static final Set<String> RESERVED_NAMES = Set.of("root", "somebody", "token-file");

    private AccessStateMachine() {}

    /** Applies the rule for account names to a login provider or an alert channel. */
    public static Optional<String> findNameError(String name) {
        return NAME_PATTERN.matcher(name).matches()
                ? Optional.empty()
                : Optional.of(
                        "expected 1 to 40 characters (a-z, 0-9, '.' or '-'), starting with a letter");
    }

    public static Decision<AccessEvent, Void> decide(
            Accounts accounts, Instant at, AccessInput input) {
        return switch (input) {
            case AccessInput.LogInExternal login -> ExternalUsers.logIn(accounts, at, login);
            case AccessInput.LogOutProvider(var provider) ->
                    ExternalUsers.logOutAll(accounts, at, provider);
            case AccessInput.ResetPassword(var name, _) when LoginProvider.isExternal(name) ->
                    rejected(Reason.UNSUPPORTED, "The login provider manages this user's password");
            case AccessInput.ChangeRole(var name, _) when LoginProvider.isExternal(name) ->
                    rejected(
                            Reason.UNSUPPORTED,
                            "This user's role follows from the login provider's groups");
            case AccessInput.AddUser(var name, var permissions, var invitationHash) ->
                    validateNewAccount(
                                    accounts,
                                    name,
                                    permissions.problemForUser(),
                                    (int)
                                            accounts.users().stream()
                                                    .filter(user ->
                                                            !LoginProvider.isExternal(user.name()))
                                                    .count())
                            .<Decision<AccessEvent, Void>>map(rejection -> rejection)
                            .orElseGet(() ->
                                    accepted(
                                            new UserAdded(
                                                    at,
                                                    name,
                                                    permissions,
                                                    new Credential(
                                                            "invitation",
                                                            invitationHash,
                                                            at.plus(INVITATION_LIFETIME)))));
            case AccessInput.RemoveUser(var name) ->
                    accounts.user(name).isPresent()
                            ? accepted(new UserRemoved(at, name))
                            : rejected(Reason.NOT_FOUND, "No such user: " + name);
            case AccessInput.ChoosePassword(
                            var invitationHash,
                            var passwordHash,
                            var clientName,
                            var sessionHash) ->
                    accounts.findInvitedUser(invitationHash, at)
                            .map(user ->
                                    accepted(
                                            new PasswordSet(at, user.name(), passwordHash),
                                            loginEvent(at, user.name(), clientName, sessionHash)))
                            .orElseGet(() ->
                                    rejected(
                                            Reason.CONFLICT,
                                            "This invitation code has already been used, is more than a day old, or does not belong to this cluster"));
            case AccessInput.LogIn(var name, var passwordHash, var clientName, var sessionHash) ->
                    accounts.user(name)
                                    .flatMap(User::passwordHash)
                                    .filter(passwordHash::equals)
                                    .isPresent()
                            ? accepted(loginEvent(at, name, clientName, sessionHash))
                            : rejected(
                                    Reason.CONFLICT,
                                    "The account was changed during login. Try again");
            case AccessInput.LogOut(var sessionHash) ->
                    accounts.users().stream()
                            .filter(user -> containsSession(user.sessions(), sessionHash))
                            .findFirst()
                            .map(user -> accepted(new LoggedOut(at, user.name(), sessionHash)))
                            .orElseGet(() -> new Ignored<>("no such session"));
            case AccessInput.LogOutOthers(var name, var sessionHash) -> {
                var logouts =
                        accounts.user(name).stream()
                                .flatMap(user -> otherLogouts(user, at, sessionHash))
                                .toArray(AccessEvent[]::new);
                yield logouts.length == 0 ? new Ignored<>("no other session") : accepted(logouts);
            }
            case AccessInput.ChangeRole change -> changeRole(accounts, at, change);
            case AccessInput.MoveLogin move -> moveLogin(accounts, at, move);
            case AccessInput.ResetPassword(var name, var invitationHash) ->
                    accounts.user(name)
                            .map(user ->
                                    accepted(
                                            new UserAdded(
                                                    at,
                                                    name,
                                                    user.permissions(),
                                                    new Credential(
                                                            "invitation",
                                                            invitationHash,
                                                            at.plus(INVITATION_LIFETIME)))))
                            .orElseGet(() -> rejected(Reason.NOT_FOUND, "No such user: " + name));
            case AccessInput.ChangePassword change -> changePassword(accounts, at, change);
            case AccessInput.IssueToken request -> issueToken(accounts, at, request);
            case AccessInput.RemoveToken(var name) ->
                    accounts.token(name).isPresent()
                            ? accepted(new TokenRemoved(at, name))
                            : rejected(Reason.NOT_FOUND, "No such token: " + name);
        };
    }

    private static Decision<AccessEvent, Void> changePassword(
            Accounts accounts, Instant at, AccessInput.ChangePassword change) {
        var user =
                accounts.user(change.name())
                        .filter(account ->
                                account.passwordHash()
                                        .equals(Optional.of(change.oldPasswordHash())));
        if (user.isEmpty()) {
            return rejected(Reason.CONFLICT, "The account was changed meanwhile. Try again");
        }
        var logouts = otherLogouts(user.get(), at, change.sessionHash());
        return accepted(
                Stream.concat(
                                Stream.of(
                                        new PasswordSet(
                                                at, change.name(), change.newPasswordHash())),
                                logouts)
                        .toArray(AccessEvent[]::new));
    }

    private static Stream<LoggedOut> otherLogouts(User user, Instant at, SecretHash keptSession) {
        return user.sessions().stream()
                .map(Credential::secretHash)
                .filter(sessionHash -> !sessionHash.equals(keptSession))
                .map(sessionHash -> new LoggedOut(at, user.name(), sessionHash));
    }

    private static Decision<AccessEvent, Void> changeRole(
            Accounts accounts, Instant at, AccessInput.ChangeRole change) {
        var user = accounts.user(change.name());
        if (user.isEmpty()) {
            return rejected(Reason.NOT_FOUND, "No such user: " + change.name());
        }
        var problem = change.permissions().problemForUser();
        if (problem.isPresent()) {
            return rejected(Reason.UNSUPPORTED, problem.get());
        }
        return user.get().permissions().equals(change.permissions())
                ? new Ignored<>("no change")
                : accepted(new AccessEvent.RoleChanged(at, change.name(), change.permissions()));
    }

    /** The session keeps its expiry, so that moving cannot prolong it. */
    private static Decision<AccessEvent, Void> moveLogin(
            Accounts accounts, Instant at, AccessInput.MoveLogin move) {
        for (var user : accounts.users()) {
            for (var session : user.sessions()) {
                if (session.secretHash().equals(move.oldHash()) && session.isValid(at)) {
                    return accepted(
                            new LoggedOut(at, user.name(), move.oldHash()),
                            new LoggedIn(
                                    at,
                                    user.name(),
                                    new Credential(
                                            session.name(), move.newHash(), session.expiresAt())));
                }
            }
        }
        return rejected(Reason.CONFLICT, "The session has ended or was already moved");
    }

    private static boolean containsSession(List<Credential> sessions, SecretHash sessionHash) {
        return sessions.stream().anyMatch(session -> session.secretHash().equals(sessionHash));
    }

    private static Decision<AccessEvent, Void> issueToken(
            Accounts accounts, Instant at, AccessInput.IssueToken request) {
        var lifetime = request.lifetime();
        if (lifetime.compareTo(Duration.ofMinutes(1)) < 0
                || lifetime.compareTo(MAX_TOKEN_LIFETIME) > 0) {
            return rejected(
                    Reason.UNSUPPORTED,
                    "Token lifetime must be between 1 minute and %d days"
                            .formatted(MAX_TOKEN_LIFETIME.toDays()));
        }
        if (accounts.user(request.name())
                .filter(user -> user.passwordHash().isEmpty())
                .isPresent()) {
            return rejected(
                    Reason.EXISTS,
                    "A user named %s has been invited. Choose another name"
                            .formatted(request.name()));
        }
        return validateNewAccount(
                        accounts,
                        request.name(),
                        request.permissions().problem(),
                        accounts.tokens().size())
                .<Decision<AccessEvent, Void>>map(rejection -> rejection)
                .orElseGet(() ->
                        accepted(
                                new TokenIssued(
                                        at,
                                        new Credential(
                                                request.name(),
                                                request.secretHash(),
                                                at.plus(lifetime)),
                                        request.permissions())));
    }

    private static LoggedIn loginEvent(
            Instant at, String name, String clientName, SecretHash sessionHash) {
        return new LoggedIn(
                at, name, new Credential(clientName, sessionHash, at.plus(SESSION_LIFETIME)));
    }

    private static Optional<Rejected<AccessEvent, Void>> validateNewAccount(
            Accounts accounts, String name, Optional<String> permissionsProblem, int accountCount) {
        if (!NAME_PATTERN.matcher(name).matches() || RESERVED_NAMES.contains(name)) {
            return Optional.of(
                    unsupported(
                            RESERVED_NAMES.contains(name)
                                    ? "The name %s is reserved".formatted(name)
                                    : "Names must be 1 to 40 characters (a-z, 0-9, '.' and '-') and start with a letter"));
        }
        if (permissionsProblem.isPresent()) {
            return permissionsProblem.map(reason -> unsupported(reason));
        }
        // A user who never set a password may be added again, which issues a new invitation.
        boolean hasPassword = accounts.user(name).flatMap(User::passwordHash).isPresent();
        if (hasPassword || accounts.token(name).isPresent()) {
            return Optional.of(
                    new Rejected<>(
                            Reason.EXISTS,
                            hasPassword
                                    ? "A user named %1$s already exists. To reset the password: belay user reset %1$s"
                                            .formatted(name)
                                    : "A token named %s already exists. Remove it first"
                                            .formatted(name)));
        }
        return accountCount >= MAX_ACCOUNTS_PER_KIND
                ? Optional.of(
                        conflict(
                                "The limit of %d has been reached. Remove unused accounts of this kind (users or tokens) first"
                                        .formatted(MAX_ACCOUNTS_PER_KIND)))
                : Optional.empty();
    }

    private static Decision<AccessEvent, Void> accepted(AccessEvent... events) {
        return new Accepted<>(List.of(events), List.of());
    }

    private static Decision<AccessEvent, Void> rejected(Reason reason, String message) {
        return new Rejected<>(reason, message);
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static Accounts apply(Accounts accounts, AccessEvent event) {
        long nextVersion = accounts.version() + 1;
        return switch (event) {
            case UserAdded(_, var name, var permissions, var invitation) ->
                    new Accounts(
                            nextVersion,
                            Stream.concat(
                                            usersExcept(accounts, name),
                                            Stream.of(
                                                    new User(
                                                            name,
                                                            permissions,
                                                            Optional.empty(),
                                                            Optional.of(invitation),
                                                            List.of())))
                                    .toList(),
                            accounts.tokens());
            case AccessEvent.RoleChanged(_, var name, var permissions) ->
                    updateUser(accounts, name, user -> user.withPermissions(permissions));
            case AccessEvent.ExternalUserVerified verified ->
                    new Accounts(
                            nextVersion,
                            ExternalUsers.apply(accounts, verified),
                            accounts.tokens());
            case PasswordSet(_, var name, var passwordHash) ->
                    updateUser(accounts, name, user -> user.withPassword(passwordHash));
            case LoggedIn(var at, var name, var session) ->
                    updateUser(
                            accounts,
                            name,
                            user -> user.withSessions(addSession(user.sessions(), at, session)));
            case LoggedOut(_, var name, var sessionHash) ->
                    updateUser(
                            accounts,
                            name,
                            user ->
                                    user.withSessions(
                                            user.sessions().stream()
                                                    .filter(session ->
                                                            !session.secretHash()
                                                                    .equals(sessionHash))
                                                    .toList()));
            case UserRemoved(_, var name) ->
                    new Accounts(
                            nextVersion, usersExcept(accounts, name).toList(), accounts.tokens());
            case TokenIssued(_, var credential, var permissions) ->
                    new Accounts(
                            nextVersion,
                            accounts.users(),
                            Stream.concat(
                                            accounts.tokens().stream(),
                                            Stream.of(new Token(credential, permissions)))
                                    .toList());
            case TokenRemoved(_, var name) ->
                    new Accounts(
                            nextVersion,
                            accounts.users(),
                            accounts.tokens().stream()
                                    .filter(token -> !token.credential().name().equals(name))
                                    .toList());
        };
    }

    private static Stream<User> usersExcept(Accounts accounts, String name) {
        return accounts.users().stream().filter(user -> !user.name().equals(name));
    }

    private static Accounts updateUser(Accounts accounts, String name, UnaryOperator<User> change) {
        return new Accounts(
                accounts.version() + 1,
                accounts.users().stream()
                        .map(user -> user.name().equals(name) ? change.apply(user) : user)
                        .toList(),
                accounts.tokens());
    }

    private static List<Credential> addSession(
            List<Credential> sessions, Instant at, Credential newSession) {
        var validSessions = sessions.stream().filter(session -> session.isValid(at)).toList();
        // A browser abandons a session every time it closes. Limit each client to half of the
        // user's maximum number of sessions, so that abandoned sessions cannot evict the sessions
        // of other clients.
        var sameClientSessions =
                validSessions.stream()
                        .filter(session -> session.name().equals(newSession.name()))
                        .toList();
        var evictedSessions =
                sameClientSessions.subList(
                        0, Math.max(0, sameClientSessions.size() + 1 - MAX_SESSIONS_PER_USER / 2));
        var retainedSessions =
                validSessions.stream()
                        .filter(session -> !evictedSessions.contains(session))
                        .toList();
        return Stream.concat(
                        retainedSessions.stream()
                                .skip(
                                        Math.max(
                                                0,
                                                retainedSessions.size()
                                                        + 1
                                                        - MAX_SESSIONS_PER_USER)),
                        Stream.of(newSession))
                .toList();
    }
}
