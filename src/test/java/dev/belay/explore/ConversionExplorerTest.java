package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Step.Verb;
import dev.belay.model.spec.ProtectionLevel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Model-checks level changes and migrations that keep the VM's mirror (safety rule 53). */
class ConversionExplorerTest {
    private static final int WALK_STEPS = 1500;
    private static final int SETTLING_ROUNDS = 30;

    private static WorldConfig config(int serverCount, int vmCount, ProtectionLevel level) {
        return WorldConfig.of(serverCount, vmCount, level, Set.of())
                .withMirrors(level != ProtectionLevel.SYSTEM)
                .withConversions(true);
    }

    @ParameterizedTest
    @CsvSource({
        "RESTART, PROTECT_SYSTEM",
        "SYSTEM, PROTECT_RESTART",
        "RESTART, MIGRATE_TO_PEER",
        "RESTART, MIGRATE_TO_THIRD_SERVER"
    })
    void vmRestartsAfterPowerCutAtAnyStep(ProtectionLevel level, VmRequestKind request) {
        assertThat(stepsThatStrandTheVm(config(3, 1, level), request)).isEmpty();
        assertThat(stepsThatStrandTheVm(config(3, 1, level).withConversions(false), request))
                .as("without conversions")
                .isNotEmpty();
    }

    /** Cuts the power of the VM's server for good, after each step that the request leads to. */
    private static List<Integer> stepsThatStrandTheVm(WorldConfig config, VmRequestKind request) {
        var stranded = new ArrayList<Integer>();
        for (int cutAfter = 0; ; cutAfter++) {
            var world = new World(config, false);
            var scheduler = new FairScheduler(world, new Stepper(world));
            scheduler.fenceAgentBehavior = FairScheduler.FenceAgentBehavior.HANGS;
            scheduler.startNodesAndVms();
            var before = world.journal.vmState(0);
            assertThat(
                            scheduler.takeStep(
                                    Verb.REQUEST,
                                    0,
                                    List.of(VmRequestKind.values()).indexOf(request)))
                    .isTrue();
            var stepsLeft = new AtomicInteger(cutAfter);
            scheduler.stepFilter =
                    step ->
                            stepsLeft.get() > 0
                                    && ((step.verb() != Verb.DELIVER
                                                    && step.verb() != Verb.COMPLETE_OPERATION)
                                            || stepsLeft.getAndDecrement() > 0);
            while (stepsLeft.get() > 0) {
                scheduler.runRound();
            }
            var state = (VmState.Present) world.journal.vmState(0);
            if (Invariants.isReplicated(state)
                    && state.vm().epoch().isAfter(VmStateMachine.lastEpoch(before))
                    && state.vm().migrationTarget().isEmpty()) {
                return stranded;
            }
            assertThat(cutAfter).as("the request is carried out").isLessThan(1000);
            scheduler.stepFilter = _ -> true;
            scheduler.takeStep(
                    Verb.POWER_OFF,
                    config.serverIndex(ReplicaIds.current(state).orElseThrow().server()));
            for (int round = 0; round < SETTLING_ROUNDS; round++) {
                scheduler.runRound();
            }
            if (Arrays.stream(world.servers)
                    .noneMatch(server ->
                            server.hypervisor.qemus.stream()
                                    .anyMatch(qemu ->
                                            server.hypervisor.isVisibleToClients(world, qemu)))) {
                stranded.add(cutAfter);
            }
        }
    }

    @Test
    void randomWalksFindNoViolation() {
        var transitions = new TreeSet<String>();
        for (int seed = 0; seed < 96; seed++) {
            var config =
                    config(
                                    2 + seed % 3,
                                    1 + seed / 3 % 2,
                                    seed / 6 % 2 == 0
                                            ? ProtectionLevel.RESTART
                                            : ProtectionLevel.SYSTEM)
                            .withMaintenance(seed / 12 % 2 == 1)
                            .withDamage(seed / 24 == 2)
                            .withOperatorChanges(seed / 24 == 3);
            var walk = new RandomWalk(config, seed);
            assertThat(walk.run(WALK_STEPS)).as("seed " + seed).isEmpty();
            transitions.addAll(walk.transitions());
        }
        assertThat(transitions)
                .contains(
                        "Running -ConversionBegan-> Syncing",
                        "Lockstep -ConversionBegan-> Syncing",
                        "Syncing -ConversionBegan-> Syncing",
                        "Syncing -ConversionEnded-> Running",
                        "Syncing -LockstepReached-> Lockstep");
    }

    @ParameterizedTest
    @EnumSource(names = {"RESTART", "SYSTEM"})
    void exhaustiveSearchFindsNoViolation(ProtectionLevel level) {
        var result =
                new BreadthFirstSearch(4, 200_000, _ -> {})
                        .run(config(2, 1, level).withCoarseTicks(), InitialState.RUNNING, 1);
        assertThat(result.violation()).isEmpty();
        assertThat(result.reachedMaxDepth()).isTrue();
    }
}
