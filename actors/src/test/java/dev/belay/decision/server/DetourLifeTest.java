package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.DetourCommand.Ask;
import dev.belay.decision.server.DetourCommand.GiveBack;
import dev.belay.decision.server.DetourCommand.Lead;
import dev.belay.decision.server.DetourCommand.LeadBack;
import dev.belay.decision.server.DetourCommand.Prepare;
import dev.belay.decision.server.DetourState.Around;
import dev.belay.decision.server.DetourState.Asking;
import dev.belay.decision.server.DetourState.Straight;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DetourLifeTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName CHARLIE = new ServerName("charlie");
    private static final int GOOD = 3;

    private DetourState state = new Straight();
    private List<DetourCommand> commands = List.of();
    private List<ServerName> others = List.of(BRAVO, CHARLIE);
    private int number;

    private void hear(DetourInput input) {
        var turn = DetourLife.decide(state, input, GOOD);
        state = turn.state();
        commands = turn.commands();
    }

    private static Uplink uplink(Health health, boolean used) {
        return new Uplink("br0", health, "", used, false, Optional.empty());
    }

    private void look(Health health) {
        look(uplink(health, true), true);
    }

    private void look(Uplink uplink, boolean regular) {
        hear(new DetourInput.Looked(uplink, ALPHA, others, ++number, regular));
    }

    private static Detour through(ServerName server, int number) {
        return new Detour("br0", ALPHA, server, number);
    }

    private void goAround() {
        look(Health.FAILED);
        hear(new DetourInput.Opened(through(BRAVO, 1)));
    }

    @Test
    void guestsGoAroundOnceTheOtherServerHasOpenedItsEnd() {
        look(Health.FAILED);
        assertThat(commands)
                .containsExactly(new Ask(through(BRAVO, 1), false), new Prepare(through(BRAVO, 1)));
        hear(new DetourInput.Opened(through(BRAVO, 1)));
        assertThat(commands).containsExactly(new Lead(through(BRAVO, 1)));
        look(Health.FAILED);
        assertThat(commands)
                .as("repeated, for guests that came since")
                .containsExactly(new Ask(through(BRAVO, 1), false), new Lead(through(BRAVO, 1)));
    }

    @Test
    void nothingIsDoneForAnUplinkThatIsWellUnknownOrWithoutGuests() {
        look(Health.HEALTHY);
        look(Health.UNKNOWN);
        look(uplink(Health.FAILED, false), true);
        look(
                new Uplink("br0", Health.FAILED, "", true, false, Optional.of("it filters VLANs")),
                true);
        assertThat(state).isEqualTo(new Straight());
        assertThat(commands).isEmpty();
    }

    @Test
    void theNextServerIsAskedWhenOneRefusesOrDoesNotAnswer() {
        look(Health.FAILED);
        hear(new DetourInput.Refused(through(BRAVO, 1)));
        look(uplink(Health.FAILED, true), false);
        assertThat(commands).contains(new Ask(through(CHARLIE, 2), false));
        look(Health.FAILED);
        assertThat(commands).as("it may have been asked a moment ago").isEmpty();
        look(Health.FAILED);
        assertThat(commands)
                .as("nobody is left")
                .containsExactly(new LeadBack("br0"), new GiveBack(through(CHARLIE, 2)));
        look(uplink(Health.FAILED, true), false);
        assertThat(commands).as("not at once").containsExactly(new LeadBack("br0"));
        look(Health.FAILED);
        assertThat(commands).as("from the first again").contains(new Ask(through(BRAVO, 6), false));
    }

    @Test
    void guestsGoBackWhenTheUplinkWasWellForLong() {
        goAround();
        look(Health.HEALTHY);
        look(Health.HEALTHY);
        hear(new DetourInput.Opened(through(BRAVO, 1)));
        look(Health.FAILED);
        look(Health.HEALTHY);
        look(Health.HEALTHY);
        assertThat(state).isInstanceOf(Around.class);
        look(Health.HEALTHY);
        assertThat(state).isEqualTo(new Straight());
        assertThat(commands).containsExactly(new LeadBack("br0"), new GiveBack(through(BRAVO, 1)));
    }

    @Test
    void theDetourEndsWhenNoGuestIsLeftButNotWhileOneIsBetweenTheBridges() {
        goAround();
        look(uplink(Health.FAILED, false), false);
        look(uplink(Health.FAILED, false), true);
        assertThat(state).isInstanceOf(Around.class);
        look(uplink(Health.FAILED, false), true);
        look(uplink(Health.FAILED, false), true);
        assertThat(state).isEqualTo(new Straight());
    }

    @Test
    void anotherServerIsAskedWhenTheOneThatHelpsFallsSilent() {
        goAround();
        for (int looks = 0; looks < 3; looks++) {
            look(Health.FAILED);
            assertThat(state).isInstanceOf(Around.class);
        }
        look(Health.FAILED);
        assertThat(commands)
                .containsExactly(
                        new Ask(through(CHARLIE, 5), false), new GiveBack(through(BRAVO, 1)));
    }

    @Test
    void guestsGoBackAtOnceWhenTheHelperFailsAndTheOwnUplinkIsWell() {
        goAround();
        look(Health.HEALTHY);
        hear(new DetourInput.Refused(through(BRAVO, 1)));
        assertThat(state).isInstanceOf(Asking.class);
        look(uplink(Health.HEALTHY, true), false);
        assertThat(state).isEqualTo(new Straight());
        assertThat(commands).containsExactly(new LeadBack("br0"));
    }

    @Test
    void aServerWhoseGatewayIsSilentAsksOnlyThoseWhoHearIt() {
        look(Health.DEGRADED);
        assertThat(commands).containsExactly(new Ask(through(BRAVO, 1), true));
        var loans = new DetourLoans(Map.of());
        assertThat(loans.asked(through(BRAVO, 1), true, uplink(Health.HEALTHY, true)).commands())
                .containsExactly(
                        new DetourCommand.Refuse(
                                through(BRAVO, 1), "it cannot reach the gateway either"));
    }

    @Test
    void anEndThatNobodyWaitsForIsGivenBack() {
        hear(new DetourInput.Opened(through(BRAVO, 1)));
        assertThat(commands).containsExactly(new GiveBack(through(BRAVO, 1)));
        goAround();
        hear(new DetourInput.Opened(through(CHARLIE, 9)));
        assertThat(commands).containsExactly(new GiveBack(through(CHARLIE, 9)));
    }

    @Test
    void aBridgeIsLentOnlyWhileItsUplinkIsSeenToBeWell() {
        var detour = new Detour("br0", BRAVO, ALPHA, 1);
        var none = new DetourLoans(Map.of());
        assertThat(none.asked(detour, false, uplink(Health.UNKNOWN, false)).commands())
                .containsExactly(new DetourCommand.Refuse(detour, ""));
        var lent = none.asked(detour, false, uplink(Health.HEALTHY, false));
        assertThat(lent.commands()).containsExactly(new DetourCommand.Lend(detour));
        assertThat(lent.state().looked(uplink(Health.FAILED, false), false).commands())
                .containsExactly(
                        new DetourCommand.EndLoan(detour), new DetourCommand.Refuse(detour, ""));
    }

    @Test
    void aLoanEndsTenLooksAfterItWasLastAskedFor() {
        var detour = new Detour("br0", BRAVO, ALPHA, 1);
        var loans =
                new DetourLoans(Map.of())
                        .asked(detour, false, uplink(Health.HEALTHY, false))
                        .state();
        var said = new ArrayList<DetourCommand>();
        for (int looks = 0; looks < 10; looks++) {
            var turn = loans.looked(uplink(Health.HEALTHY, false), true);
            loans = turn.state();
            said.addAll(turn.commands());
        }
        assertThat(said).isEmpty();
        assertThat(loans.looked(uplink(Health.HEALTHY, false), true).commands())
                .containsExactly(new DetourCommand.EndLoan(detour));
    }

    @Test
    void aNewTunnelOfTheSameServerReplacesTheOldOne() {
        var old = new Detour("br0", BRAVO, ALPHA, 1);
        var fresh = new Detour("br0", BRAVO, ALPHA, 2);
        var loans = new DetourLoans(Map.of(old, 0));
        assertThat(loans.asked(fresh, false, uplink(Health.HEALTHY, false)).commands())
                .containsExactly(new DetourCommand.EndLoan(old), new DetourCommand.Lend(fresh));
    }
}
