package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_MEMORY_CLAIMED;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.FAILOVER_DISARMED;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.memoryClaim;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.vmInFailover;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.MemoryClaim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests damping, which limits automatic VM placement in three situations: a server is quarantined
 * after repeated failures, an operator has disarmed (suspended) automatic failover, or memory is
 * scarce.
 */
class VmDampingTest {
    private static final FailingOver FAILING_OVER = new FailingOver(vmInFailover(), ALPHA_REPLICA);
    private static final VmInput FENCE_PROVED =
            new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF);

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? applyEvents(state, accepted.events())
                : state;
    }

    private static VmDecisionContext disarmedContext(ServerView... servers) {
        return contextWithView(
                new ClusterView(List.of(servers), Optional.of(Samples.DISARM_PERIOD), List.of()));
    }

    private static VmDecisionContext contextWithView(ClusterView view) {
        return new VmDecisionContext(Samples.NOW, "witness", view);
    }

    @Nested
    class WhenServerIsQuarantined {
        private static final ServerView QUARANTINED_BETA =
                new ServerView(
                        BETA,
                        INCARNATION_1,
                        true,
                        true,
                        false,
                        true,
                        false,
                        8192,
                        8192,
                        Optional.empty(),
                        Optional.empty());

        @Test
        void prefersAnotherServer() {
            assertThat(
                            stateAfter(
                                    FAILING_OVER,
                                    context(QUARANTINED_BETA, upServer(ALPHA, INCARNATION_2, 2048)),
                                    FENCE_PROVED))
                    .isInstanceOfSatisfying(
                            Placing.class,
                            placing -> assertThat(placing.candidate()).isEqualTo(ALPHA));
        }

        @Test
        void usesQuarantinedServerAsLastResort() {
            var state =
                    stateAfter(
                            FAILING_OVER,
                            context(downServer(ALPHA, INCARNATION_2), QUARANTINED_BETA),
                            FENCE_PROVED);

            assertThat(state)
                    .isInstanceOfSatisfying(
                            Placing.class,
                            placing -> assertThat(placing.candidate()).isEqualTo(BETA));
            assertThat(((Placing) state).vm().failover().orElseThrow().steps())
                    .last()
                    .asString()
                    .contains("although it is quarantined");
        }

        /**
         * A suspect server is unresponsive but not yet fenced. It may recover soon, and has failed
         * less often than the quarantined server.
         */
        @Test
        void waitsForSuspectServer() {
            var downAlpha = downServer(ALPHA, INCARNATION_2);
            var suspectAlpha =
                    new ServerView(
                            ALPHA,
                            INCARNATION_2,
                            true,
                            false,
                            true,
                            false,
                            false,
                            downAlpha.freeMiB(),
                            downAlpha.memoryMiB(),
                            Optional.empty(),
                            Optional.empty());
            var context = context(suspectAlpha, QUARANTINED_BETA);
            var state = stateAfter(FAILING_OVER, context, FENCE_PROVED);

            assertThat(state).isInstanceOf(Waiting.class);
            assertThat(VmExplanation.of(state, context.view()))
                    .contains("beta: it is quarantined", "3 times within an hour")
                    .contains("belay server release beta");
        }

        @Test
        void existingVmKeepsRunningAndRestartsInPlace() {
            var running =
                    new Running(
                            vmThatShouldRun(),
                            new ReplicaId(SPEC.name(), EPOCH_7, BETA, INCARNATION_1));
            var context = context(QUARANTINED_BETA, downServer(ALPHA, INCARNATION_2));

            assertThat(stateAfter(running, context, new VmInput.Tick())).isEqualTo(running);
            assertThat(
                            stateAfter(
                                    running,
                                    context,
                                    new VmInput.ReplicaGone(
                                            running.replicaId(), VmInput.Cause.DIED, "signal 9")))
                    .isInstanceOfSatisfying(
                            Starting.class,
                            starting -> assertThat(starting.replicaId().server()).isEqualTo(BETA));
        }
    }

    @Nested
    class WhenFailoverIsDisarmed {
        @Test
        void vmOfFailedServerWaitsUntilRearmed() {
            var context =
                    disarmedContext(
                            downServer(ALPHA, INCARNATION_2), upServer(BETA, INCARNATION_1, 4096));
            var state = stateAfter(FAILING_OVER, context, FENCE_PROVED);

            assertThat(state).isInstanceOf(Waiting.class);
            assertThat(VmExplanation.of(state, context.view()))
                    .contains(
                            "beta: automatic failover",
                            "until 2026-11-01T12:30:00Z by ada: new switch");
            assertThat(stateAfter(state, BOTH_SERVERS_UP, new VmInput.Tick()))
                    .as("after failover is rearmed")
                    .isInstanceOf(Placing.class);
        }

        @Test
        void restartsOnOriginalServerWhenItReturns() {
            assertThat(stateAfter(FAILING_OVER, FAILOVER_DISARMED, FENCE_PROVED))
                    .isInstanceOfSatisfying(
                            Placing.class,
                            placing -> assertThat(placing.candidate()).isEqualTo(ALPHA));
        }

        @Test
        void crashedVmRestartsInPlace() {
            var died = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, "signal 9");

            assertThat(
                            stateAfter(
                                    new Running(vmThatShouldRun(), ALPHA_REPLICA),
                                    FAILOVER_DISARMED,
                                    died))
                    .isInstanceOf(Starting.class);
        }

        @Test
        void repeatedlyFailingVmIsNotRelocated() {
            var backingOff =
                    new BackingOff(
                            vmInFailover().withConsecutiveFailures(4),
                            ALPHA_REPLICA,
                            Duration.ofSeconds(1));

            assertThat(stateAfter(backingOff, BOTH_SERVERS_UP, new VmInput.BackOffElapsed(EPOCH_7)))
                    .isInstanceOf(Placing.class);
            assertThat(
                            stateAfter(
                                    backingOff,
                                    FAILOVER_DISARMED,
                                    new VmInput.BackOffElapsed(EPOCH_7)))
                    .isInstanceOfSatisfying(
                            Starting.class,
                            starting -> assertThat(starting.replicaId().server()).isEqualTo(ALPHA));
        }

        @Test
        void manualStartMayUseAnyServer() {
            var context =
                    disarmedContext(
                            downServer(ALPHA, INCARNATION_2), upServer(BETA, INCARNATION_1, 4096));

            assertThat(
                            stateAfter(
                                    new Stopped(vm(DesiredState.STOPPED)),
                                    context,
                                    new VmInput.Start()))
                    .isInstanceOf(Placing.class);
            assertThat(
                            stateAfter(
                                    VmEventHandler.INITIAL_STATE,
                                    context,
                                    new VmInput.Create(SPEC, true)))
                    .isInstanceOf(Placing.class);
        }

        @Test
        void runningVmIsReportedAsDegraded() {
            var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);

            assertThat(VmExplanation.protection(running, BOTH_SERVERS_UP.view()))
                    .isEqualTo(VmExplanation.Protection.PROTECTED);
            assertThat(VmExplanation.protection(running, FAILOVER_DISARMED.view()))
                    .isEqualTo(VmExplanation.Protection.DEGRADED);
            assertThat(VmExplanation.of(running, FAILOVER_DISARMED.view())).contains("belay arm");
        }
    }

    @Test
    void suggestsConfirmingPowerOffWhileFencingIsSuspended() {
        var unfencedAlpha =
                new ServerView(
                        ALPHA,
                        INCARNATION_2,
                        true,
                        false,
                        false,
                        false,
                        true,
                        0,
                        8192,
                        Optional.empty(),
                        Optional.empty());

        assertThat(
                        VmExplanation.of(
                                new Running(vmThatShouldRun(), ALPHA_REPLICA),
                                context(unfencedAlpha).view()))
                .contains("Last seen running on server alpha", "not responding")
                .contains("belay server confirm-off alpha --yes-i-checked");
    }

    /**
     * A VM that awaits placement claims memory. The arguments of {@code memoryClaim} are the VM,
     * its priority, its memory in MiB, and any servers that it cannot use.
     */
    @Nested
    class WhenCapacityIsLow {
        private final VmInput backOffElapsed = new VmInput.BackOffElapsed(EPOCH_7);
        private final Waiting waiting = new Waiting(vmThatShouldRun(), List.of());

        private VmDecisionContext contextWithFreeMiBOnBeta(int freeMiB, MemoryClaim... claims) {
            return contextWithView(
                    new ClusterView(
                            List.of(upServer(BETA, INCARNATION_1, freeMiB)),
                            Optional.empty(),
                            List.of(claims)));
        }

        @Test
        void yieldsToHigherPriorityVm() {
            var state = stateAfter(waiting, BETA_MEMORY_CLAIMED, backOffElapsed);

            assertThat(state).isInstanceOf(Waiting.class);
            assertThat(VmExplanation.of(state, BETA_MEMORY_CLAIMED.view()))
                    .contains("beta: its free memory", "higher-priority VM 'db'");
        }

        /**
         * The result must not depend on the order in which the VMs receive alpha's fencing proof.
         */
        @ParameterizedTest
        @ValueSource(booleans = {true, false})
        void higherPriorityVmIsPlacedWhenOnlyOneFits(boolean lowPriorityFirst) {
            var vms = new LinkedHashMap<String, VmState>();
            for (var name : lowPriorityFirst ? List.of("low", "high") : List.of("high", "low")) {
                vms.put(name, runningOnAlpha(name, name.equals("high") ? 2 : 1));
            }
            for (var input :
                    List.of(
                            new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()),
                            FENCE_PROVED)) {
                vms.replaceAll((_, vm) ->
                        stateAfter(
                                vm, contextWithFreeMiBOnBeta(3192, claims(vms.values())), input));
            }

            assertThat(vms.get("high")).isInstanceOf(Placing.class);
            var betaFull = contextWithFreeMiBOnBeta(192);
            assertThat(vms.get("low"))
                    .isInstanceOfSatisfying(
                            Waiting.class,
                            low ->
                                    assertThat(
                                                    VmExplanation.of(
                                                            stateAfter(
                                                                    low, betaFull, backOffElapsed),
                                                            betaFull.view()))
                                            .contains(
                                                    "beta: only 192 MiB of 8192",
                                                    "3000 MiB needed"));
        }

        private static VmState runningOnAlpha(String name, int priority) {
            var spec = VmSpec.of(new VmName(name), 3000).withPriority(priority);
            return new Running(
                    Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7),
                    new ReplicaId(spec.name(), EPOCH_7, ALPHA, INCARNATION_2));
        }

        private static MemoryClaim[] claims(Collection<VmState> vms) {
            return vms.stream()
                    .flatMap(vm -> VmPriority.memoryClaim(vm, Optional.empty()).stream())
                    .toArray(MemoryClaim[]::new);
        }

        @Test
        void placesVmThatFitsAlongsideHigherPriorityVm() {
            assertThat(
                            stateAfter(
                                    waiting,
                                    contextWithFreeMiBOnBeta(
                                            4096 + MEMORY_MIB, memoryClaim("db", 10, 4096)),
                                    backOffElapsed))
                    .isInstanceOf(Placing.class);
        }

        @Test
        void sumsAllHigherPriorityClaims() {
            var claims =
                    new MemoryClaim[] {memoryClaim("db", 10, 2048), memoryClaim("mail", 5, 2048)};

            assertThat(stateAfter(waiting, contextWithFreeMiBOnBeta(4096, claims), backOffElapsed))
                    .isInstanceOf(Waiting.class);
            assertThat(
                            stateAfter(
                                    waiting,
                                    contextWithFreeMiBOnBeta(4096 + MEMORY_MIB, claims),
                                    backOffElapsed))
                    .isInstanceOf(Placing.class);
        }

        @Test
        void ignoresEqualPriorityClaimsAndUnsatisfiableClaims() {
            for (var claim :
                    List.of(
                            memoryClaim("equal", 0, 4096),
                            memoryClaim("refused-there", 10, 4096, BETA),
                            memoryClaim("too-big", 10, 4097))) {
                assertThat(
                                stateAfter(
                                        waiting,
                                        contextWithFreeMiBOnBeta(4096, claim),
                                        backOffElapsed))
                        .as("%s", claim)
                        .isInstanceOf(Placing.class);
            }
        }

        @Test
        void stopsYieldingAfterTimeout() {
            assertThat(VmPendingActions.pendingActions(waiting))
                    .contains(
                            new VmAction.SchedulePriorityTimeout(
                                    VmPriority.YIELD_TIMEOUT, EPOCH_7));
            assertThat(
                            stateAfter(
                                    waiting,
                                    BETA_MEMORY_CLAIMED,
                                    new VmInput.PriorityWaitElapsed(EPOCH_8)))
                    .isEqualTo(waiting);
            assertThat(
                            stateAfter(
                                    waiting,
                                    BETA_MEMORY_CLAIMED,
                                    new VmInput.PriorityWaitElapsed(EPOCH_7)))
                    .isInstanceOf(Placing.class);
        }

        @Test
        void claimsMemoryAsSoonAsServerIsLost() {
            assertThat(VmPriority.memoryClaim(FAILING_OVER, Optional.empty()))
                    .hasValue(memoryClaim("web", 0, MEMORY_MIB, ALPHA));
            assertThat(VmPriority.memoryClaim(waiting, Optional.empty()))
                    .hasValue(memoryClaim("web", 0, MEMORY_MIB));
            assertThat(
                            VmPriority.memoryClaim(
                                    new Running(vmThatShouldRun(), ALPHA_REPLICA),
                                    Optional.empty()))
                    .isEmpty();
            assertThat(
                            VmPriority.memoryClaim(
                                    new FailingOver(vm(DesiredState.STOPPED), ALPHA_REPLICA),
                                    Optional.empty()))
                    .isEmpty();
        }

        @Test
        void claimsNoMemoryUnlessAwaitingPlacement() {
            var pairedVm = lockstepVm().withGrantedEpoch(EPOCH_8);
            for (var state :
                    List.of(
                            VmEventHandler.INITIAL_STATE,
                            new Stopped(vmThatShouldRun()),
                            new Starting(vmThatShouldRun(), ALPHA_REPLICA),
                            new VmState.Pairing(lockstepVm(), ALPHA_REPLICA, BETA, List.of()),
                            new VmState.Syncing(
                                    pairedVm, ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 0),
                            new VmState.Lockstep(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                            new VmState.GoingSolo(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                            new VmState.Stopping(vmThatShouldRun(), ALPHA_REPLICA, false, false),
                            new BackingOff(
                                    vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(1)))) {
                assertThat(VmPriority.memoryClaim(state, Optional.empty()))
                        .as("%s", state)
                        .isEmpty();
            }
        }

        @Test
        void memoryClaimExcludesServersWithRefusalOrOutdatedDisks() {
            var refusals =
                    List.of(
                            new PlacementRefusal(BETA, "full", true),
                            new PlacementRefusal(ALPHA, "unreachable", false));

            assertThat(
                            VmPriority.memoryClaim(
                                    new Waiting(vmThatShouldRun(), refusals), Optional.empty()))
                    .hasValue(memoryClaim("web", 0, MEMORY_MIB, BETA));
            assertThat(
                            VmPriority.memoryClaim(
                                    new Waiting(vmWithMirroredDisk(), List.of()), Optional.empty()))
                    .hasValueSatisfying(
                            claim -> assertThat(claim.placement().only()).containsExactly(ALPHA));
        }

        @Test
        void memoryClaimIsLimitedToOriginalServerWhileDisarmed() {
            assertThat(VmPriority.memoryClaim(FAILING_OVER, Optional.of(Samples.DISARM_PERIOD)))
                    .hasValueSatisfying(
                            claim -> assertThat(claim.placement().only()).containsExactly(ALPHA));
        }
    }
}
