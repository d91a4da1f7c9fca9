package dev.belay.decision.access;

import dev.belay.model.WireName;
import java.time.Duration;

/**
 * A request to change user accounts, login sessions or API tokens. The caller hashes all secrets
 * first.
 */
public sealed interface AccessInput {
    /** Creates a user, who then sets a password by redeeming an invitation code. */
    record AddUser(String name, @WireName("may") Permissions permissions, SecretHash invitation)
            implements AccessInput {}

    record RemoveUser(String name) implements AccessInput {}

    /**
     * Redeems an invitation code to set a password, and logs the user in.
     *
     * @param clientName the machine or browser that logs in
     */
    record ChoosePassword(
            SecretHash invitation,
            SecretHash password,
            @WireName("from") String clientName,
            @WireName("word") SecretHash sessionHash)
            implements AccessInput {}

    /**
     * Opens a session. The caller must have verified the user's password.
     *
     * @param password the stored hash against which the password was verified. The login fails if
     *     that hash is no longer current
     */
    record LogIn(
            String name,
            SecretHash password,
            @WireName("from") String clientName,
            @WireName("word") SecretHash sessionHash)
            implements AccessInput {}

    record LogOut(@WireName("word") SecretHash sessionHash) implements AccessInput {}

    /** Gives a session a new secret, for a browser that continues on another node. */
    record MoveLogin(SecretHash oldHash, SecretHash newHash) implements AccessInput {}

    /** The sender has verified the user with the login provider. */
    record LogInExternal(
            String name, Permissions permissions, String clientName, SecretHash sessionHash)
            implements AccessInput {}

    record LogOutProvider(String provider) implements AccessInput {}

    record LogOutOthers(String name, SecretHash sessionHash) implements AccessInput {}

    /** Also applies to the user's open sessions. */
    record ChangeRole(String name, Permissions permissions) implements AccessInput {}

    record IssueToken(
            String name,
            @WireName("may") Permissions permissions,
            @WireName("length") Duration lifetime,
            @WireName("word") SecretHash secretHash)
            implements AccessInput {}

    record RemoveToken(String name) implements AccessInput {}

    /** Revokes a user's sessions and password, and issues a new invitation. */
    record ResetPassword(String name, SecretHash invitation) implements AccessInput {}

    /**
     * Replaces a user's password and revokes their other sessions.
     *
     * @param oldPasswordHash the stored hash that was used to verify the old password
     * @param sessionHash identifies the session that stays valid
     */
    record ChangePassword(
            String name,
            @WireName("old") SecretHash oldPasswordHash,
            @WireName("password") SecretHash newPasswordHash,
            @WireName("word") SecretHash sessionHash)
            implements AccessInput {}
}
