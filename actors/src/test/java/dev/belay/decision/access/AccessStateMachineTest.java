package dev.belay.decision.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.access.Accounts.Identity;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how users and API tokens gain and lose access. */
class AccessStateMachineTest {
    private static final Permissions WEB_OPERATOR = new Permissions(Role.OPERATOR, List.of("web*"));
    private static final Permissions VIEWER = new Permissions(Role.VIEWER, List.of());

    private Accounts accounts = Accounts.EMPTY;
    private Instant now = Instant.parse("2026-12-01T12:00:00Z");

    /** Applies the input and returns the rejection reason, if any. */
    private Optional<Reason> submit(AccessInput input) {
        return switch (AccessStateMachine.decide(accounts, now, input)) {
            case Decision.Accepted<AccessEvent, Void>(var events, _) -> {
                events.forEach(event -> accounts = AccessStateMachine.apply(accounts, event));
                yield Optional.empty();
            }
            case Decision.Ignored<AccessEvent, Void> _ -> Optional.empty();
            case Decision.Rejected<AccessEvent, Void>(var reason, _) -> Optional.of(reason);
        };
    }

    private static SecretHash hash(String secret) {
        return new SecretHash("hash of " + secret);
    }

    private Optional<String> authenticatedName(String secret) {
        return accounts.authenticate(hash(secret), now).map(Identity::name);
    }

    private void addUserAda() {
        assertThat(submit(new AccessInput.AddUser("ada", WEB_OPERATOR, hash("invitation"))))
                .isEmpty();
        assertThat(choosePassword("invitation", "laptop")).isEmpty();
    }

    private Optional<Reason> choosePassword(String invitation, String sessionSecret) {
        return submit(
                new AccessInput.ChoosePassword(
                        hash(invitation), hash("password"), "laptop", hash(sessionSecret)));
    }

    private Optional<Reason> logIn(String password, String sessionSecret) {
        return submit(new AccessInput.LogIn("ada", hash(password), "phone", hash(sessionSecret)));
    }

    @Test
    void invitationCanBeUsedOnlyOnce() {
        assertThat(accounts.requiresAuthentication()).isFalse();
        addUserAda();

        assertThat(accounts.requiresAuthentication()).isTrue();
        assertThat(accounts.authenticate(hash("laptop"), now))
                .hasValueSatisfying(ada -> {
                    assertThat(ada.permissions()).isEqualTo(WEB_OPERATOR);
                    assertThat(ada.authMethod()).isEqualTo("login laptop");
                });
        assertThat(choosePassword("invitation", "thief")).hasValue(Reason.CONFLICT);
        assertThat(authenticatedName("thief")).isEmpty();
    }

    @Test
    void invitationExpiresAndCanBeReissued() {
        submit(new AccessInput.AddUser("ada", VIEWER, hash("old")));
        now = now.plus(AccessStateMachine.INVITATION_LIFETIME);
        assertThat(choosePassword("old", "laptop")).hasValue(Reason.CONFLICT);

        assertThat(submit(new AccessInput.AddUser("ada", WEB_OPERATOR, hash("new")))).isEmpty();

        assertThat(choosePassword("old", "laptop")).hasValue(Reason.CONFLICT);
        assertThat(choosePassword("new", "laptop")).isEmpty();
        assertThat(accounts.users()).hasSize(1);
        assertThat(submit(new AccessInput.AddUser("ada", WEB_OPERATOR, hash("again"))))
                .hasValue(Reason.EXISTS);
    }

    @Test
    void sessionEndsOnExpiryLogoutOrUserRemoval() {
        addUserAda();
        assertThat(logIn("password", "phone")).isEmpty();
        assertThat(logIn("old password", "thief")).hasValue(Reason.CONFLICT);

        submit(new AccessInput.LogOut(hash("phone")));
        assertThat(authenticatedName("phone")).isEmpty();
        assertThat(authenticatedName("laptop")).hasValue("ada");

        now = now.plus(AccessStateMachine.SESSION_LIFETIME);
        assertThat(authenticatedName("laptop")).isEmpty();

        logIn("password", "phone");
        assertThat(submit(new AccessInput.RemoveUser("ada"))).isEmpty();
        assertThat(authenticatedName("phone")).isEmpty();
        assertThat(submit(new AccessInput.RemoveUser("ada"))).hasValue(Reason.NOT_FOUND);
    }

    /** Removing the last user must not open the cluster to everyone. */
    @Test
    void requiresAuthenticationEvenAfterLastUserIsRemoved() {
        addUserAda();
        submit(new AccessInput.RemoveUser("ada"));

        assertThat(accounts.users()).isEmpty();
        assertThat(accounts.requiresAuthentication()).isTrue();
    }

    /**
     * Sessions are limited per device, because closing a browser does not log the user out and
     * unused sessions would pile up. The test expects ten sessions for the phone and one for the
     * laptop.
     */
    @Test
    void keepsOnlyNewestSessionsPerDevice() {
        addUserAda();
        for (int i = 0; i < 30; i++) {
            logIn("password", "login" + i);
        }

        assertThat(accounts.users().getFirst().sessions()).hasSize(11);
        assertThat(authenticatedName("laptop")).hasValue("ada");
        assertThat(authenticatedName("login19")).isEmpty();
        assertThat(authenticatedName("login20")).hasValue("ada");
    }

    @Test
    void keepsOnlyNewestSessionsPerUser() {
        addUserAda();
        for (int i = 0; i < 30; i++) {
            var token = hash("login" + i);
            submit(new AccessInput.LogIn("ada", hash("password"), "phone" + i, token));
        }

        assertThat(accounts.users().getFirst().sessions()).hasSize(20);
        assertThat(authenticatedName("laptop")).isEmpty();
        assertThat(authenticatedName("login29")).hasValue("ada");
    }

    @Test
    void tokenIsValidUntilExpiredOrRemoved() {
        issueToken("prometheus", Duration.ofHours(1));
        issueToken("backup", Duration.ofDays(1));
        assertThat(authenticatedName("prometheus")).hasValue("prometheus");
        assertThat(issueToken("prometheus", Duration.ofHours(1))).hasValue(Reason.EXISTS);

        submit(new AccessInput.RemoveToken("backup"));
        assertThat(authenticatedName("backup")).isEmpty();
        now = now.plus(Duration.ofHours(1));
        assertThat(authenticatedName("prometheus")).isEmpty();
    }

    private Optional<Reason> issueToken(String name, Duration lifetime) {
        return submit(new AccessInput.IssueToken(name, VIEWER, lifetime, hash(name)));
    }

    @Test
    void rejectsZeroOrExcessiveTokenLifetime() {
        assertThat(issueToken("prometheus", Duration.ofDays(367))).hasValue(Reason.UNSUPPORTED);
        assertThat(issueToken("prometheus", Duration.ZERO)).hasValue(Reason.UNSUPPORTED);
    }

    /** These names would make it unclear in the event log who performed an action. */
    @ParameterizedTest
    @ValueSource(strings = {"root", "token-file", "somebody", "", "Ada", "a b", "../x"})
    void rejectsReservedAndMalformedUserNames(String name) {
        assertThat(submit(new AccessInput.AddUser(name, VIEWER, hash("invitation"))))
                .hasValue(Reason.UNSUPPORTED);
    }

    /**
     * Limiting an admin would have no effect, because an admin can create users with access to all
     * VMs.
     */
    @Test
    void rejectsAdminLimitedToSomeVms() {
        var limited = new Permissions(Role.ADMIN, List.of("web*"));

        assertThat(submit(new AccessInput.AddUser("ada", limited, hash("invitation"))))
                .hasValue(Reason.UNSUPPORTED);
    }

    @ParameterizedTest
    @CsvSource({
        "web, web, true",
        "web, web1, false",
        "web*, web, true",
        "web*, web-shop, true",
        "web*, myweb, false",
        "*, anything, true",
        "*-test, shop-test, true",
        "*-test, -test2, false",
        "a*b*c, abc, true",
        "a*b*c, a1b2c, true",
        "a*b*c, acb, false",
        "ab*ba, aba, false",
        "ab*ba, abba, true",
    })
    void wildcardMatchesAnyCharacters(String pattern, String vm, boolean matches) {
        assertThat(new Permissions(Role.VIEWER, List.of("other", pattern)).appliesTo(vm))
                .isEqualTo(matches);
    }

    @Test
    void toStringOmitsSecrets() {
        addUserAda();

        assertThat(accounts.toString()).contains("ada").doesNotContain("hash of");
    }

    @Test
    void tokenCannotTakeNameOfInvitedUser() {
        submit(new AccessInput.AddUser("ada", VIEWER, hash("invitation")));

        assertThat(issueToken("ada", Duration.ofDays(1))).hasValue(Reason.EXISTS);
    }
}
