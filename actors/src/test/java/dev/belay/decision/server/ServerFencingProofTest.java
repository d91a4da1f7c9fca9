package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_TERMS;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.NO_CARRIER;
import static dev.belay.decision.Samples.OLDER_QEMU;
import static dev.belay.decision.Samples.QEMU;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyServerEvents;
import static dev.belay.decision.server.ServerStateMachineTest.FENCED;
import static dev.belay.decision.server.ServerStateMachineTest.FENCING;
import static dev.belay.decision.server.ServerStateMachineTest.LIVE;
import static dev.belay.decision.server.ServerStateMachineTest.SERVER;
import static dev.belay.decision.server.ServerStateMachineTest.joinRequest;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.FencingProof;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests fencing proofs and the storage of a server's status reports. A server gets a new
 * incarnation at each admission. A fencing proof shows that one incarnation no longer runs any VM.
 * The server under test is in incarnation 2, with the boot ID "boot-b".
 */
class ServerFencingProofTest {
    private static final ServerInput AGENT_CONFIRMED_OFF =
            new ServerInput.FenceAgentFinished(INCARNATION_2, true, "off");
    private static final ServerInput OPERATOR_CONFIRMED_OFF =
            new ServerInput.ConfirmOff(INCARNATION_2, false);

    private static Fenced fencedBy(FencingProof.Kind kind) {
        return new Fenced(SERVER, new FencingProof(kind, "test proof", NOW), FailureHistory.NONE);
    }

    private static Decision<ServerEvent, ServerAction> decide(
            ServerState state, ServerInput input) {
        return ServerStateMachine.decide(ALPHA, state, NOW, input);
    }

    private static Accepted<ServerEvent, ServerAction> decideAccepted(
            ServerState state, ServerInput input) {
        return (Accepted<ServerEvent, ServerAction>) decide(state, input);
    }

    private static ServerInput.Join joinRequestWithQemu(boolean isCleanedUp, QemuInfo qemu) {
        return new ServerInput.Join(
                "boot-b", 4096, INCARNATION_2, isCleanedUp, LEASE_TERMS, Optional.of(qemu));
    }

    /**
     * A power-off confirmation is useful even after the lease has expired, because a lockstep VM
     * can keep running without a lease (safety rule 14).
     */
    @Nested
    class AfterLeaseExpiry {
        @Test
        void recordsFenceAgentConfirmation() {
            assertThat(decideAccepted(FENCED, AGENT_CONFIRMED_OFF).events())
                    .containsExactly(
                            new ServerEvent.FencingProved(
                                    NOW,
                                    INCARNATION_2,
                                    new FencingProof(FencingProof.Kind.AGENT, "off", NOW)));
        }

        @Test
        void recordsOperatorConfirmation() {
            assertThat(decideAccepted(FENCED, OPERATOR_CONFIRMED_OFF).events())
                    .containsExactly(
                            new ServerEvent.FencingProved(
                                    NOW,
                                    INCARNATION_2,
                                    new FencingProof(
                                            FencingProof.Kind.OPERATOR,
                                            "an operator confirmed that the server is powered off",
                                            NOW)));
        }

        @Test
        void ignoresFailedOrStaleFenceAgentResult() {
            assertThat(
                            decide(
                                    FENCED,
                                    new ServerInput.FenceAgentFinished(
                                            INCARNATION_2, false, "no response")))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            decide(
                                    FENCED,
                                    new ServerInput.FenceAgentFinished(INCARNATION_1, true, "off")))
                    .isInstanceOf(Ignored.class);
        }

        @ParameterizedTest
        @EnumSource(names = {"AGENT", "OPERATOR"})
        void ignoresSecondPowerOffConfirmation(FencingProof.Kind kind) {
            assertThat(decide(fencedBy(kind), AGENT_CONFIRMED_OFF)).isInstanceOf(Ignored.class);
            assertThat(decide(fencedBy(kind), OPERATOR_CONFIRMED_OFF)).isInstanceOf(Ignored.class);
        }
    }

    @ParameterizedTest
    @CsvSource({"AGENT,fence agent", "OPERATOR,operator"})
    void voidsPowerOffProofOnJoinRequest(FencingProof.Kind kind, String confirmedBy) {
        assertThat(
                        decideAccepted(fencedBy(kind), joinRequest("boot-b", INCARNATION_2, false))
                                .events())
                .singleElement()
                .isInstanceOfSatisfying(
                        ServerEvent.FencingProofVoided.class,
                        voided -> assertThat(voided.reason()).contains(confirmedBy));
    }

    /**
     * A join request shows that the server is powered on, which does not contradict the expiry of
     * its lease.
     */
    @Test
    void keepsLeaseExpiryProofOnJoinRequest() {
        assertThat(decide(FENCED, joinRequest("boot-b", INCARNATION_2, false)))
                .isEqualTo(
                        new Accepted<>(
                                List.of(),
                                List.of(
                                        new ServerAction.RequestCleanup(
                                                ALPHA, INCARNATION_2, true))));
    }

    @Test
    void ignoresConfirmationFromFenceAgentThatAlreadyFailed() {
        var afterAgentFailure =
                applyServerEvents(
                        FENCING,
                        decideAccepted(
                                        FENCING,
                                        new ServerInput.FenceAgentFinished(
                                                INCARNATION_2, false, "agent error"))
                                .events());

        assertThat(decide(afterAgentFailure, AGENT_CONFIRMED_OFF)).isInstanceOf(Ignored.class);
        assertThat(decideAccepted(FENCING, AGENT_CONFIRMED_OFF).events())
                .containsExactly(
                        new ServerEvent.FencingProved(
                                NOW,
                                INCARNATION_2,
                                new FencingProof(FencingProof.Kind.AGENT, "off", NOW)));
    }

    @ParameterizedTest
    @CsvSource({"boot-b,VMS_TERMINATED", "boot-c,REBOOTED"})
    void rejoinAfterCleanupProvesFencingOfPreviousIncarnation(
            String bootId, FencingProof.Kind kind) {
        var decision = decideAccepted(LIVE, joinRequest(bootId, INCARNATION_2, true));

        assertThat(decision.events())
                .filteredOn(ServerEvent.FencingProved.class::isInstance)
                .singleElement()
                .extracting(event -> ((ServerEvent.FencingProved) event).proof().kind())
                .isEqualTo(kind);
        assertThat(decision.actions())
                .as("the server's VMs are waiting for the proof")
                .filteredOn(ServerAction.NotifyVm.class::isInstance)
                .singleElement()
                .extracting(action -> ((ServerAction.NotifyVm) action).notification())
                .isInstanceOfSatisfying(
                        VmInput.FenceProved.class,
                        proved -> {
                            assertThat(proved.incarnation()).isEqualTo(INCARNATION_2);
                            assertThat(proved.proof().kind()).isEqualTo(kind);
                        });
    }

    @Nested
    class StatusReports {
        private final ServerInput.ComponentsReported componentsReport =
                new ServerInput.ComponentsReported(INCARNATION_2, List.of(NO_CARRIER));

        @Test
        void storesComponentsOnlyWhenChanged() {
            var decision = decideAccepted(LIVE, componentsReport);

            assertThat(decision.events())
                    .containsExactly(new ServerEvent.ComponentsChanged(NOW, List.of(NO_CARRIER)));
            assertThat(isIgnored(applyServerEvents(LIVE, decision.events()), componentsReport))
                    .isTrue();
        }

        @Test
        void keepsLostRedundancyUntilItIsMeasuredAgain() {
            var fault =
                    new Component(Component.Kind.FAN, "one", Component.Health.DEGRADED, "stopped");
            var unread = new Component(Component.Kind.FAN, "", Component.Health.UNKNOWN, "hung");
            var repaired = new Component(Component.Kind.FAN, "one", Component.Health.HEALTHY, "");

            assertThat(storedAfter(fault, List.of(unread))).containsExactly(unread, fault);
            assertThat(storedAfter(fault, List.of(unread, fault))).containsExactly(unread, fault);
            assertThat(storedAfter(fault.onProbation(Duration.ofSeconds(30)), List.of(unread)))
                    .containsExactly(unread, fault);
            assertThat(storedAfter(fault, List.of(repaired))).containsExactly(repaired);
            assertThat(storedAfter(fault, List.of())).isEmpty();
        }

        /** A restarted node needs a few polls to find that its disk still hangs. */
        @Test
        void keepsDiskFaultUntilTheDiskResponds() {
            var hung =
                    new Component(
                            Component.Kind.DISK, "/srv", Component.Health.FAILED, "not responding");
            var unread =
                    new Component(
                            Component.Kind.DISK,
                            "/srv",
                            Component.Health.UNKNOWN,
                            "no response yet");
            var repaired = new Component(Component.Kind.DISK, "/srv", Component.Health.HEALTHY, "");

            assertThat(storedAfter(hung.onProbation(Duration.ofSeconds(30)), List.of(unread)))
                    .containsExactly(hung);
            assertThat(storedAfter(hung, List.of(repaired))).containsExactly(repaired);
        }

        private static List<Component> storedAfter(Component stored, List<Component> readings) {
            var state =
                    applyServerEvents(
                            LIVE, List.of(new ServerEvent.ComponentsChanged(NOW, List.of(stored))));
            var report = new ServerInput.ComponentsReported(INCARNATION_2, readings);
            var next = applyServerEvents(state, decideAccepted(state, report).events());
            assertThat(isIgnored(next, report)).as("a repeated report").isTrue();
            return ServerState.asLive(next).orElseThrow().components();
        }

        @Test
        void storesMissingPrerequisitesOnlyWhenChanged() {
            var prerequisitesReport =
                    new ServerInput.MissingPrerequisitesReported(
                            INCARNATION_2, Map.of(WEB, StartReport.blockedBy("no bridge 'br7'")));
            var decision = decideAccepted(LIVE, prerequisitesReport);

            assertThat(decision.events())
                    .containsExactly(
                            new ServerEvent.MissingPrerequisitesChanged(
                                    NOW, prerequisitesReport.startReports()));
            assertThat(isIgnored(applyServerEvents(LIVE, decision.events()), prerequisitesReport))
                    .isTrue();
            assertThat(
                            isIgnored(
                                    LIVE,
                                    new ServerInput.MissingPrerequisitesReported(
                                            INCARNATION_1, prerequisitesReport.startReports())))
                    .isTrue();
        }

        @Test
        void ignoresReportFromAnotherIncarnation() {
            assertThat(
                            isIgnored(
                                    LIVE,
                                    new ServerInput.ComponentsReported(
                                            INCARNATION_1, componentsReport.components())))
                    .isTrue();
        }

        private static boolean isIgnored(ServerState state, ServerInput input) {
            return decide(state, input) instanceof Ignored;
        }
    }

    @Nested
    class WhenServerJoins {
        @Test
        void recordsQemuInfoOnAdmission() {
            assertThat(decideAccepted(LIVE, joinRequestWithQemu(true, OLDER_QEMU)).events())
                    .contains(new ServerEvent.QemuReported(NOW, OLDER_QEMU));
        }

        @Test
        void recordsQemuInfoAgainOnlyWhenChanged() {
            assertThat(decideAccepted(LIVE, joinRequestWithQemu(false, OLDER_QEMU)).events())
                    .containsExactly(new ServerEvent.QemuReported(NOW, OLDER_QEMU));
            assertThat(decideAccepted(LIVE, joinRequestWithQemu(false, QEMU)).events()).isEmpty();
        }

        @Test
        void resendsReservationsSortedByVmName() {
            var reservation = new Reservation(EPOCH_7, MEMORY_MIB);
            var names = List.of(new VmName("a"), new VmName("b"), new VmName("c"), new VmName("d"));
            var liveServer =
                    ServerStateMachineTest.liveServerWith(
                            Map.of(
                                    names.get(3),
                                    reservation,
                                    names.get(1),
                                    reservation,
                                    names.get(0),
                                    reservation,
                                    names.get(2),
                                    reservation));

            assertThat(
                            decideAccepted(liveServer, joinRequest("boot-b", INCARNATION_2, false))
                                    .actions())
                    .filteredOn(ServerAction.NotifyVm.class::isInstance)
                    .extracting(action -> ((ServerAction.NotifyVm) action).vm())
                    .containsExactlyElementsOf(names);
        }
    }

    @Test
    void allMemoryCanBeReserved() {
        var emptyServer = ServerStateMachineTest.liveServerWith(Map.of());

        assertThat(
                        decideAccepted(emptyServer, new ServerInput.Reserve(WEB, EPOCH_7, 4096))
                                .events())
                .containsExactly(new ServerEvent.MemoryReserved(NOW, WEB, EPOCH_7, 4096));
    }

    @Test
    void lateConfirmationOfUnfencedServerIsNoProof() {
        assertThat(decide(FENCED, new ServerInput.ConfirmOff(INCARNATION_2, false, true)))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void callsFenceAgentAgainOnlyWhileSilentServersVmsWaitForIt() {
        Function<ServerInput.FencingMode, ServerInput> lost =
                mode -> new ServerInput.Lost(INCARNATION_2, List.of(), 1, 3, true, false, mode, 1);
        var needsPowerOff = lost.apply(ServerInput.FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY);

        assertThat(decideAccepted(FENCED, needsPowerOff).actions())
                .containsExactly(new ServerAction.CallFenceAgent(ALPHA, INCARNATION_2));
        assertThat(decide(fencedBy(FencingProof.Kind.AGENT), needsPowerOff))
                .isInstanceOf(Ignored.class);
        assertThat(decide(FENCED, lost.apply(ServerInput.FencingMode.AFTER_LEASE_EXPIRY)))
                .isInstanceOf(Ignored.class);
        assertThat(decide(FENCED, lost.apply(ServerInput.FencingMode.IMMEDIATE)))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void shutdownBeginsMaintenanceOnlyWhileItLasts() {
        var live = new ServerState.Live(SERVER, Map.of(), FailureHistory.NONE, Optional.empty());
        var ofThisBoot = new ServerInput.BeginMaintenance(false, Optional.of("boot-b"));

        assertThat(decideAccepted(live, ofThisBoot).events()).hasSize(1);
        assertThat(decide(FENCED, ofThisBoot)).isInstanceOf(Ignored.class);
        assertThat(decide(live, new ServerInput.BeginMaintenance(false, Optional.of("boot-a"))))
                .isInstanceOf(Ignored.class);
    }
}
