package dev.belay.decision.access;

import java.time.Duration;

/** What is asked about accounts. Whoever passes it on has hashed all secrets. */
public sealed interface AccessInput {
    /** An admin lets a person in. With the word of this hash they choose a password. */
    record AddUser(String name, Allowance may, Secret invitation) implements AccessInput {}

    record RemoveUser(String name) implements AccessInput {}

    /**
     * A person chooses a password, and is logged in.
     *
     * @param invitation the word that they were given
     * @param from which machine or browser
     * @param word the one that lets them in from now on
     */
    record ChoosePassword(Secret invitation, Secret password, String from, Secret word)
            implements AccessInput {}

    /**
     * A person has told the right password.
     *
     * @param password the hash with which it was compared: it may have changed since
     */
    record LogIn(String name, Secret password, String from, Secret word) implements AccessInput {}

    /** Ends the login of this word. */
    record LogOut(Secret word) implements AccessInput {}

    /** An admin lets a program in. */
    record IssueToken(String name, Allowance may, Duration length, Secret word)
            implements AccessInput {}

    record RemoveToken(String name) implements AccessInput {}

    /** An admin ends a user's logins and password, and gives them a new invitation. */
    record ResetPassword(String name, Secret invitation) implements AccessInput {}

    /**
     * A user replaces their password, which ends their other logins.
     *
     * @param old the hash with which the old password was compared
     * @param word the login that stays
     */
    record ChangePassword(String name, Secret old, Secret password, Secret word)
            implements AccessInput {}
}
