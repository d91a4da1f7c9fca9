package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.I3;
import static dev.belay.decision.Samples.MEMORY_MIB;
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
 * Tests the limits on automatic action against a server. Maintenance mode exempts planned outages.
 * Quarantine applies to a server that fails repeatedly. Fencing (excluding a failed server) is
 * suspended when most servers fail at once, unless an operator confirms that the server is powered
 * off.
 */
class ServerDampingTest {
    private static final FailureHistory QUARANTINED =
            new FailureHistory(3, List.of(1L, 2L, 3L), true);

    private ServerState state = LIVE;
    private List<ServerAction> actions = List.of();

    private Decision<ServerEvent, ServerAction> submit(ServerInput input) {
        var decision = ServerStateMachine.decide(ALPHA, state, AT, input);
        if (decision instanceof Accepted<ServerEvent, ServerAction> accepted) {
            state = applyServerEvents(state, accepted.events());
            actions = accepted.actions();
        }
        return decision;
    }

    private Incarnation incarnation() {
        return ServerDecisionInvariants.incarnation(state);
    }

    private FailureHistory failures() {
        return ((ServerState.Registered) state).failures();
    }

    private static ServerInput.Lost lostInput(
            Incarnation incarnation, int unreachableCount, int serverCount) {
        return new ServerInput.Lost(
                incarnation,
                List.of(),
                unreachableCount,
                serverCount,
                true,
                false,
                ServerInput.FencingMode.AT_ONCE,
                1);
    }

    private void failAndRejoin(int times) {
        for (int round = 0; round < times; round++) {
            submit(lostInput(incarnation(), 1, 3));
            submit(
                    new ServerInput.LeaseExpired(
                            incarnation(),
                            ServerAction.AwaitLeaseExpiry.FENCED,
                            "lease expired",
                            Optional.empty()));
            submit(ServerStateMachineTest.join("boot-" + round, incarnation(), true));
        }
        assertThat(state).isInstanceOf(Live.class);
    }

    @Nested
    class Maintenance {
        private static final Optional<ServerState.Maintenance> IN_MAINTENANCE =
                Optional.of(new ServerState.Maintenance(AT, false));

        private Optional<ServerState.Maintenance> maintenance() {
            return ((ServerState.Registered) state).maintenance();
        }

        @Test
        void refusesNewVmsButKeepsExistingVms() {
            submit(new ServerInput.BeginMaintenance(false));
            assertThat(maintenance()).isEqualTo(IN_MAINTENANCE);

            submit(new ServerInput.Reserve(new VmName("new"), E7, MEMORY_MIB));
            assertThat(actions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    new VmName("new"),
                                    new VmInput.ReservationRefused(
                                            ALPHA,
                                            E7,
                                            ServerExplanation.maintenanceReason(ALPHA))));

            submit(new ServerInput.Reserve(WEB, E8, MEMORY_MIB));
            assertThat(actions)
                    .containsExactly(
                            new ServerAction.NotifyVm(WEB, new VmInput.Reserved(ALPHA, I2, E8)));

            submit(new ServerInput.EndMaintenance());
            submit(new ServerInput.Reserve(new VmName("new"), E7, MEMORY_MIB));
            assertThat(actions)
                    .containsExactly(
                            new ServerAction.NotifyVm(
                                    new VmName("new"), new VmInput.Reserved(ALPHA, I2, E7)));
        }

        @Test
        void repeatedRequestDoesNotClearRestartVmsFlag() {
            submit(new ServerInput.BeginMaintenance(true));

            assertThat(submit(new ServerInput.BeginMaintenance(false))).isInstanceOf(Ignored.class);
            assertThat(maintenance()).map(ServerState.Maintenance::restartVms).contains(true);
        }

        @Test
        void restartVmsFlagCanBeSetLater() {
            submit(new ServerInput.BeginMaintenance(false));
            submit(new ServerInput.BeginMaintenance(true));

            assertThat(maintenance()).map(ServerState.Maintenance::restartVms).contains(true);
        }

        /** Repeated reboots, as for a firmware update, must not cause a quarantine. */
        @Test
        void rebootsDoNotEndMaintenanceOrCountAsFailures() {
            submit(new ServerInput.BeginMaintenance(false));
            failAndRejoin(5);

            assertThat(failures()).isEqualTo(FailureHistory.NONE);
            assertThat(maintenance()).isEqualTo(IN_MAINTENANCE);

            submit(new ServerInput.EndMaintenance());
            failAndRejoin(1);
            assertThat(failures().count()).isEqualTo(1);
        }

        @Test
        void doesNotPowerOffLostServerWithoutVms() {
            state = ServerStateMachineTest.live(java.util.Map.of());
            submit(new ServerInput.BeginMaintenance(false));
            submit(lostInput(I2, 1, 3));

            assertThat(actions).containsExactly(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
            assertThat(ServerStateMachine.pendingActions(state))
                    .containsExactly(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
        }

        @Test
        void powersOffLostServerThatStillHasVm() {
            submit(new ServerInput.BeginMaintenance(false));
            submit(lostInput(I2, 1, 3));

            assertThat(actions).contains(new ServerAction.CallFenceAgent(ALPHA, I2));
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
            assertThat(failures().quarantined()).isFalse();
            failAndRejoin(1);

            assertThat(failures()).isEqualTo(QUARANTINED);
            assertThat(actions)
                    .as("the cooldown starts when the server rejoins")
                    .contains(new ServerAction.ScheduleCoolDown(incarnation()));
        }

        /**
         * A server that was only suspected of failure never has to rejoin, so its cooldown must
         * start when it responds again.
         */
        @Test
        void beginsAfterRepeatedSuspicions() {
            for (int round = 0; round < 4; round++) {
                submit(
                        new ServerInput.Lost(
                                I2,
                                List.of(),
                                1,
                                3,
                                true,
                                false,
                                ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                                round + 1));
                assertThat(state).isInstanceOf(ServerState.Suspect.class);
                submit(new ServerInput.Responded(I2));
            }

            assertThat(failures().quarantined()).isTrue();
            assertThat(actions)
                    .as("the cooldown starts when the server responds")
                    .containsExactly(new ServerAction.ScheduleCoolDown(I2));
            submit(new ServerInput.CooledDown(I2));
            assertThat(failures().quarantined()).isFalse();
        }

        @Test
        void expiredFailureDoesNotCount() {
            failAndRejoin(2);
            submit(new ServerInput.FailureExpired(1));
            failAndRejoin(1);

            assertThat(failures()).isEqualTo(new FailureHistory(3, List.of(2L, 3L), false));
        }

        /**
         * This happens after a cluster-wide power failure, when no node was up to detect the
         * outage.
         */
        @Test
        void undetectedRebootDoesNotCountAsFailure() {
            for (int round = 0; round < 5; round++) {
                submit(ServerStateMachineTest.join("boot-" + round, incarnation(), true));
            }

            assertThat(incarnation()).isEqualTo(new Incarnation(7));
            assertThat(failures()).isEqualTo(FailureHistory.NONE);
        }

        @Test
        void stillAcceptsMemoryReservations() {
            state = LIVE.with(QUARANTINED);
            var newVm = new VmName("new");

            submit(new ServerInput.Reserve(newVm, E7, MEMORY_MIB));
            assertThat(actions)
                    .containsExactly(
                            new ServerAction.NotifyVm(newVm, new VmInput.Reserved(ALPHA, I2, E7)));

            submit(new ServerInput.Reserve(WEB, E8, MEMORY_MIB));
            assertThat(actions)
                    .containsExactly(
                            new ServerAction.NotifyVm(WEB, new VmInput.Reserved(ALPHA, I2, E8)));
        }

        @Test
        void endsAfterCooldown() {
            state = LIVE.with(QUARANTINED);

            assertThat(submit(new ServerInput.CooledDown(I1))).isInstanceOf(Ignored.class);
            submit(new ServerInput.CooledDown(I2));

            assertThat(failures()).isEqualTo(new FailureHistory(3, List.of(), false));
        }

        @Test
        void anotherFailureRestartsCooldown() {
            state = LIVE.with(QUARANTINED);
            failAndRejoin(1);

            assertThat(submit(new ServerInput.CooledDown(I2))).isInstanceOf(Ignored.class);
            assertThat(failures().quarantined()).isTrue();
            assertThat(ServerStateMachine.pendingActions(state))
                    .containsExactly(new ServerAction.ScheduleCoolDown(I3));
        }

        @Test
        void failuresDoNotExpireDuringQuarantine() {
            state = LIVE.with(QUARANTINED);

            assertThat(submit(new ServerInput.FailureExpired(1))).isInstanceOf(Ignored.class);
        }

        @Test
        void operatorCanEndQuarantineInAnyState() {
            for (var quarantined :
                    List.of(
                            LIVE.with(QUARANTINED),
                            FENCING.with(QUARANTINED),
                            FENCED.with(QUARANTINED))) {
                state = quarantined;
                submit(new ServerInput.EndQuarantine());
                assertThat(failures()).isEqualTo(new FailureHistory(3, List.of(), false));
            }
            assertThat(submit(new ServerInput.EndQuarantine())).isInstanceOf(Ignored.class);
        }

        @Test
        void endQuarantineClearsFailuresEvenWhenNotQuarantined() {
            state = LIVE.with(new FailureHistory(2, List.of(1L, 2L), false));
            submit(new ServerInput.EndQuarantine());
            assertThat(failures()).isEqualTo(new FailureHistory(2, List.of(), false));
        }

        @Test
        void recoveryReschedulesFailureExpiry() {
            state = LIVE.with(new FailureHistory(5, List.of(4L, 5L), false));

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
            submit(lostInput(I2, 2, 3));
            assertThat(((Live) state).fencingSuspension())
                    .hasValue(new ServerState.FencingSuspension(2, 3));

            assertThat(submit(lostInput(I2, 2, 3))).isInstanceOf(Ignored.class);
        }

        @Test
        void endsWhenServerRejoins() {
            submit(lostInput(I2, 2, 3));
            submit(ServerStateMachineTest.join("boot-b", I2, false));

            assertThat(state).isEqualTo(LIVE);
        }

        @Test
        void fencesServerOnceOtherServersAreBack() {
            submit(lostInput(I2, 2, 3));
            submit(lostInput(I2, 1, 3));

            assertThat(state).isInstanceOf(ServerState.Fencing.class);
        }
    }

    @Test
    void doesNotFenceWhileAutomaticFailoverIsDisarmed() {
        assertThat(
                        submit(
                                new ServerInput.Lost(
                                        I2,
                                        List.of(),
                                        1,
                                        3,
                                        false,
                                        false,
                                        ServerInput.FencingMode.AT_ONCE,
                                        1)))
                .isInstanceOf(Ignored.class);
        submit(lostInput(I2, 1, 3));
        assertThat(state).as("armed again").isInstanceOf(ServerState.Fencing.class);
    }

    @Nested
    class PowerOffConfirmation {
        @Test
        void fencesDespiteSuspensionAndWaitsForLeaseExpiry() {
            submit(lostInput(I2, 2, 3));
            submit(new ServerInput.ConfirmOff(I2, false));

            assertThat(state)
                    .isInstanceOfSatisfying(
                            ServerState.Fencing.class,
                            fencing ->
                                    assertThat(fencing.evidence())
                                            .extracting(Evidence::description)
                                            .containsExactly(
                                                    "an operator confirmed that alpha is powered off"));
            assertThat(actions).contains(ServerStateMachineTest.AWAIT_LEASE_EXPIRY);
        }

        @Test
        void isIgnoredWhileFencing() {
            state = FENCING;
            assertThat(submit(new ServerInput.ConfirmOff(I2, false))).isInstanceOf(Ignored.class);
        }

        @Test
        void isRejectedWhenServerResponds() {
            assertThat(submit(new ServerInput.ConfirmOff(I2, true)))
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
