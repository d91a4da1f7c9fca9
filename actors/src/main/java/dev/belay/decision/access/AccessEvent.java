package dev.belay.decision.access;

import dev.belay.model.WireName;
import dev.belay.decision.access.Accounts.Credential;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/** What happened to the accounts, as stored for ever. */
public sealed interface AccessEvent extends JournalEvent {
    /**
     * @param invitation lets them choose a password, once
     */
    record UserAdded(Instant at, String name, @WireName("may") Permissions permissions, Credential invitation)
            implements AccessEvent {}

    record PasswordSet(Instant at, String name, SecretHash password) implements AccessEvent {}

    record LoggedIn(Instant at, String name, Credential login) implements AccessEvent {}

    /**
     * @param sessionSecret of the login that is worth nothing any more
     */
    record LoggedOut(Instant at, String name, @WireName("word") SecretHash sessionSecret) implements AccessEvent {}

    record UserRemoved(Instant at, String name) implements AccessEvent {}

    record TokenIssued(Instant at, @WireName("pass") Credential credential, @WireName("may") Permissions permissions) implements AccessEvent {}

    record TokenRemoved(Instant at, String name) implements AccessEvent {}
}
