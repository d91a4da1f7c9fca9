package dev.belay.decision.access;

import dev.belay.decision.access.Accounts.Pass;
import dev.belay.model.JournalEvent;
import java.time.Instant;

/** What happened to the accounts, as stored for ever. */
public sealed interface AccessEvent extends JournalEvent {
    /**
     * @param invitation lets them choose a password, once
     */
    record UserAdded(Instant at, String name, Allowance may, Pass invitation)
            implements AccessEvent {}

    record PasswordSet(Instant at, String name, Secret password) implements AccessEvent {}

    record LoggedIn(Instant at, String name, Pass login) implements AccessEvent {}

    /**
     * @param word of the login that is worth nothing any more
     */
    record LoggedOut(Instant at, String name, Secret word) implements AccessEvent {}

    record UserRemoved(Instant at, String name) implements AccessEvent {}

    record TokenIssued(Instant at, Pass pass, Allowance may) implements AccessEvent {}

    record TokenRemoved(Instant at, String name) implements AccessEvent {}
}
