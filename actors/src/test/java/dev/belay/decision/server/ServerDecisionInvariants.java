package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.model.Incarnation;

/**
 * Invariants that every accepted decision of the server state machine must satisfy.
 *
 * <p>A server gets a new incarnation (generation number) each time it is admitted to the cluster.
 * Readmission requires a fencing proof, which is evidence that the previous incarnation no longer
 * runs any VM.
 */
public final class ServerDecisionInvariants {
    private ServerDecisionInvariants() {}

    public static void check(
            ServerState before, ServerInput input, Accepted<ServerEvent, ServerAction> decision) {
        var state = before;
        boolean hasFencingProof = before instanceof ServerState.Fenced;
        for (var event : decision.events()) {
            var currentIncarnation = incarnationOf(state);
            state = ServerEventApplier.apply(state, event);
            switch (event) {
                case ServerEvent.ServerAdmitted(_, var server) -> {
                    assertThat(server.incarnation()).isEqualTo(currentIncarnation.next());
                    assertThat(currentIncarnation.equals(Incarnation.NONE) || hasFencingProof)
                            .as("%s is replaced without a fencing proof", currentIncarnation)
                            .isTrue();
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    ServerInput.Join.class,
                                    join -> {
                                        assertThat(join.cleanedUp()).isTrue();
                                        assertThat(join.lastIncarnation())
                                                .isEqualTo(currentIncarnation);
                                    });
                }
                case ServerEvent.FencingProved(_, var incarnation, _) -> {
                    assertThat(incarnation).isEqualTo(currentIncarnation);
                    assertThat(isFencingProof(input, currentIncarnation))
                            .as("%s is a fencing proof for %s", input, currentIncarnation)
                            .isTrue();
                    hasFencingProof = true;
                }
                case ServerEvent.FencingProofVoided(_, var incarnation, _) -> {
                    assertThat(incarnation).isEqualTo(currentIncarnation);
                    assertThat(hasFencingProof).isTrue();
                    hasFencingProof = false;
                }
                case ServerEvent.FencingBegan(_, _, var incarnation, _) ->
                        assertThat(incarnation).isEqualTo(currentIncarnation);
                default -> assertThat(incarnationOf(state)).isEqualTo(currentIncarnation);
            }
        }
        for (var action : decision.actions()) {
            checkAdmission(state, input, action);
        }
    }

    /**
     * Checks that an admission is tied to the boot ID in the join request. Otherwise two machines
     * could share an incarnation.
     */
    private static void checkAdmission(ServerState after, ServerInput input, ServerAction action) {
        if (action instanceof ServerAction.NotifyAdmitted(var admittedServer)) {
            assertThat(after)
                    .isInstanceOfSatisfying(
                            ServerState.Live.class,
                            live -> assertThat(live.server()).isEqualTo(admittedServer));
            assertThat(input)
                    .isInstanceOfSatisfying(
                            ServerInput.Join.class,
                            join -> {
                                assertThat(
                                                admittedServer.isReusableBy(
                                                        join.bootId(), join.leaseTerms()))
                                        .as("admission %s matches request %s", admittedServer, join)
                                        .isTrue();
                                assertThat(
                                                admittedServer.isReusableBy(
                                                        "boot-other", join.leaseTerms()))
                                        .isFalse();
                            });
        }
    }

    /**
     * A server supplies its own proof by reporting that it runs no VMs, either at shutdown ({@code
     * SignedOff}) or when it joins.
     */
    private static boolean isFencingProof(ServerInput input, Incarnation incarnation) {
        return switch (input) {
            case ServerInput.LeaseExpired(var expiredIncarnation, _, _, _) ->
                    expiredIncarnation.equals(incarnation);
            case ServerInput.FenceAgentFinished(var fencedIncarnation, var isPoweredOff, _) ->
                    isPoweredOff && fencedIncarnation.equals(incarnation);
            case ServerInput.SignedOff(var signedOffIncarnation) ->
                    signedOffIncarnation.equals(incarnation);
            case ServerInput.ConfirmOff(var confirmedIncarnation, var isReachable, _) ->
                    !isReachable && confirmedIncarnation.equals(incarnation);
            case ServerInput.Join join ->
                    join.cleanedUp() && join.lastIncarnation().equals(incarnation);
            default -> false;
        };
    }

    public static Incarnation incarnationOf(ServerState state) {
        return state instanceof ServerState.Registered registered
                ? registered.server().incarnation()
                : Incarnation.NONE;
    }
}
