package dev.belay.decision.access;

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
import dev.belay.decision.access.Accounts.Pass;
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

/** Decides who gets an account, a login or a token, as plain values. */
public final class AccessLife {
    /** How long an invitation lets somebody choose a password. */
    public static final Duration INVITATION_LASTS = Duration.ofDays(1);

    public static final Duration LOGIN_LASTS = Duration.ofDays(30);
    public static final Duration LONGEST_TOKEN = Duration.ofDays(366);

    /** For people and programs. */
    public static final Pattern NAME = Pattern.compile("[a-z][a-z0-9.-]{0,39}");

    /** Each request is compared with all of them. */
    private static final int MOST = 200;

    private static final int MOST_LOGINS = 20;

    /** The record of events has these for who has no account. */
    private static final Set<String> TAKEN = Set.of("root", "somebody", "token-file");

    private AccessLife() {}

    public static Decision<AccessEvent, Void> decide(
            Accounts accounts, Instant at, AccessInput input) {
        return switch (input) {
            case AccessInput.AddUser(var name, var may, var invitation) ->
                    refusal(accounts, name, may, accounts.users().size())
                            .<Decision<AccessEvent, Void>>map(why -> why)
                            .orElseGet(() ->
                                    accepted(
                                            new UserAdded(
                                                    at,
                                                    name,
                                                    may,
                                                    new Pass(
                                                            "invitation",
                                                            invitation,
                                                            at.plus(INVITATION_LASTS)))));
            case AccessInput.RemoveUser(var name) ->
                    accounts.user(name).isPresent()
                            ? accepted(new UserRemoved(at, name))
                            : rejected(Reason.NOT_FOUND, "No such user: " + name);
            case AccessInput.ChoosePassword(var invitation, var password, var from, var word) ->
                    accounts.invited(invitation, at)
                            .map(user ->
                                    accepted(
                                            new PasswordSet(at, user.name(), password),
                                            login(at, user.name(), from, word)))
                            .orElseGet(() ->
                                    rejected(
                                            Reason.CONFLICT,
                                            "This invitation code has already been used, is more than a day old, or does not belong to this cluster"));
            case AccessInput.LogIn(var name, var password, var from, var word) ->
                    accounts.user(name).flatMap(User::password).filter(password::equals).isPresent()
                            ? accepted(login(at, name, from, word))
                            : rejected(
                                    Reason.CONFLICT,
                                    "The account was changed during login. Try again");
            case AccessInput.LogOut(var word) ->
                    accounts.users().stream()
                            .filter(user -> isIn(user.logins(), word))
                            .findFirst()
                            .map(user -> accepted(new LoggedOut(at, user.name(), word)))
                            .orElseGet(() -> new Ignored<>("no such session"));
            case AccessInput.ResetPassword(var name, var invitation) ->
                    accounts.user(name)
                            .map(user ->
                                    accepted(
                                            new UserAdded(
                                                    at,
                                                    name,
                                                    user.may(),
                                                    new Pass(
                                                            "invitation",
                                                            invitation,
                                                            at.plus(INVITATION_LASTS)))))
                            .orElseGet(() -> rejected(Reason.NOT_FOUND, "No such user: " + name));
            case AccessInput.ChangePassword change -> change(accounts, at, change);
            case AccessInput.IssueToken token -> issue(accounts, at, token);
            case AccessInput.RemoveToken(var name) ->
                    accounts.token(name).isPresent()
                            ? accepted(new TokenRemoved(at, name))
                            : rejected(Reason.NOT_FOUND, "No such token: " + name);
        };
    }

    private static Decision<AccessEvent, Void> change(
            Accounts accounts, Instant at, AccessInput.ChangePassword change) {
        var user =
                accounts.user(change.name())
                        .filter(known -> known.password().equals(Optional.of(change.old())));
        if (user.isEmpty()) {
            return rejected(Reason.CONFLICT, "The account was changed meanwhile. Try again");
        }
        var ended =
                user.get().logins().stream()
                        .map(Pass::secret)
                        .filter(word -> !word.equals(change.word()))
                        .map(word -> new LoggedOut(at, change.name(), word));
        return accepted(
                Stream.concat(
                                Stream.of(new PasswordSet(at, change.name(), change.password())),
                                ended)
                        .toArray(AccessEvent[]::new));
    }

    private static boolean isIn(List<Pass> logins, Secret word) {
        return logins.stream().anyMatch(login -> login.secret().equals(word));
    }

    private static Decision<AccessEvent, Void> issue(
            Accounts accounts, Instant at, AccessInput.IssueToken token) {
        var length = token.length();
        if (length.compareTo(Duration.ofMinutes(1)) < 0 || length.compareTo(LONGEST_TOKEN) > 0) {
            return rejected(
                    Reason.UNSUPPORTED,
                    "Token lifetime must be between 1 minute and %d days"
                            .formatted(LONGEST_TOKEN.toDays()));
        }
        return refusal(accounts, token.name(), token.may(), accounts.tokens().size())
                .<Decision<AccessEvent, Void>>map(why -> why)
                .orElseGet(() ->
                        accepted(
                                new TokenIssued(
                                        at,
                                        new Pass(token.name(), token.word(), at.plus(length)),
                                        token.may())));
    }

    private static LoggedIn login(Instant at, String name, String from, Secret word) {
        return new LoggedIn(at, name, new Pass(from, word, at.plus(LOGIN_LASTS)));
    }

    /** Why somebody cannot get an account; empty: they can. */
    private static Optional<Rejected<AccessEvent, Void>> refusal(
            Accounts accounts, String name, Allowance may, int others) {
        if (!NAME.matcher(name).matches() || TAKEN.contains(name)) {
            return Optional.of(
                    new Rejected<>(
                            Reason.UNSUPPORTED,
                            TAKEN.contains(name)
                                    ? "The name %s is reserved".formatted(name)
                                    : "Names must be 1 to 40 characters (a-z, 0-9, '.' and '-') and start with a letter"));
        }
        if (may.role() == Role.ADMIN && !may.isForAllVms()) {
            return Optional.of(
                    new Rejected<>(
                            Reason.UNSUPPORTED,
                            "The admin role cannot be limited to specific VMs, because admins can grant access. Use the operator role, or omit the VM list"));
        }
        // Who never chose a password gets another invitation.
        boolean hasBegun = accounts.user(name).flatMap(User::password).isPresent();
        if (hasBegun || accounts.token(name).isPresent()) {
            return Optional.of(
                    new Rejected<>(
                            Reason.EXISTS,
                            hasBegun
                                    ? "A user named %1$s already exists. To reset the password: belay user reset %1$s"
                                            .formatted(name)
                                    : "A token named %s already exists. Remove it first"
                                            .formatted(name)));
        }
        return others >= MOST
                ? Optional.of(
                        new Rejected<>(
                                Reason.CONFLICT,
                                "The limit of %d has been reached. Remove unused ones first"
                                        .formatted(MOST)))
                : Optional.empty();
    }

    private static Decision<AccessEvent, Void> accepted(AccessEvent... events) {
        return new Accepted<>(List.of(events), List.of());
    }

    private static Decision<AccessEvent, Void> rejected(Reason reason, String why) {
        return new Rejected<>(reason, why);
    }

    /** Exhaustive over events and free of rules. */
    public static Accounts apply(Accounts accounts, AccessEvent event) {
        long changes = accounts.changes() + 1;
        return switch (event) {
            case UserAdded(_, var name, var may, var invitation) ->
                    new Accounts(
                            changes,
                            Stream.concat(
                                            without(accounts, name),
                                            Stream.of(
                                                    new User(
                                                            name,
                                                            may,
                                                            Optional.empty(),
                                                            Optional.of(invitation),
                                                            List.of())))
                                    .toList(),
                            accounts.tokens());
            case PasswordSet(_, var name, var password) ->
                    changed(accounts, name, user -> user.with(password));
            case LoggedIn(var at, var name, var login) ->
                    changed(accounts, name, user -> user.with(newest(user.logins(), at, login)));
            case LoggedOut(_, var name, var word) ->
                    changed(
                            accounts,
                            name,
                            user ->
                                    user.with(
                                            user.logins().stream()
                                                    .filter(login -> !login.secret().equals(word))
                                                    .toList()));
            case UserRemoved(_, var name) ->
                    new Accounts(changes, without(accounts, name).toList(), accounts.tokens());
            case TokenIssued(_, var pass, var may) ->
                    new Accounts(
                            changes,
                            accounts.users(),
                            Stream.concat(
                                            accounts.tokens().stream(),
                                            Stream.of(new Token(pass, may)))
                                    .toList());
            case TokenRemoved(_, var name) ->
                    new Accounts(
                            changes,
                            accounts.users(),
                            accounts.tokens().stream()
                                    .filter(token -> !token.pass().name().equals(name))
                                    .toList());
        };
    }

    private static Stream<User> without(Accounts accounts, String name) {
        return accounts.users().stream().filter(user -> !user.name().equals(name));
    }

    private static Accounts changed(Accounts accounts, String name, UnaryOperator<User> change) {
        return new Accounts(
                accounts.changes() + 1,
                accounts.users().stream()
                        .map(user -> user.name().equals(name) ? change.apply(user) : user)
                        .toList(),
                accounts.tokens());
    }

    private static List<Pass> newest(List<Pass> logins, Instant at, Pass login) {
        var valid = logins.stream().filter(one -> one.isValid(at)).toList();
        // A browser that closes leaves its login behind, each day. It must not cost others theirs.
        var alike = valid.stream().filter(one -> one.name().equals(login.name())).toList();
        var gone = alike.subList(0, Math.max(0, alike.size() + 1 - MOST_LOGINS / 2));
        var left = valid.stream().filter(one -> !gone.contains(one)).toList();
        return Stream.concat(
                        left.stream().skip(Math.max(0, left.size() + 1 - MOST_LOGINS)),
                        Stream.of(login))
                .toList();
    }
}
