package dev.belay.decision.access;

import dev.belay.decision.access.Accounts.Credential;
import dev.belay.model.JournalEvent;
import dev.belay.model.WireName;
import java.time.Instant;

/** A change to the {@link Accounts}. These events are stored permanently. */
public sealed interface AccessEvent extends JournalEvent {
    /**
     * A user was created, or an existing user's password was reset. The single-use invitation lets
     * the user set a password.
     */
    record UserAdded(
            Instant at,
            String name,
            @WireName("may") Permissions permissions,
            Credential invitation)
            implements AccessEvent {}

    record PasswordSet(Instant at, String name, SecretHash password) implements AccessEvent {}

    record LoggedIn(Instant at, String name, Credential login) implements AccessEvent {}

    record LoggedOut(Instant at, String name, @WireName("word") SecretHash sessionSecret)
            implements AccessEvent {}

    record UserRemoved(Instant at, String name) implements AccessEvent {}

    record TokenIssued(
            Instant at,
            @WireName("pass") Credential credential,
            @WireName("may") Permissions permissions)
            implements AccessEvent {}

    record TokenRemoved(Instant at, String name) implements AccessEvent {}

    record RoleChanged(Instant at, String name, Permissions permissions) implements AccessEvent {}

    record ExternalUserVerified(Instant at, String name, Permissions permissions)
            implements AccessEvent {}
}
