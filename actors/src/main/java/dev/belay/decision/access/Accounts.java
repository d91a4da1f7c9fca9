package dev.belay.decision.access;

import dev.belay.model.WireName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Who may ask the cluster for something.
 *
 * @param version how many events made it: of two copies the one with more is newer
 * @param tokens for programs, which have no password
 */
public record Accounts(@WireName("changes") long version, List<User> users, List<Token> tokens) {
    public static final Accounts EMPTY = new Accounts(0, List.of(), List.of());

    public Accounts {
        users = List.copyOf(users);
        tokens = List.copyOf(tokens);
    }

    /** A word that lets somebody in until its end; the name tells it from others. */
    public record Credential(String name, SecretHash secret, @WireName("end") Instant expiresAt) {
        boolean isValid(Instant now) {
            return expiresAt.isAfter(now);
        }
    }

    /**
     * A person.
     *
     * @param password empty: not chosen yet
     * @param invitation lets them choose one, once
     * @param logins one for each machine or browser, the newest last
     */
    public record User(
            String name,
            @WireName("may") Permissions permissions,
            Optional<SecretHash> password,
            Optional<Credential> invitation,
            List<Credential> logins) {
        public User {
            logins = List.copyOf(logins);
        }

        User with(SecretHash newPassword) {
            return new User(name, permissions, Optional.of(newPassword), Optional.empty(), logins);
        }

        User with(List<Credential> newLogins) {
            return new User(name, permissions, password, invitation, newLogins);
        }
    }

    /** A program. */
    public record Token(@WireName("pass") Credential credential, @WireName("may") Permissions permissions) {}

    /**
     * Who has shown a word.
     *
     * @param authMethod which login it was, or that it was a token
     */
    public record Identity(String name, Permissions permissions, String authMethod, Instant expiresAt) {}

    /**
     * Until the first account, nobody is asked who they are. It stays so when the last one goes.
     */
    public boolean requiresAuthentication() {
        return version > 0;
    }

    public Optional<User> user(String name) {
        return users.stream().filter(user -> user.name().equals(name)).findFirst();
    }

    public Optional<Token> token(String name) {
        return tokens.stream().filter(token -> token.credential().name().equals(name)).findFirst();
    }

    /** The user who may choose a password with this word. */
    public Optional<User> findInvitedUser(SecretHash secret, Instant now) {
        return users.stream()
                .filter(user ->
                        user.invitation()
                                .filter(credential -> credential.secret().equals(secret) && credential.isValid(now))
                                .isPresent())
                .findFirst();
    }

    /** Finds who has this word; empty: nobody, or not any more. */
    public Optional<Identity> authenticate(SecretHash secret, Instant now) {
        return Stream.concat(
                        tokens.stream()
                                .filter(token -> token.credential().secret().equals(secret))
                                .map(token ->
                                        toIdentity(
                                                token.credential(),
                                                token.credential().name(),
                                                token.permissions(),
                                                "token")),
                        users.stream()
                                .flatMap(user ->
                                        user.logins().stream()
                                                .filter(login -> login.secret().equals(secret))
                                                .map(login ->
                                                        toIdentity(
                                                                login,
                                                                user.name(),
                                                                user.permissions(),
                                                                "login " + login.name()))))
                .filter(identity -> identity.expiresAt().isAfter(now))
                .findFirst();
    }

    private static Identity toIdentity(Credential credential, String name, Permissions permissions, String authMethod) {
        return new Identity(name, permissions, authMethod, credential.expiresAt());
    }
}
