package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.FencingProof;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.server.ServerState.Unknown;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests the lifecycle of a server.
 *
 * <p>Each admission to the cluster gives the server a new incarnation (generation number). A lost
 * server is fenced. Its VMs may start elsewhere only after a fencing proof, which shows that the
 * incarnation runs no VMs. Proofs include an expired lease, a power-off by a fence agent, and a
 * cleanup in which the server kills its own VMs.
 */
public class ServerStateMachineTest {
    public static final Server SERVER =
            new Server(ALPHA, INCARNATION_2, "boot-b", 4096, Optional.of(Samples.LEASE_TERMS));

    /** The wait for the lease of a server that is already being fenced. */
    static final ServerAction AWAIT_LEASE_EXPIRY =
            new ServerAction.AwaitLeaseExpiry(
                    INCARNATION_2,
                    ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                    Optional.of(Samples.LEASE_TERMS.expiryWait()));

    public static final Live LIVE =
            liveServerWith(Map.of(WEB, new Reservation(EPOCH_7, MEMORY_MIB)));
    public static final Fencing FENCING =
            new Fencing(SERVER, List.of(WEB), List.of(), Optional.empty(), FailureHistory.NONE);
    public static final Fenced FENCED =
            new Fenced(SERVER, Samples.LEASE_EXPIRY_PROOF, FailureHistory.NONE);

    public static Live liveServerWith(Map<VmName, Reservation> reservations) {
        return new Live(
                SERVER,
                reservations,
                FailureHistory.NONE,
                Optional.empty(),
                Optional.empty(),
                Optional.of(Samples.QEMU),
                List.of());
    }

    private static Decision<ServerEvent, ServerAction> decide(
            ServerState state, ServerInput input) {
        return ServerStateMachine.decide(ALPHA, state, NOW, input);
    }

    private static Accepted<ServerEvent, ServerAction> accepted(
            List<ServerEvent> events, List<ServerAction> actions) {
        return new Accepted<>(events, actions);
    }

    static ServerInput.Join joinRequest(
            String bootId, Incarnation incarnation, boolean isCleanedUp) {
        return joinRequest(bootId, incarnation, isCleanedUp, Samples.LEASE_TERMS);
    }

    private static ServerInput.Join joinRequest(
            String bootId, Incarnation incarnation, boolean isCleanedUp, LeaseTerms terms) {
        return new ServerInput.Join(
                bootId, 4096, incarnation, isCleanedUp, terms, Optional.empty());
    }

    private static Server server(Incarnation incarnation, String bootId) {
        return new Server(ALPHA, incarnation, bootId, 4096, Optional.of(Samples.LEASE_TERMS));
    }

    private static ServerInput.Lost lostInput(
            Incarnation incarnation, int unreachableServers, int totalServers) {
        return new ServerInput.Lost(
                incarnation,
                List.of(),
                unreachableServers,
                totalServers,
                true,
                false,
                ServerInput.FencingMode.IMMEDIATE,
                1);
    }

    private static ServerAction notifyVm(VmInput notification) {
        return new ServerAction.NotifyVm(WEB, notification);
    }

    @Test
    void newServerMustCleanUpBeforeAdmission() {
        assertThat(decide(new Unknown(), joinRequest("boot-b", Incarnation.NONE, false)))
                .isEqualTo(
                        accepted(
                                List.of(),
                                List.of(
                                        new ServerAction.RequestCleanup(
                                                ALPHA, Incarnation.NONE, true))));
        assertThat(decide(new Unknown(), joinRequest("boot-b", Incarnation.NONE, true)))
                .isEqualTo(
                        accepted(
                                List.of(
                                        new ServerEvent.ServerAdmitted(
                                                NOW, server(INCARNATION_1, "boot-b"))),
                                List.of(
                                        new ServerAction.NotifyAdmitted(
                                                server(INCARNATION_1, "boot-b")))));
    }

    @Nested
    class WhenFenceAgentConfirmedPowerOff {
        private static final Fenced FENCED_BY_AGENT =
                new Fenced(
                        SERVER,
                        new FencingProof(FencingProof.Kind.AGENT, "off", NOW),
                        FailureHistory.NONE);

        private final ServerState stateWithVoidedProof =
                Samples.applyServerEvents(
                        FENCED_BY_AGENT,
                        ((Accepted<ServerEvent, ServerAction>)
                                        decide(
                                                FENCED_BY_AGENT,
                                                joinRequest("boot-b", INCARNATION_2, false)))
                                .events());

        /** A join request with an unchanged boot ID shows that the server was never powered off. */
        @Test
        void joinRequestVoidsProofAndStartsWaitForLeaseExpiry() {
            assertThat(
                            ((Accepted<ServerEvent, ServerAction>)
                                            decide(
                                                    FENCED_BY_AGENT,
                                                    joinRequest("boot-b", INCARNATION_2, false)))
                                    .actions())
                    .containsExactly(
                            AWAIT_LEASE_EXPIRY,
                            new ServerAction.RequestCleanup(ALPHA, INCARNATION_2, true));
            assertThat(stateWithVoidedProof).isInstanceOf(Fencing.class);
            assertThat(ServerStateMachine.pendingActions(stateWithVoidedProof))
                    .as("the fence agent is not called again")
                    .containsExactly(AWAIT_LEASE_EXPIRY);
            assertThat(
                            decide(
                                    stateWithVoidedProof,
                                    new ServerInput.QueryIncarnationStatus(WEB, INCARNATION_2)))
                    .as("reply to a VM that has not restarted elsewhere yet")
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            notifyVm(
                                                    new VmInput.ServerLost(
                                                            ALPHA,
                                                            INCARNATION_2,
                                                            ((Fencing) stateWithVoidedProof)
                                                                    .evidence())))));
        }

        @Test
        void distrustsFenceAgentAfterItsProofWasVoided() {
            assertThat(
                            decide(
                                    stateWithVoidedProof,
                                    new ServerInput.FenceAgentFinished(INCARNATION_2, true, "off")))
                    .isInstanceOf(Ignored.class);
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(
                                    stateWithVoidedProof,
                                    new ServerInput.LeaseExpired(
                                            INCARNATION_2,
                                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                                            "lease expired",
                                            Optional.empty()));
            assertThat(Samples.applyServerEvents(stateWithVoidedProof, decision.events()))
                    .isInstanceOf(Fenced.class);
        }

        @Test
        void rejoinAfterRebootOrCleanupDoesNotVoidProof() {
            assertThat(decide(FENCED_BY_AGENT, joinRequest("boot-c", INCARNATION_2, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, true))));
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(FENCED_BY_AGENT, joinRequest("boot-b", INCARNATION_2, true));
            assertThat(Samples.applyServerEvents(FENCED_BY_AGENT, decision.events()))
                    .isInstanceOf(Live.class);
        }
    }

    @Nested
    class WhenLive {
        @Test
        void keepsIncarnationAndResendsReservationsAfterProcessRestart() {
            assertThat(decide(LIVE, joinRequest("boot-b", INCARNATION_2, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.NotifyAdmitted(SERVER),
                                            notifyVm(
                                                    new VmInput.Reserved(
                                                            ALPHA, INCARNATION_2, EPOCH_7)))));
        }

        @Test
        void incarnationIsNeverReusedAfterCleanup() {
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(LIVE, joinRequest("boot-b", INCARNATION_2, true));

            assertThat(decision.actions())
                    .contains(new ServerAction.NotifyAdmitted(server(INCARNATION_3, "boot-b")))
                    .doesNotContain(new ServerAction.NotifyAdmitted(SERVER));
            assertThat(decision.events())
                    .hasSize(3)
                    .first()
                    .isInstanceOf(ServerEvent.FencingBegan.class);
        }

        @Test
        void newBootIdAloneDoesNotProveFencing() {
            assertThat(decide(LIVE, joinRequest("boot-c", INCARNATION_1, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, false))));
        }

        /**
         * A new boot ID does not prove a reboot: it may come from another machine with a copy of
         * the server's disk.
         */
        @Test
        void joinWithSameIncarnationFromAnotherBootRequiresCleanup() {
            assertThat(SERVER.isReusableBy("boot-c", Samples.LEASE_TERMS)).isFalse();
            assertThat(decide(LIVE, joinRequest("boot-c", INCARNATION_2, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, true))));
        }

        /**
         * The cluster admitted incarnation 2, but the server rebooted before it received that
         * reply. Its join requests therefore carry incarnation 1.
         */
        @Test
        void admitsRebootedServerThatMissedItsPreviousAdmission() {
            IncarnationState nodeState = new IncarnationState.Joining(INCARNATION_1, true);
            assertThat(decide(LIVE, joinRequest("boot-c", INCARNATION_1, true)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, false))));
            nodeState =
                    IncarnationStateMachine.decide(
                                    nodeState, new IncarnationInput.CleanUp(INCARNATION_2, false))
                            .state();
            var afterCleanup =
                    IncarnationStateMachine.decide(
                            nodeState, new IncarnationInput.CleanupCompleted());
            assertThat(afterCleanup.commands())
                    .contains(new IncarnationCommand.Join(INCARNATION_2, true));

            assertThat(decide(LIVE, joinRequest("boot-c", INCARNATION_2, true)))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            admitted ->
                                    assertThat(admitted.actions())
                                            .contains(
                                                    new ServerAction.NotifyAdmitted(
                                                            server(INCARNATION_3, "boot-c"))));
        }

        @Test
        void delayedJoinRequestFromEarlierBootDoesNotFenceServer() {
            assertThat(decide(LIVE, joinRequest("boot-a", INCARNATION_1, true)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, false))));
        }

        @Test
        void fencesLostServerAndAwaitsLeaseExpiry() {
            assertThat(decide(LIVE, lostInput(INCARNATION_2, 1, 2)))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new ServerEvent.FencingBegan(
                                                    NOW, ALPHA, INCARNATION_2, List.of()),
                                            new ServerEvent.FailureCounted(NOW, 1)),
                                    List.of(
                                            AWAIT_LEASE_EXPIRY,
                                            new ServerAction.CallFenceAgent(ALPHA, INCARNATION_2),
                                            notifyVm(
                                                    new VmInput.ServerLost(
                                                            ALPHA, INCARNATION_2, List.of())),
                                            new ServerAction.ScheduleFailureExpiry(1))));
        }

        @Test
        void fencesWhenSoleServerOrHalfOfServersAreLost() {
            for (var lost :
                    List.of(lostInput(INCARNATION_2, 1, 1), lostInput(INCARNATION_2, 2, 4))) {
                assertThat(((Accepted<ServerEvent, ServerAction>) decide(LIVE, lost)).events())
                        .first()
                        .isInstanceOf(ServerEvent.FencingBegan.class);
            }
        }

        @Test
        void suspendsFencingWhenMostServersAreLost() {
            for (var lost :
                    List.of(
                            lostInput(INCARNATION_2, 2, 2),
                            lostInput(INCARNATION_2, 2, 3),
                            lostInput(INCARNATION_2, 3, 5))) {
                assertThat(decide(LIVE, lost))
                        .isEqualTo(
                                accepted(
                                        List.of(
                                                new ServerEvent.FencingSuspended(
                                                        NOW,
                                                        lost.unreachableServerCount(),
                                                        lost.totalServerCount())),
                                        List.of()));
            }
        }

        @Test
        void ignoresLossOfEarlierIncarnation() {
            assertThat(decide(LIVE, lostInput(INCARNATION_1, 1, 2))).isInstanceOf(Ignored.class);
        }

        @Test
        void refusesReservationLargerThanFreeMemory() {
            assertThat(
                            decide(
                                    LIVE,
                                    new ServerInput.Reserve(
                                            Samples.spec(WEB).name(), EPOCH_7, 5000)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            notifyVm(
                                                    new VmInput.ReservationRefused(
                                                            ALPHA,
                                                            EPOCH_7,
                                                            RefusalReason.lackOfMemory(
                                                                    4096, 4096, 5000))))));
        }

        @Test
        void lateReservationDoesNotReplaceNewerReservation() {
            assertThat(decide(LIVE, new ServerInput.Reserve(WEB, EPOCH_6, 2048)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void lateReleaseKeepsNewerReservation() {
            assertThat(decide(LIVE, new ServerInput.Release(WEB, EPOCH_6)))
                    .isInstanceOf(Ignored.class);
            assertThat(decide(LIVE, new ServerInput.Release(WEB, EPOCH_7)))
                    .isEqualTo(
                            accepted(List.of(new ServerEvent.MemoryReleased(NOW, WEB)), List.of()));
        }

        @Test
        void queryAboutEarlierIncarnationReturnsFencingProof() {
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(
                                    LIVE,
                                    new ServerInput.QueryIncarnationStatus(WEB, INCARNATION_1));

            assertThat(decision.events()).isEmpty();
            assertThat(decision.actions())
                    .singleElement()
                    .isInstanceOfSatisfying(
                            ServerAction.NotifyVm.class,
                            action ->
                                    assertThat(action.notification())
                                            .isInstanceOf(VmInput.FenceProved.class));
        }
    }

    /**
     * Tests how long a node waits for a lost server's lease to expire. It uses the lease terms
     * (duration and margin) recorded for that server, because its own lease may be shorter.
     */
    @Nested
    class LeaseExpiryWait {
        private static final LeaseTerms LONGER_LEASE_TERMS = Samples.LONGER_LEASE_TERMS;
        private static final LeaseTerms SHORTER_LEASE_TERMS =
                new LeaseTerms(
                        Duration.ofSeconds(1),
                        Samples.LEASE_TERMS.renewalInterval(),
                        Samples.LEASE_TERMS.margin());

        private ServerState state = LIVE;
        private List<ServerAction> actions = List.of();

        private void submit(ServerInput input) {
            var decision = (Accepted<ServerEvent, ServerAction>) decide(state, input);
            state = Samples.applyServerEvents(state, decision.events());
            actions = decision.actions();
        }

        private void assertLeaseWaitUses(Incarnation incarnation, LeaseTerms terms) {
            submit(lostInput(incarnation, 1, 2));
            var wait =
                    new ServerAction.AwaitLeaseExpiry(
                            incarnation,
                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                            Optional.of(terms.expiryWait()));
            assertThat(actions).contains(wait);
            assertThat(ServerStateMachine.pendingActions(state)).contains(wait);
        }

        @Test
        void usesTermsFromAdmission() {
            submit(joinRequest("boot-b", INCARNATION_2, true, LONGER_LEASE_TERMS));

            assertLeaseWaitUses(INCARNATION_3, LONGER_LEASE_TERMS);
        }

        @Test
        void recordsLongerTermsOfRestartedProcess() {
            submit(joinRequest("boot-b", INCARNATION_2, false, LONGER_LEASE_TERMS));

            assertThat(actions)
                    .first()
                    .isEqualTo(
                            new ServerAction.NotifyAdmitted(
                                    SERVER.withLeaseTerms(LONGER_LEASE_TERMS)));
            assertLeaseWaitUses(INCARNATION_2, LONGER_LEASE_TERMS);
        }

        @Test
        void keepsLongerTermsWhenProcessRestartsWithShorterTerms() {
            submit(joinRequest("boot-b", INCARNATION_2, false, SHORTER_LEASE_TERMS));

            assertLeaseWaitUses(INCARNATION_2, Samples.LEASE_TERMS);
        }

        @Test
        void admissionIsInvalidForProcessWithLongerTerms() {
            assertThat(SERVER.isReusableBy("boot-b", Samples.LEASE_TERMS)).isTrue();
            assertThat(SERVER.isReusableBy("boot-b", SHORTER_LEASE_TERMS)).isTrue();
            assertThat(SERVER.isReusableBy("boot-b", LONGER_LEASE_TERMS)).isFalse();
        }

        @Test
        void leavesDurationUnsetWhenNoTermsAreRecorded() {
            state =
                    LIVE.withServer(
                            new Server(ALPHA, INCARNATION_2, "boot-b", 4096, Optional.empty()));
            submit(lostInput(INCARNATION_2, 1, 2));

            assertThat(actions)
                    .contains(
                            new ServerAction.AwaitLeaseExpiry(
                                    INCARNATION_2,
                                    ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                                    Optional.empty()));
        }

        @Test
        void recordsMissingTermsOnNextJoin() {
            state =
                    LIVE.withServer(
                            new Server(ALPHA, INCARNATION_2, "boot-b", 4096, Optional.empty()));
            submit(joinRequest("boot-b", INCARNATION_2, false));

            assertThat(state).isEqualTo(LIVE);
        }
    }

    @Nested
    class WhenFencing {
        @Test
        void leaseExpiryIsFencingProof() {
            var proof = new FencingProof(FencingProof.Kind.LEASE, "lease expired", NOW);

            assertThat(
                            decide(
                                    FENCING,
                                    new ServerInput.LeaseExpired(
                                            INCARNATION_2,
                                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                                            "lease expired",
                                            Optional.empty())))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new ServerEvent.FencingProved(
                                                    NOW, INCARNATION_2, proof)),
                                    List.of(
                                            notifyVm(
                                                    new VmInput.FenceProved(
                                                            ALPHA, INCARNATION_2, proof)))));
        }

        @Test
        void ignoresResultsForEarlierIncarnation() {
            assertThat(
                            decide(
                                    FENCING,
                                    new ServerInput.LeaseExpired(
                                            INCARNATION_1,
                                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                                            "lease expired",
                                            Optional.empty())))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            decide(
                                    FENCING,
                                    new ServerInput.FenceAgentFinished(INCARNATION_1, true, "off")))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void fenceAgentFailureDoesNotProveFencing() {
            assertThat(
                            decide(
                                    FENCING,
                                    new ServerInput.FenceAgentFinished(
                                            INCARNATION_2, false, "no response")))
                    .isEqualTo(
                            accepted(
                                    List.of(new ServerEvent.FenceAgentFailed(NOW, "no response")),
                                    List.of()));
        }

        @Test
        void returningServerMustCleanUp() {
            assertThat(decide(FENCING, joinRequest("boot-b", INCARNATION_2, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            new ServerAction.RequestCleanup(
                                                    ALPHA, INCARNATION_2, true))));
        }

        @Test
        void doesNotReserveMemory() {
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(FENCING, new ServerInput.Reserve(WEB, EPOCH_7, MEMORY_MIB));

            assertThat(decision.events()).isEmpty();
        }

        /**
         * The fence agent is not called again, because it could power off a server that has already
         * rebooted.
         */
        @Test
        void awaitsLeaseExpiryAgainAfterSupervisorRestart() {
            assertThat(ServerStateMachine.pendingActions(FENCING))
                    .containsExactly(
                            AWAIT_LEASE_EXPIRY,
                            notifyVm(new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of())));
        }
    }

    @Nested
    class WhenFenced {
        @Test
        void admitsNextIncarnationAfterCleanup() {
            var decision =
                    (Accepted<ServerEvent, ServerAction>)
                            decide(FENCED, joinRequest("boot-b", INCARNATION_2, true));

            assertThat(decision.actions())
                    .containsExactly(
                            new ServerAction.NotifyAdmitted(server(INCARNATION_3, "boot-b")),
                            new ServerAction.CancelFenceAgent(ALPHA));
        }

        @Test
        void statusQueryReturnsFencingProof() {
            assertThat(decide(FENCED, new ServerInput.QueryIncarnationStatus(WEB, INCARNATION_2)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(
                                            notifyVm(
                                                    new VmInput.FenceProved(
                                                            ALPHA,
                                                            INCARNATION_2,
                                                            Samples.LEASE_EXPIRY_PROOF)))));
        }
    }

    /** A server "signs off" when it shuts down gracefully. */
    @Test
    void gracefulShutdownFencesWithoutWaitingForLeaseExpiry() {
        var fenced =
                Samples.applyServerEvents(
                        LIVE,
                        ((Accepted<ServerEvent, ServerAction>)
                                        decide(LIVE, new ServerInput.SignedOff(INCARNATION_2)))
                                .events());

        assertThat(fenced)
                .isInstanceOfSatisfying(
                        Fenced.class,
                        signedOff -> {
                            assertThat(signedOff.proof().kind())
                                    .isEqualTo(FencingProof.Kind.VMS_TERMINATED);
                            assertThat(signedOff.failures())
                                    .as("a graceful shutdown is not a failure")
                                    .isEqualTo(FailureHistory.NONE);
                        });
        assertThat(decide(LIVE, new ServerInput.SignedOff(INCARNATION_1)))
                .isInstanceOf(Ignored.class);
        assertThat(
                        ((Accepted<ServerEvent, ServerAction>)
                                        decide(FENCING, new ServerInput.SignedOff(INCARNATION_2)))
                                .events())
                .hasOnlyElementsOfType(ServerEvent.FencingProved.class);
    }
}
