package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.explore.Step.Verb;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks safety rule 37 in the simulated cluster. The VM starts on server 0, with its peer on 1.
 */
class SlowPeerExplorerTest {
    private static final class Cluster {
        final World world;
        final Stepper stepper;
        final FairScheduler scheduler;

        Cluster(int servers, boolean lockstep) {
            world =
                    new World(
                            lockstep
                                    ? WorldConfig.of(servers, 1, ProtectionLevel.SYSTEM, Set.of())
                                    : WorldConfig.mirrored(servers, 1, Set.of()),
                            false);
            stepper = new Stepper(world);
            scheduler = new FairScheduler(world, stepper);
            scheduler.startNodesAndVms();
            run(10);
        }

        void run(int rounds) {
            for (int i = 0; i < rounds; i++) {
                scheduler.runRound();
            }
        }

        /** Returns the peer's server, or -1. */
        int peer() {
            return ReplicaIds.secondary(world.journal.vmState(0))
                    .map(replica -> world.config.serverIndex(replica.server()))
                    .orElse(-1);
        }

        void report(int server, Kind kind, Health health) {
            var name = kind.describesLink() ? world.servers[1 - server].name() : "/disks";
            var report =
                    new ServerInput.ComponentsReported(
                            world.journal.latestIncarnation(server),
                            List.of(new Component(kind, name, health, "measured")));
            world.send(server + 1, new Message.ToServer(server, report));
            run(2);
        }

        void sendGuestDelayed() {
            var state = world.journal.vmState(0);
            var primary = ReplicaIds.current(state);
            var peer = ReplicaIds.secondary(state);
            if (primary.isPresent() && peer.isPresent()) {
                world.send(
                        world.config.serverIndex(primary.get().server()) + 1,
                        new Message.ToVm(0, new VmInput.GuestDelayed(primary.get(), peer.get())));
            }
        }

        void delayGuest() {
            sendGuestDelayed();
            run(60);
        }

        void assertPairSurvivesDelay() {
            var peer = ReplicaIds.secondary(world.journal.vmState(0)).orElseThrow();
            delayGuest();
            assertThat(ReplicaIds.secondary(world.journal.vmState(0))).contains(peer);
        }

        void neverFinishSyncs() {
            scheduler.stepFilter =
                    step ->
                            step.verb() != Verb.COMPLETE_OPERATION
                                    || !(world.servers[step.a()].pendingWork.get(step.b())
                                            instanceof PendingWork.Sync);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void dropsSlowPeerUntilItIsMeasuredHealthy(boolean lockstep) {
        var cluster = new Cluster(2, lockstep);
        cluster.report(1, Kind.DISK_SPEED, Health.DEGRADED);
        cluster.run(60);
        assertThat(cluster.peer()).as("the guest does not wait").isEqualTo(1);
        cluster.delayGuest();
        assertThat(cluster.peer()).isEqualTo(-1);
        cluster.report(1, Kind.MEMORY, Health.HEALTHY);
        cluster.report(1, Kind.DISK_SPEED, Health.UNKNOWN);
        cluster.run(60);
        assertThat(cluster.peer()).as("a restarted sensor knows nothing yet").isEqualTo(-1);
        cluster.report(1, Kind.DISK_SPEED, Health.HEALTHY);
        cluster.run(60);
        assertThat(cluster.peer()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void usesThirdServer(boolean lockstep) {
        var cluster = new Cluster(3, lockstep);
        assertThat(cluster.peer()).isEqualTo(1);
        cluster.report(1, Kind.LINK_LOSS, Health.DEGRADED);
        cluster.delayGuest();
        assertThat(cluster.peer()).isEqualTo(2);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keepsPeerThatIsNotTheCause(boolean lockstep) {
        var cluster = new Cluster(2, lockstep);
        cluster.assertPairSurvivesDelay();
        cluster.report(0, Kind.LINK_DELAY, Health.DEGRADED);
        cluster.assertPairSurvivesDelay();
        cluster.report(0, Kind.DISK_SPEED, Health.DEGRADED);
        cluster.assertPairSurvivesDelay();
        cluster.report(1, Kind.DISK_SPEED, Health.DEGRADED);
        cluster.assertPairSurvivesDelay();
    }

    @Test
    void keepsBorrowedDisk() {
        var cluster = new Cluster(2, false);
        cluster.neverFinishSyncs();
        cluster.report(1, Kind.DISK_SPEED, Health.DEGRADED);
        cluster.scheduler.takeStep(Verb.FAIL_DISK, 0, 0);
        cluster.run(4);
        cluster.assertPairSurvivesDelay();
    }

    /** The counterexample: trusting the link again after some time, although it is still bad. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void retryByTimerDestroysTheRemainingCopy(boolean retriesByTimer) {
        var cluster = new Cluster(2, false);
        cluster.neverFinishSyncs();
        cluster.report(0, Kind.LINK_LOSS, Health.DEGRADED);
        cluster.delayGuest();
        cluster.report(0, Kind.LINK_LOSS, retriesByTimer ? Health.HEALTHY : Health.DEGRADED);
        cluster.run(60);
        cluster.scheduler.takeStep(Verb.POWER_OFF, 0);
        assertThat(cluster.world.diskCopies.isIncomplete(1, 0)).isEqualTo(retriesByTimer);
    }

    /** Each step checks the invariants. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void arbitraryReportsAreSafeAmongOtherFaults(boolean lockstep) {
        var kinds = List.of(Kind.DISK_SPEED, Kind.LINK_LOSS, Kind.LINK_DELAY);
        for (int seed = 0; seed < 20; seed++) {
            var random = new Random(seed);
            var cluster = new Cluster(2 + seed % 2, lockstep);
            var steps = new RandomPairSteps(cluster.world, random, 10);
            cluster.scheduler.stepFilter =
                    step -> step.verb() != Verb.DELIVER || random.nextInt(4) > 0;
            for (int i = 0; i < 50; i++) {
                cluster.sendGuestDelayed();
                for (int j = 0; j < 5; j++) {
                    steps.next().ifPresent(cluster.stepper::take);
                }
                cluster.report(
                        random.nextInt(2),
                        kinds.get(random.nextInt(kinds.size())),
                        random.nextInt(3) == 0 ? Health.DEGRADED : Health.HEALTHY);
            }
        }
    }
}
