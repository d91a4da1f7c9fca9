package dev.belay.decision.access;

import dev.belay.model.WireName;
import java.time.Duration;

/** What is asked about accounts. Whoever passes it on has hashed all secrets. */
public sealed interface AccessInput {
    /** An admin lets a person in. With the word of this hash they choose a password. */
    record AddUser(String name, @WireName("may") Permissions permissions, SecretHash invitation) implements AccessInput {}

    record RemoveUser(String name) implements AccessInput {}

    /**
     * A person chooses a password, and is logged in.
     *
     * @param invitation the word that they were given
     * @param clientName which machine or browser
     * @param sessionSecret the one that lets them in from now on
     */
    record ChoosePassword(SecretHash invitation, SecretHash password, @WireName("from") String clientName, @WireName("word") SecretHash sessionSecret)
            implements AccessInput {}

    /**
     * A person has told the right password.
     *
     * @param password the hash with which it was compared: it may have changed since
     */
    record LogIn(String name, SecretHash password, @WireName("from") String clientName, @WireName("word") SecretHash sessionSecret) implements AccessInput {}

    /** Ends the login of this word. */
    record LogOut(@WireName("word") SecretHash sessionSecret) implements AccessInput {}

    /** An admin lets a program in. */
    record IssueToken(String name, @WireName("may") Permissions permissions, @WireName("length") Duration lifetime, @WireName("word") SecretHash secret)
            implements AccessInput {}

    record RemoveToken(String name) implements AccessInput {}

    /** An admin ends a user's logins and password, and gives them a new invitation. */
    record ResetPassword(String name, SecretHash invitation) implements AccessInput {}

    /**
     * A user replaces their password, which ends their other logins.
     *
     * @param oldPassword the hash with which the old password was compared
     * @param sessionSecret the login that stays
     */
    record ChangePassword(String name, @WireName("old") SecretHash oldPassword, @WireName("password") SecretHash newPassword, @WireName("word") SecretHash sessionSecret)
            implements AccessInput {}
}
