package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.UplinkFailoverCommand.PrepareTunnel;
import dev.belay.decision.server.UplinkFailoverCommand.ReleaseUplink;
import dev.belay.decision.server.UplinkFailoverCommand.RequestUplink;
import dev.belay.decision.server.UplinkFailoverCommand.RerouteGuests;
import dev.belay.decision.server.UplinkFailoverCommand.RestoreGuestRoute;
import dev.belay.decision.server.UplinkFailoverState.Direct;
import dev.belay.decision.server.UplinkFailoverState.Requesting;
import dev.belay.decision.server.UplinkFailoverState.Rerouted;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * When a server's uplink (its NIC to the client network) fails, the server tunnels its guests'
 * traffic through another server, called the uplink lender. The lender tracks each tunnel as an
 * uplink loan.
 */
class UplinkFailoverStateMachineTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName CHARLIE = new ServerName("charlie");
    private static final int HEALTHY_POLLS_TO_RECOVER = 3;

    private UplinkFailoverState state = new Direct();
    private List<UplinkFailoverCommand> commands = List.of();
    private List<ServerName> otherServers = List.of(BRAVO, CHARLIE);

    /** Each poll supplies the next tunnel ID, so a tunnel requested by the nth poll has ID n. */
    private int lastTunnelId;

    private void submit(UplinkFailoverInput input) {
        var transition = UplinkFailoverStateMachine.decide(state, input, HEALTHY_POLLS_TO_RECOVER);
        state = transition.state();
        commands = transition.commands();
    }

    private static Uplink uplink(Health health, boolean hasGuests) {
        return new Uplink("br0", health, "", hasGuests, false, Optional.empty());
    }

    private void periodicPoll(Health health) {
        poll(uplink(health, true), true);
    }

    private void poll(Uplink uplink, boolean periodic) {
        submit(
                new UplinkFailoverInput.UplinkPolled(
                        uplink, ALPHA, otherServers, ++lastTunnelId, periodic));
    }

    private static UplinkFailover failoverVia(ServerName lender, int tunnelId) {
        return new UplinkFailover("br0", ALPHA, lender, tunnelId);
    }

    private void failOverToBravo() {
        periodicPoll(Health.FAILED);
        submit(new UplinkFailoverInput.Opened(failoverVia(BRAVO, 1)));
    }

    @Test
    void reroutesGuestsOnceUplinkLenderHasOpenedTunnel() {
        periodicPoll(Health.FAILED);
        assertThat(commands)
                .containsExactly(
                        new RequestUplink(failoverVia(BRAVO, 1), false),
                        new PrepareTunnel(failoverVia(BRAVO, 1)));
        submit(new UplinkFailoverInput.Opened(failoverVia(BRAVO, 1)));
        assertThat(commands).containsExactly(new RerouteGuests(failoverVia(BRAVO, 1)));
        periodicPoll(Health.FAILED);
        assertThat(commands)
                .as("repeated to cover newly started guests")
                .containsExactly(
                        new RequestUplink(failoverVia(BRAVO, 1), false),
                        new RerouteGuests(failoverVia(BRAVO, 1)));
    }

    @Test
    void doesNotFailOverWhenUnnecessaryOrUnsupported() {
        periodicPoll(Health.HEALTHY);
        periodicPoll(Health.UNKNOWN);
        poll(uplink(Health.FAILED, false), true);
        poll(
                new Uplink("br0", Health.FAILED, "", true, false, Optional.of("it filters VLANs")),
                true);
        assertThat(state).isEqualTo(new Direct());
        assertThat(commands).isEmpty();
    }

    @Test
    void triesNextServerAfterRefusalOrTimeout() {
        periodicPoll(Health.FAILED);
        submit(new UplinkFailoverInput.Refused(failoverVia(BRAVO, 1)));
        poll(uplink(Health.FAILED, true), false);
        assertThat(commands).contains(new RequestUplink(failoverVia(CHARLIE, 2), false));
        periodicPoll(Health.FAILED);
        assertThat(commands).as("the request has not timed out yet").isEmpty();
        periodicPoll(Health.FAILED);
        assertThat(commands)
                .as("all servers have been tried")
                .containsExactly(
                        new RestoreGuestRoute("br0"), new ReleaseUplink(failoverVia(CHARLIE, 2)));
        poll(uplink(Health.FAILED, true), false);
        assertThat(commands)
                .as("no retry before the next periodic poll")
                .containsExactly(new RestoreGuestRoute("br0"));
        periodicPoll(Health.FAILED);
        assertThat(commands)
                .as("starts over with the first server")
                .contains(new RequestUplink(failoverVia(BRAVO, 6), false));
    }

    @Test
    void restoresRouteAfterUplinkStaysHealthy() {
        failOverToBravo();
        periodicPoll(Health.HEALTHY);
        periodicPoll(Health.HEALTHY);
        submit(new UplinkFailoverInput.Opened(failoverVia(BRAVO, 1)));
        periodicPoll(Health.FAILED);
        periodicPoll(Health.HEALTHY);
        periodicPoll(Health.HEALTHY);
        assertThat(state).isInstanceOf(Rerouted.class);
        periodicPoll(Health.HEALTHY);
        assertThat(state).isEqualTo(new Direct());
        assertThat(commands)
                .containsExactly(
                        new RestoreGuestRoute("br0"), new ReleaseUplink(failoverVia(BRAVO, 1)));
    }

    @Test
    void failoverEndsAfterSeveralPollsWithoutGuests() {
        failOverToBravo();
        poll(uplink(Health.FAILED, false), false);
        poll(uplink(Health.FAILED, false), true);
        assertThat(state).isInstanceOf(Rerouted.class);
        poll(uplink(Health.FAILED, false), true);
        poll(uplink(Health.FAILED, false), true);
        assertThat(state).isEqualTo(new Direct());
    }

    @Test
    void triesAnotherServerWhenUplinkLenderStopsResponding() {
        failOverToBravo();
        for (int polls = 0; polls < 3; polls++) {
            periodicPoll(Health.FAILED);
            assertThat(state).isInstanceOf(Rerouted.class);
        }
        periodicPoll(Health.FAILED);
        assertThat(commands)
                .containsExactly(
                        new RequestUplink(failoverVia(CHARLIE, 5), false),
                        new ReleaseUplink(failoverVia(BRAVO, 1)));
    }

    @Test
    void usesRecoveredUplinkAtOnceWhenLenderFails() {
        failOverToBravo();
        periodicPoll(Health.HEALTHY);
        submit(new UplinkFailoverInput.Refused(failoverVia(BRAVO, 1)));
        assertThat(state).isInstanceOf(Requesting.class);
        poll(uplink(Health.HEALTHY, true), false);
        assertThat(state).isEqualTo(new Direct());
        assertThat(commands).containsExactly(new RestoreGuestRoute("br0"));
    }

    /** A degraded uplink has a link but cannot reach the gateway. */
    @Test
    void uplinkLenderMustReachGatewayWhenRequesterCannot() {
        periodicPoll(Health.DEGRADED);
        assertThat(commands).containsExactly(new RequestUplink(failoverVia(BRAVO, 1), true));
        var loans = new UplinkLoans(Map.of());
        assertThat(
                        loans.onRequest(failoverVia(BRAVO, 1), true, uplink(Health.HEALTHY, true))
                                .commands())
                .containsExactly(
                        new UplinkFailoverCommand.Refuse(
                                failoverVia(BRAVO, 1), "it cannot reach the gateway either"));
    }

    @Test
    void releasesUnrequestedTunnel() {
        submit(new UplinkFailoverInput.Opened(failoverVia(BRAVO, 1)));
        assertThat(commands).containsExactly(new ReleaseUplink(failoverVia(BRAVO, 1)));
        failOverToBravo();
        submit(new UplinkFailoverInput.Opened(failoverVia(CHARLIE, 9)));
        assertThat(commands).containsExactly(new ReleaseUplink(failoverVia(CHARLIE, 9)));
    }

    @Test
    void lendsOnlyHealthyUplink() {
        var failover = new UplinkFailover("br0", BRAVO, ALPHA, 1);
        var noLoans = new UplinkLoans(Map.of());
        assertThat(noLoans.onRequest(failover, false, uplink(Health.UNKNOWN, false)).commands())
                .containsExactly(new UplinkFailoverCommand.Refuse(failover, ""));
        var afterLending = noLoans.onRequest(failover, false, uplink(Health.HEALTHY, false));
        assertThat(afterLending.commands())
                .containsExactly(new UplinkFailoverCommand.LendUplink(failover));
        assertThat(afterLending.state().onPoll(uplink(Health.FAILED, false), false).commands())
                .containsExactly(
                        new UplinkFailoverCommand.StopLendingUplink(failover),
                        new UplinkFailoverCommand.Refuse(failover, ""));
    }

    @Test
    void uplinkLoanExpiresTenPollsAfterLastRequest() {
        var failover = new UplinkFailover("br0", BRAVO, ALPHA, 1);
        var loans =
                new UplinkLoans(Map.of())
                        .onRequest(failover, false, uplink(Health.HEALTHY, false))
                        .state();
        var issuedCommands = new ArrayList<UplinkFailoverCommand>();
        for (int polls = 0; polls < 10; polls++) {
            var transition = loans.onPoll(uplink(Health.HEALTHY, false), true);
            loans = transition.state();
            issuedCommands.addAll(transition.commands());
        }
        assertThat(issuedCommands).isEmpty();
        assertThat(loans.onPoll(uplink(Health.HEALTHY, false), true).commands())
                .containsExactly(new UplinkFailoverCommand.StopLendingUplink(failover));
    }

    @Test
    void newTunnelReplacesOldTunnelOfSameServer() {
        var oldTunnel = new UplinkFailover("br0", BRAVO, ALPHA, 1);
        var newTunnel = new UplinkFailover("br0", BRAVO, ALPHA, 2);
        var loans = new UplinkLoans(Map.of(oldTunnel, 0));
        assertThat(loans.onRequest(newTunnel, false, uplink(Health.HEALTHY, false)).commands())
                .containsExactly(
                        new UplinkFailoverCommand.StopLendingUplink(oldTunnel),
                        new UplinkFailoverCommand.LendUplink(newTunnel));
    }
}
