package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyServerEvents;
import static dev.belay.decision.server.ServerStateMachineTest.FENCED;
import static dev.belay.decision.server.ServerStateMachineTest.FENCING;
import static dev.belay.decision.server.ServerStateMachineTest.LIVE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests damping, the rules that keep the cluster from overreacting to server failures. Outages
 * during maintenance do not count as failures. A server that fails repeatedly is quarantined until
 * a cooldown has passed. When most servers fail at once, automatic fencing is suspended, and a
 * server is fenced only if an operator confirms that it is powered off.
 */
class ServerDampingTest {
    private static final FailureHistory QUARANTINED =
            new FailureHistory(3, List.of(1L, 2L, 3L), true);

    private ServerState state = LIVE;
    private List<ServerAction> lastActions = List.of();

    private Decision<ServerEvent, ServerAction> submit(ServerInput input) {
        var decision = ServerStateMachine.decide(ALPHA, state, NOW, input);
        if (decision instanceof Accepted<ServerEvent, ServerAction> accepted) {
            state = applyServerEvents(state, accepted.events());
            lastActions = accepted.actions();
        }
        return decision;
    }

    private Incarnation incarnation() {
        return ServerDecisionInvariants.incarnationOf(state);
    }

    private FailureHistory failureHistory() {
        return ((ServerState.Registered) state).failures();
    }

    private static ServerInput.Lost serverLost(
            Incarnation incarnation, int unreachableCount, int serverCount) {
        return new ServerInput.Lost(
                incarnation,
                List.of(),
                unreachableCount,
                serverCount,
                true,
                false,
                ServerInput.FencingMode.IMMEDIATE,
                1);
    }

    private void failAndRejoin(int times) {
        for (int round = 0; round < times; round++) {
            submit(serverLost(incarnation(), 1, 3));
            submit(
                    new ServerInput.LeaseExpired(
                            incarnation(),
                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                            "lease expired",
                            Optional.empty()));
            submit(ServerStateMachineTest.joinRequest("boot-" + round, incarnation(), true));
        }
        assertThat(state).isInstanceOf(Live.class);
    }

    @Nested
    class Maintenance {
        private static final Optional<ServerState.Maintenance> IN_MAINTENANCE =
                Optional.of(new ServerState.Maintenance(NOW, false));

        private Optional<ServerState.Maintenance> maintenance() {
            return ((ServerState.Registered) state).maintenance();
        }

        @Test
        void refusesNewVmsButKeepsExistingVms() {
            submit(new ServerInput.BeginMaintenance(false));
            assertThat(maintenance()).isEqualTo(IN_MAINTENANCE);

            submit(new ServerInput.Reserve(new VmName("new"), EPOCH_7, MEMORY_MIB));
            assertThat(lastActions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    new VmName("new"),
                                    new VmInput.ReservationRefused(
                                            ALPHA, EPOCH_7, RefusalReason.maintenance(ALPHA))));

            submit(new ServerInput.Reserve(WEB, EPOCH_8, MEMORY_MIB));
            assertThat(lastActions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    WEB, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_8)));

            submit(new ServerInput.EndMaintenance());
            submit(new ServerInput.Reserve(new VmName("new"), EPOCH_7, MEMORY_MIB));
            assertThat(lastActions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    new VmName("new"),
                                    new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_7)));
        }

        @Test
        void repeatedRequestKeepsPermissionToRestartVms() {
            submit(new ServerInput.BeginMaintenance(true));

            assertThat(submit(new ServerInput.BeginMaintenance(false))).isInstanceOf(Ignored.class);
            assertThat(maintenance()).map(ServerState.Maintenance::restartVms).contains(true);
        }

        @Test
        void laterRequestCanPermitRestartingVms() {
            submit(new ServerInput.BeginMaintenance(false));
            submit(new ServerInput.BeginMaintenance(true));

            assertThat(maintenance()).map(ServerState.Maintenance::restartVms).contains(true);
        }

        /** Repeated reboots, as for a firmware update, must not cause a quarantine. */
        @Test
        void rebootsDoNotEndMaintenanceOrCountAsFailures() {
            submit(new ServerInput.BeginMaintenance(false));
            failAndRejoin(5);

            assertThat(failureHistory()).isEqualTo(FailureHistory.NONE);
            assertThat(maintenance()).isEqualTo(IN_MAINTENANCE);

            submit(new ServerInput.EndMaintenance());
            failAndRejoin(1);
            assertThat(failureHistory().count()).isEqualTo(1);
        }

        @Test
        void doesNotPowerOffLostServerWithoutVms() {
            state = ServerStateMachineTest.liveServerWith(java.util.Map.of());
            submit(new ServerInput.BeginMaintenance(false));
            submit(serverLost(INCARNATION_2, 1, 3));

            assertThat(lastActions).containsExactly(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
            assertThat(ServerStateMachine.pendingActions(state))
                    .containsExactly(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
        }

        @Test
        void powersOffLostServerWithVms() {
            submit(new ServerInput.BeginMaintenance(false));
            submit(serverLost(INCARNATION_2, 1, 3));

            assertThat(lastActions).contains(new ServerAction.CallFenceAgent(ALPHA, INCARNATION_2));
        }

        @Test
        void beginsAndEndsInAnyRegisteredState() {
            for (var initial : List.of(LIVE, FENCING, FENCED)) {
                state = initial;
                submit(new ServerInput.BeginMaintenance(false));
                assertThat(maintenance()).isEqualTo(IN_MAINTENANCE);
                submit(new ServerInput.EndMaintenance());
                assertThat(state).isEqualTo(initial);
                assertThat(submit(new ServerInput.EndMaintenance())).isInstanceOf(Ignored.class);
            }
            state = ServerEventApplier.INITIAL_STATE;
            assertThat(submit(new ServerInput.BeginMaintenance(false)))
                    .isInstanceOf(Rejected.class);
        }
    }

    @Nested
    class Quarantine {
        @Test
        void beginsAtThirdFailureWithinWindow() {
            failAndRejoin(2);
            assertThat(failureHistory().quarantined()).isFalse();
            failAndRejoin(1);

            assertThat(failureHistory()).isEqualTo(QUARANTINED);
            assertThat(lastActions)
                    .as("the cooldown starts when the server rejoins")
                    .contains(new ServerAction.ScheduleCoolDown(incarnation()));
        }

        /**
         * A server that was only suspected of failure never rejoins, so its cooldown must start
         * when it responds again.
         */
        @Test
        void beginsAfterRepeatedSuspicions() {
            for (int round = 0; round < 4; round++) {
                submit(
                        new ServerInput.Lost(
                                INCARNATION_2,
                                List.of(),
                                1,
                                3,
                                true,
                                false,
                                ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                                round + 1));
                assertThat(state).isInstanceOf(ServerState.Suspect.class);
                submit(new ServerInput.Responded(INCARNATION_2));
            }

            assertThat(failureHistory().quarantined()).isTrue();
            assertThat(lastActions)
                    .as("the cooldown starts when the server responds")
                    .containsExactly(new ServerAction.ScheduleCoolDown(INCARNATION_2));
            submit(new ServerInput.CooledDown(INCARNATION_2));
            assertThat(failureHistory().quarantined()).isFalse();
        }

        @Test
        void expiredFailureDoesNotCount() {
            failAndRejoin(2);
            submit(new ServerInput.FailureExpired(1));
            failAndRejoin(1);

            assertThat(failureHistory()).isEqualTo(new FailureHistory(3, List.of(2L, 3L), false));
        }

        /** In a cluster-wide power failure, no node is up to detect that a server has rebooted. */
        @Test
        void undetectedRebootDoesNotCountAsFailure() {
            for (int round = 0; round < 5; round++) {
                submit(ServerStateMachineTest.joinRequest("boot-" + round, incarnation(), true));
            }

            assertThat(incarnation()).isEqualTo(new Incarnation(7));
            assertThat(failureHistory()).isEqualTo(FailureHistory.NONE);
        }

        @Test
        void doesNotBlockMemoryReservations() {
            state = LIVE.withFailures(QUARANTINED);
            var newVm = new VmName("new");

            submit(new ServerInput.Reserve(newVm, EPOCH_7, MEMORY_MIB));
            assertThat(lastActions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    newVm, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_7)));

            submit(new ServerInput.Reserve(WEB, EPOCH_8, MEMORY_MIB));
            assertThat(lastActions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    WEB, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_8)));
        }

        @Test
        void endsAfterCooldown() {
            state = LIVE.withFailures(QUARANTINED);

            assertThat(submit(new ServerInput.CooledDown(INCARNATION_1)))
                    .isInstanceOf(Ignored.class);
            submit(new ServerInput.CooledDown(INCARNATION_2));

            assertThat(failureHistory()).isEqualTo(new FailureHistory(3, List.of(), false));
        }

        @Test
        void anotherFailureRestartsCooldown() {
            state = LIVE.withFailures(QUARANTINED);
            failAndRejoin(1);

            assertThat(submit(new ServerInput.CooledDown(INCARNATION_2)))
                    .isInstanceOf(Ignored.class);
            assertThat(failureHistory().quarantined()).isTrue();
            assertThat(ServerStateMachine.pendingActions(state))
                    .containsExactly(new ServerAction.ScheduleCoolDown(INCARNATION_3));
        }

        @Test
        void failuresDoNotExpireDuringQuarantine() {
            state = LIVE.withFailures(QUARANTINED);

            assertThat(submit(new ServerInput.FailureExpired(1))).isInstanceOf(Ignored.class);
        }

        @Test
        void operatorCanEndQuarantineInAnyState() {
            for (var quarantined :
                    List.of(
                            LIVE.withFailures(QUARANTINED),
                            FENCING.withFailures(QUARANTINED),
                            FENCED.withFailures(QUARANTINED))) {
                state = quarantined;
                submit(new ServerInput.EndQuarantine());
                assertThat(failureHistory()).isEqualTo(new FailureHistory(3, List.of(), false));
            }
            assertThat(submit(new ServerInput.EndQuarantine())).isInstanceOf(Ignored.class);
        }

        @Test
        void endQuarantineClearsFailuresEvenWhenNotQuarantined() {
            state = LIVE.withFailures(new FailureHistory(2, List.of(1L, 2L), false));
            submit(new ServerInput.EndQuarantine());
            assertThat(failureHistory()).isEqualTo(new FailureHistory(2, List.of(), false));
        }

        @Test
        void reschedulesFailureExpiryAfterSupervisorRestart() {
            state = LIVE.withFailures(new FailureHistory(5, List.of(4L, 5L), false));

            assertThat(ServerStateMachine.pendingActions(state))
                    .containsExactly(
                            new ServerAction.ScheduleFailureExpiry(4),
                            new ServerAction.ScheduleFailureExpiry(5));
        }
    }

    @Nested
    class SuspendedFencing {
        @Test
        void recordsSuspensionOnceInsteadOfFencing() {
            submit(serverLost(INCARNATION_2, 2, 3));
            assertThat(((Live) state).fencingSuspension())
                    .hasValue(new ServerState.FencingSuspension(2, 3));

            assertThat(submit(serverLost(INCARNATION_2, 2, 3))).isInstanceOf(Ignored.class);
        }

        @Test
        void endsWhenServerRejoins() {
            submit(serverLost(INCARNATION_2, 2, 3));
            submit(ServerStateMachineTest.joinRequest("boot-b", INCARNATION_2, false));

            assertThat(state).isEqualTo(LIVE);
        }

        @Test
        void fencesServerOnceOtherServersAreBack() {
            submit(serverLost(INCARNATION_2, 2, 3));
            submit(serverLost(INCARNATION_2, 1, 3));

            assertThat(state).isInstanceOf(ServerState.Fencing.class);
        }
    }

    @Test
    void doesNotFenceWhileAutomaticFailoverIsDisarmed() {
        assertThat(
                        submit(
                                new ServerInput.Lost(
                                        INCARNATION_2,
                                        List.of(),
                                        1,
                                        3,
                                        false,
                                        false,
                                        ServerInput.FencingMode.IMMEDIATE,
                                        1)))
                .isInstanceOf(Ignored.class);
        submit(serverLost(INCARNATION_2, 1, 3));
        assertThat(state).as("armed again").isInstanceOf(ServerState.Fencing.class);
    }

    @Nested
    class PowerOffConfirmation {
        @Test
        void fencesDespiteSuspensionAndWaitsForLeaseExpiry() {
            submit(serverLost(INCARNATION_2, 2, 3));
            submit(new ServerInput.ConfirmOff(INCARNATION_2, false));

            assertThat(state)
                    .isInstanceOfSatisfying(
                            ServerState.Fencing.class,
                            fencing ->
                                    assertThat(fencing.evidence())
                                            .extracting(Evidence::description)
                                            .containsExactly(
                                                    "an operator confirmed that alpha is powered off"));
            assertThat(lastActions).contains(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
        }

        @Test
        void isIgnoredWhileFencing() {
            state = FENCING;
            assertThat(submit(new ServerInput.ConfirmOff(INCARNATION_2, false)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void isRejectedWhenServerResponds() {
            assertThat(submit(new ServerInput.ConfirmOff(INCARNATION_2, true)))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected -> assertThat(rejected.reason()).isEqualTo(Reason.CONFLICT));
            assertThat(state).isEqualTo(LIVE);
        }

        @ParameterizedTest
        @ValueSource(longs = {0, 1, 3})
        void isRejectedForAnotherIncarnation(long otherIncarnation) {
            assertThat(submit(new ServerInput.ConfirmOff(new Incarnation(otherIncarnation), false)))
                    .isInstanceOf(Rejected.class);
            assertThat(state).isEqualTo(LIVE);
        }
    }
}
