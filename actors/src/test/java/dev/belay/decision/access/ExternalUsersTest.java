package dev.belay.decision.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ExternalUsersTest {
    private static final Instant NOW = Instant.parse("2027-01-01T08:00:00Z");
    private static final Permissions VIEWER = new Permissions(Role.VIEWER, List.of());

    private static Accounts logIn(Accounts accounts, String name, Instant at) {
        var input = new AccessInput.LogInExternal(name, VIEWER, "browser", new SecretHash(name));
        var result = accounts;
        if (AccessStateMachine.decide(accounts, at, input)
                instanceof Decision.Accepted<AccessEvent, Void>(var events, _)) {
            for (var event : events) {
                result = AccessStateMachine.apply(result, event);
            }
        }
        return result;
    }

    @Test
    void sessionEndsAfterEightHoursAndItsUserIsForgotten() {
        var accounts = logIn(Accounts.EMPTY, "dora@corp", NOW);
        var later = NOW.plus(Duration.ofHours(8));

        assertThat(accounts.authenticate(new SecretHash("dora@corp"), later.minusSeconds(1)))
                .isPresent();
        assertThat(accounts.authenticate(new SecretHash("dora@corp"), later)).isEmpty();
        assertThat(logIn(accounts, "eve@corp", later).users())
                .extracting(Accounts.User::name)
                .containsExactly("eve@corp");
    }

    @Test
    void localAndExternalNamesCannotMeet() {
        assertThat(logIn(Accounts.EMPTY, "ada", NOW)).isEqualTo(Accounts.EMPTY);
        assertThat(
                        AccessStateMachine.decide(
                                Accounts.EMPTY,
                                NOW,
                                new AccessInput.AddUser(
                                        "ada@corp", VIEWER, new SecretHash("code"))))
                .isInstanceOf(Decision.Rejected.class);
    }

    @Test
    void highestRoleAppliesOnlyToItsOwnVms() {
        var directory = directoryWithOperatorsAnd(new LoginProvider.GroupRole("all", VIEWER));

        assertThat(directory.permissionsOf(_ -> true))
                .contains(new Permissions(Role.OPERATOR, List.of("web*", "db")));
        assertThat(directory.permissionsOf("all"::equals)).contains(VIEWER);
        assertThat(directory.permissionsOf(_ -> false)).isEmpty();
    }

    @Test
    void accessToFilesDoesNotSpreadToVmsOfOtherGroups() {
        var helpDesk = new Permissions(Role.VIEWER, List.of("web*"), true);
        var directory = directoryWithOperatorsAnd(new LoginProvider.GroupRole("help", helpDesk));

        assertThat(directory.permissionsOf(group -> !group.equals("db")))
                .contains(new Permissions(Role.OPERATOR, List.of("web*"), true));
        assertThat(directory.permissionsOf(_ -> true).orElseThrow().mayReadFiles()).isFalse();
    }

    private static Directory directoryWithOperatorsAnd(LoginProvider.GroupRole other) {
        var groups =
                List.of(
                        other,
                        new LoginProvider.GroupRole(
                                "web", new Permissions(Role.OPERATOR, List.of("web*"))),
                        new LoginProvider.GroupRole(
                                "db", new Permissions(Role.OPERATOR, List.of("db"))));
        return new Directory(
                "corp", List.of(), Optional.empty(), "", "", new Secret(""), "uid", groups);
    }
}
