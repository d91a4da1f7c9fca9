package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.membership.RecoveryEvents;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.state.VmState;
import dev.belay.explore.Message.EntityId;
import dev.belay.explore.Step.Verb;
import dev.belay.model.Incarnation;
import dev.belay.model.spec.ProtectionLevel;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Checks safety rule 36 by recovering simulated clusters in arbitrary states. The model's voters
 * are fixed, so its witness supplies the recovered cluster's quorum.
 */
class RecoveryExplorerTest {
    private static final WorldConfig MIRRORED = WorldConfig.mirrored(2, 1, Set.of());
    private static final WorldConfig LOCKSTEP =
            WorldConfig.of(2, 1, ProtectionLevel.SYSTEM, Set.of());

    @Test
    void recoveryStopsVmInEveryStateAndLosesNoWrite() {
        var states = new HashSet<String>();
        for (int seed = 0; seed < 30; seed++) {
            var config = (seed % 2 == 0 ? MIRRORED : LOCKSTEP).withMaintenance(seed % 3 == 0);
            var walk = new RandomWalk(config, seed);
            assertThat(walk.run(600)).isEmpty();
            var world = new World(config, true);
            var stepper = new Stepper(world);
            for (var step : walk.steps()) {
                var before = world.journal.vmState(0);
                stepper.take(step);
                if (world.journal.vmState(0) instanceof VmState.Present state
                        && !state.equals(before)) {
                    states.add(state.getClass().getSimpleName());
                    checkRecovery(world.copy(), 0);
                    checkRecovery(world.copy(), 1);
                }
            }
        }
        assertThat(states)
                .contains(
                        "Starting",
                        "Running",
                        "Syncing",
                        "Lockstep",
                        "GoingSolo",
                        "Stopping",
                        "FailingOver");
    }

    private static void checkRecovery(World world, int survivor) {
        var scheduler = scheduler(world);
        scheduler.takeStep(Verb.POWER_OFF, 1 - survivor);
        recover(world, survivor);
        assertThat(world.journal.vmState(0)).isInstanceOf(VmState.Stopped.class);
        assertThat(VmPendingActions.isIdle(world.journal.vmState(0))).isTrue();
        var upToDate = ((VmState.Present) world.journal.vmState(0)).vm().upToDateServers();
        startVm(world);
        assertThat(world.journal.vmState(0) instanceof VmState.Running)
                .as("%s", world.journal.vmState(0))
                .isEqualTo(
                        upToDate.isEmpty()
                                || upToDate.contains(world.config.servers().get(survivor)));
    }

    @Test
    void recoveryWhileServerIsOnlyCutOffRunsVmTwice() {
        var world = running(WorldConfig.of(2, 1, Set.of()));
        var oldCluster = world.copy();
        scheduler(world).takeStep(Verb.DISCONNECT, 1, 3);
        assertThatThrownBy(
                        () -> {
                            recover(world, 1);
                            startVm(world);
                        })
                .isInstanceOf(InvariantViolationException.class);

        // Waiting for the lease would not help, because the other two voters keep renewing it.
        scheduler(oldCluster).takeStep(Verb.DISCONNECT, 2, 3);
        run(oldCluster, 40);
        var hypervisor = oldCluster.servers[0].hypervisor;
        assertThat(hypervisor.qemus)
                .anyMatch(qemu -> hypervisor.isVisibleToClients(oldCluster, qemu));
    }

    @Test
    void startingVmsAutomaticallyWouldUseCopyThatLacksWrites() {
        var world = running(MIRRORED);
        var survivorsView = world.copy();
        scheduler(world).takeStep(Verb.DISCONNECT, 2, 3);
        run(world, 40);
        assertThat(world.diskCopies.isStale(1, 0)).isTrue();

        scheduler(survivorsView).takeStep(Verb.POWER_OFF, 0);
        recover(survivorsView, 1);
        run(survivorsView, 20);
        assertThat(survivorsView.servers[1].hypervisor.qemus).isEmpty();
        startVm(survivorsView);
        assertThat(survivorsView.servers[1].hypervisor.qemus).hasSize(1);
    }

    @Test
    void survivorStartsVmAlthoughItsLogLacksItsLatestIncarnationsAndEpochs() {
        var world = running(WorldConfig.of(1, 1, Set.of()));
        var lagging = world.copy();
        for (int reboot = 0; reboot < 2; reboot++) {
            var scheduler = scheduler(world);
            scheduler.takeStep(Verb.POWER_OFF, 0);
            scheduler.converge(scheduler::repairAllFaults);
        }
        lagging.servers[0] = world.servers[0];
        recover(lagging, 0, world.journal.latestIncarnation(0));
        startVm(lagging);
        scheduler(lagging).converge(() -> {});
        assertThat(lagging.journal.vmState(0)).isInstanceOf(VmState.Running.class);
    }

    private static void recover(World world, int survivor) {
        recover(world, survivor, world.journal.latestIncarnation(survivor));
    }

    private static void recover(World world, int survivor, Incarnation onDisk) {
        var scheduler = scheduler(world);
        scheduler.takeStep(Verb.POWER_OFF, survivor);
        scheduler.takeStep(Verb.CRASH, 0);
        // The recovered cluster has a new identity, so it rejects the old cluster's messages.
        world.messagesInFlight.clear();
        world.fenceAgentCalls.clear();
        world.entities.clear();
        var at = world.wallTime();
        append(
                world,
                new EntityId(true, 0),
                RecoveryEvents.stopVm((VmState.Present) world.journal.vmState(0), at));
        var local =
                new ServerState.Server(
                        world.config.servers().get(survivor), onDisk, "", 0, Optional.empty());
        for (int i = 0; i < world.servers.length; i++) {
            var state = world.journal.serverState(i);
            append(
                    world,
                    new EntityId(false, i),
                    i == survivor
                            ? RecoveryEvents.resetSurvivor(state, local, at)
                            : RecoveryEvents.fenceLostServer(state, at));
        }
        scheduler.takeStep(Verb.POWER_ON, survivor);
        for (int node : List.of(0, survivor + 1)) {
            scheduler.takeStep(Verb.RECONNECT, node);
            scheduler.takeStep(Verb.START, node);
        }
        run(world, 2);
    }

    private static void append(World world, EntityId id, List<?> events) {
        assertThat(world.journal.append(id, world.journal.sequenceNr(id), List.copyOf(events)))
                .isNull();
    }

    private static void startVm(World world) {
        scheduler(world)
                .takeStep(
                        Verb.REQUEST,
                        0,
                        List.of(VmRequestKind.values()).indexOf(VmRequestKind.START));
        run(world, 20);
    }

    private static World running(WorldConfig config) {
        var world = new World(config, false);
        scheduler(world).startNodesAndVms();
        return world;
    }

    private static void run(World world, int rounds) {
        var scheduler = scheduler(world);
        for (int i = 0; i < rounds; i++) {
            scheduler.runRound();
        }
    }

    private static FairScheduler scheduler(World world) {
        return new FairScheduler(world, new Stepper(world));
    }
}
