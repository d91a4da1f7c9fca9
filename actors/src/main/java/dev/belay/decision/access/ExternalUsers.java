package dev.belay.decision.access;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Accounts.Credential;
import dev.belay.decision.access.Accounts.User;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides about the users of login providers. They exist in the cluster only while they have a
 * session.
 */
public final class ExternalUsers {
    /** A user who is disabled at the provider keeps access for at most this long. */
    public static final Duration SESSION_LIFETIME = Duration.ofHours(8);

    private static final int MAX_USERS = 200;

    private ExternalUsers() {}

    static Decision<AccessEvent, Void> logIn(
            Accounts accounts, Instant at, AccessInput.LogInExternal login) {
        if (!LoginProvider.isExternal(login.name())) {
            return Decision.conflict(
                    "'%s' is not the name of a provider's user".formatted(login.name()));
        }
        long others =
                accounts.users().stream()
                        .filter(user ->
                                LoginProvider.isExternal(user.name())
                                        && !isGone(user, at)
                                        && !user.name().equals(login.name()))
                        .count();
        if (others >= MAX_USERS) {
            return Decision.conflict(
                    "%d external users are logged in already".formatted(MAX_USERS));
        }
        return new Decision.Accepted<>(
                List.of(
                        new AccessEvent.ExternalUserVerified(at, login.name(), login.permissions()),
                        new AccessEvent.LoggedIn(
                                at,
                                login.name(),
                                new Credential(
                                        login.clientName(),
                                        login.sessionHash(),
                                        at.plus(SESSION_LIFETIME)))),
                List.of());
    }

    static Decision<AccessEvent, Void> logOutAll(Accounts accounts, Instant at, String provider) {
        var removals =
                accounts.users().stream()
                        .filter(user -> user.name().endsWith(LoginProvider.SEPARATOR + provider))
                        .<AccessEvent>map(user -> new AccessEvent.UserRemoved(at, user.name()))
                        .toList();
        return removals.isEmpty()
                ? new Decision.Ignored<>("no session")
                : new Decision.Accepted<>(removals, List.of());
    }

    /**
     * Gives the user's open sessions the new permissions too, and forgets users without a session.
     */
    static List<User> apply(Accounts accounts, AccessEvent.ExternalUserVerified event) {
        var verified =
                accounts.user(event.name())
                        .map(user -> user.withPermissions(event.permissions()))
                        .orElseGet(() ->
                                new User(
                                        event.name(),
                                        event.permissions(),
                                        Optional.empty(),
                                        Optional.empty(),
                                        List.of()));
        return Stream.concat(
                        accounts.users().stream()
                                .filter(user ->
                                        !user.name().equals(event.name())
                                                && !isGone(user, event.at())),
                        Stream.of(verified))
                .toList();
    }

    public static boolean isGone(User user, Instant now) {
        return LoginProvider.isExternal(user.name())
                && user.sessions().stream().noneMatch(session -> session.isValid(now));
    }
}
