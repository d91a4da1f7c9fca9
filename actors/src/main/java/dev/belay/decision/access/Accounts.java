package dev.belay.decision.access;

import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The users and API tokens that may access the cluster.
 *
 * @param version the number of changes applied so far
 */
public record Accounts(@WireName("changes") long version, List<User> users, List<Token> tokens) {
    public static final Accounts EMPTY = new Accounts(0, List.of(), List.of());

    public Accounts {
        users = List.copyOf(users);
        tokens = List.copyOf(tokens);
    }

    /** A named secret that grants access until it expires. */
    public record Credential(
            String name,
            @WireName("secret") SecretHash secretHash,
            @WireName("end") Instant expiresAt) {
        boolean isValid(Instant now) {
            return expiresAt.isAfter(now);
        }
    }

    /**
     * A person's account.
     *
     * @param passwordHash empty until the user has set a password
     * @param invitation a single-use code for setting the password
     * @param sessions one session per machine or browser, oldest first
     */
    public record User(
            String name,
            @WireName("may") Permissions permissions,
            @WireName("password") Optional<SecretHash> passwordHash,
            Optional<Credential> invitation,
            @WireName("logins") List<Credential> sessions) {
        public User {
            sessions = List.copyOf(sessions);
        }

        /** Sets the password, and discards the invitation. */
        User withPassword(SecretHash newHash) {
            return new User(name, permissions, Optional.of(newHash), Optional.empty(), sessions);
        }

        User withPermissions(Permissions newPermissions) {
            return new User(name, newPermissions, passwordHash, invitation, sessions);
        }

        User withSessions(List<Credential> newSessions) {
            return new User(name, permissions, passwordHash, invitation, newSessions);
        }
    }

    /** An API token, which programs use instead of a password. */
    public record Token(
            @WireName("pass") Credential credential, @WireName("may") Permissions permissions) {}

    /**
     * An authenticated user or program.
     *
     * @param authMethod either "token", or "login" followed by the name of the session
     */
    public record Identity(
            String name, Permissions permissions, String authMethod, Instant expiresAt) {}

    /**
     * Returns true once the first account has been created, even if all accounts are removed later.
     */
    public boolean requiresAuthentication() {
        return version > 0;
    }

    public Optional<User> user(String name) {
        return users.stream().filter(user -> user.name().equals(name)).findFirst();
    }

    /** Returns whether an admin can log in with a password that Belay stores itself. */
    public boolean hasLocalAdmin() {
        return users.stream()
                .anyMatch(user ->
                        user.permissions().role() == Role.ADMIN && user.passwordHash().isPresent());
    }

    public Optional<Token> token(String name) {
        return tokens.stream().filter(token -> token.credential().name().equals(name)).findFirst();
    }

    public Optional<User> findInvitedUser(SecretHash codeHash, Instant now) {
        return users.stream()
                .filter(user ->
                        user.invitation()
                                .filter(credential ->
                                        credential.secretHash().equals(codeHash)
                                                && credential.isValid(now))
                                .isPresent())
                .findFirst();
    }

    /**
     * Returns the owner of a token or session secret, or empty if the secret is unknown or has
     * expired.
     */
    public Optional<Identity> authenticate(SecretHash secretHash, Instant now) {
        return Stream.concat(
                        tokens.stream()
                                .filter(token -> token.credential().secretHash().equals(secretHash))
                                .map(token ->
                                        toIdentity(
                                                token.credential(),
                                                token.credential().name(),
                                                token.permissions(),
                                                "token")),
                        users.stream()
                                .flatMap(user ->
                                        user.sessions().stream()
                                                .filter(session ->
                                                        session.secretHash().equals(secretHash))
                                                .map(session ->
                                                        toIdentity(
                                                                session,
                                                                user.name(),
                                                                user.permissions(),
                                                                "login " + session.name()))))
                .filter(identity -> identity.expiresAt().isAfter(now))
                .findFirst();
    }

    private static Identity toIdentity(
            Credential credential, String name, Permissions permissions, String authMethod) {
        return new Identity(name, permissions, authMethod, credential.expiresAt());
    }
}
