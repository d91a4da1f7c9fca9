package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.HEALTHY_BETA;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.LOCKSTEP;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.MIRRORED;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.TICK;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.stateAfter;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.withComponents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopySamples;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Samples;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests a pair of which one or both disks cannot store the guest's writes. */
class PairDisksTest {
    private static final Component FAILED_DISK =
            new Component(Kind.DISK, "/srv", Health.FAILED, "it is read-only");
    static final Component FULL_DISK =
            new Component(Kind.DISK, "/srv", Health.FAILED, Component.DISK_FULL);
    private static final Component HUNG_DISK =
            new Component(Kind.DISK, "/srv", Health.FAILED, Component.DISK_HUNG);
    private static final ServerView HEALTHY_ALPHA = upServer(ALPHA, INCARNATION_2, 8192);
    private static final ServerView FAILED_ALPHA = withComponents(HEALTHY_ALPHA, FAILED_DISK);
    private static final ServerView BETA_IN_MAINTENANCE =
            serverInMaintenance(BETA, BETA_REPLICA.incarnation(), false);
    private static final List<Present> PAIRS = List.of(MIRRORED, LOCKSTEP);
    private static final List<VmInput> MIRROR_LOSSES =
            List.of(
                    new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "a write failed"),
                    new VmInput.ReplicaGone(BETA_REPLICA, VmInput.Cause.DIED, "it crashed"),
                    new VmInput.ServerLost(BETA, BETA_REPLICA.incarnation(), List.of()));
    private static final VmInput TO_COMPONENT =
            new VmInput.SetProtectionLevel(ProtectionLevel.COMPONENT);

    /** A pair whose secondary began as a mirror, and can become one again. */
    private static final VmState.Lockstep CONVERTED =
            new VmState.Lockstep(
                    LOCKSTEP.vm().withGrantedEpoch(LOCKSTEP.vm().epoch().next()),
                    ALPHA_REPLICA,
                    BETA_REPLICA);

    static VmDecisionContext converting(ServerView... servers) {
        var plain = context(servers);
        return new VmDecisionContext(
                plain.at(), plain.node(), plain.view(), plain.timedSteps(), true);
    }

    private static VmState.Syncing migratingToMirror() {
        var context = converting(HEALTHY_ALPHA, HEALTHY_BETA);
        var requested = stateAfter(MIRRORED, context, new VmInput.Migrate(BETA));
        return (VmState.Syncing) stateAfter(requested, context, TICK);
    }

    private static VmState.Syncing leavingLockstep() {
        return (VmState.Syncing)
                afterLastCheckpoint(converting(HEALTHY_ALPHA, HEALTHY_BETA), TO_COMPONENT);
    }

    private static VmState afterLastCheckpoint(VmDecisionContext context, VmInput cause) {
        var holding = stateAfter(CONVERTED, context, cause);
        return stateAfter(holding, context, new VmInput.CheckpointsHeld(ALPHA_REPLICA));
    }

    private static Present withDetached(VmState state, ReplicaId replica) {
        return CopySamples.afterEvents(
                state,
                new VmEvent.CopyChecked(Instant.EPOCH, replica, 1, CopyCheck.sound(1).detached()));
    }

    private static Set<ServerName> copiesAfter(
            VmState state, VmDecisionContext context, VmInput input) {
        return ((Present) stateAfter(state, context, input)).vm().upToDateServers();
    }

    private static VmEvacuationStatus evacuationStatus(
            Present state, ServerName server, VmDecisionContext context) {
        var view = context.view();
        var maintenance = view.server(server).orElseThrow().maintenance().orElseThrow();
        var registered =
                new ServerState.Fenced(
                        new ServerState.Server(
                                server, INCARNATION_2, "boot", 4096, Optional.empty()),
                        Samples.LEASE_EXPIRY_PROOF,
                        FailureHistory.NONE);
        return VmEvacuationStatus.of(registered, maintenance, List.of(state), view).getFirst();
    }

    @Test
    void idleVmLeavesPeerWhoseDiskHasFailed() {
        var alpha = HEALTHY_ALPHA;
        var beta = withComponents(HEALTHY_BETA, FAILED_DISK);

        for (var pair : PAIRS) {
            assertThat(stateAfter(pair, context(alpha, beta), TICK))
                    .isInstanceOfSatisfying(
                            GoingSolo.class,
                            s -> assertThat(s.vm().upToDateServers()).containsExactly(ALPHA));
            var bothFailed = context(withComponents(alpha, FAILED_DISK), beta);
            assertThat(VmStateMachine.decide(pair, bothFailed, TICK))
                    .as("neither copy is the better one")
                    .isInstanceOf(Ignored.class);
            assertThat(VmExplanation.protection(pair, bothFailed.view()))
                    .isEqualTo(VmExplanation.Protection.DEGRADED);
            assertThat(VmExplanation.of(pair, bothFailed.view()))
                    .contains("second disk copy, because the disk on server beta has failed");
            var badDrive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
            assertThat(
                            VmStateMachine.decide(
                                    pair, context(withComponents(alpha, badDrive), beta), TICK))
                    .as("the peer may still serve the sectors that the VM's drive loses")
                    .isInstanceOf(Ignored.class);
        }
    }

    @Test
    void detachedPeerIsResyncedIfOwnDiskCanBeRead() {
        var report = new VmInput.CopyChecked(BETA_REPLICA, 1, CopyCheck.sound(1).detached());
        var readable =
                List.of(
                        HEALTHY_ALPHA,
                        withComponents(HEALTHY_ALPHA, FULL_DISK),
                        withComponents(
                                HEALTHY_ALPHA, FAILED_DISK.onProbation(Duration.ofSeconds(30))));

        for (var pair : PAIRS) {
            for (var alpha : readable) {
                assertThat(copiesAfter(pair, context(alpha, HEALTHY_BETA), report))
                        .containsExactly(ALPHA);
            }
        }
    }

    @Test
    void detachedPeerOfDeadDiskIsKeptButGetsNoGuest() {
        var context = context(FAILED_ALPHA, HEALTHY_BETA);

        for (var pair : PAIRS) {
            var state = withDetached(pair, BETA_REPLICA);
            for (var input : List.of(TICK, new VmInput.DiskStalled(ALPHA_REPLICA, "it hangs"))) {
                assertThat(VmStateMachine.decide(state, context, input))
                        .isInstanceOf(Ignored.class);
            }
            assertThat(VmStateMachine.decide(state, context, new VmInput.Migrate(BETA)).toString())
                    .contains("the disk on server beta was mounted again");
            assertThat(VmExplanation.protection(state, context.view()))
                    .isEqualTo(VmExplanation.Protection.DEGRADED);
            assertThat(VmExplanation.of(state, context.view()))
                    .contains("the disk on server beta was mounted again")
                    .doesNotContain("covers this failure");
        }
    }

    @Test
    void losingBothOpenCopiesKeepsTheOneOnTheRepairedDisk() {
        var context = context(FAILED_ALPHA, HEALTHY_BETA);
        var state = withDetached(MIRRORED, BETA_REPLICA);
        var failedWrite = new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO");

        assertEndsWithBothCopies(state, context, failedWrite);
        MIRROR_LOSSES.forEach(loss -> assertEndsWithBothCopies(state, context, loss));
    }

    @Test
    void filesBesideAnUnmountedDiskStillWork() {
        var reason = "/srv is not mounted" + Component.DISK_BYPASSED;
        var alpha =
                withComponents(
                        HEALTHY_ALPHA, new Component(Kind.DISK, "/srv", Health.FAILED, reason));
        var context = converting(alpha, HEALTHY_BETA);
        var loss = MIRROR_LOSSES.getLast();

        for (var pair : PAIRS) {
            assertThat(copiesAfter(pair, context, loss)).containsExactly(ALPHA);
            var unlinked =
                    CopySamples.afterEvents(
                            pair,
                            new VmEvent.CopyChecked(
                                    Instant.EPOCH,
                                    ALPHA_REPLICA,
                                    1,
                                    new CopyCheck(1, CopyVerdict.UNLINKED, "deleted")));
            assertEndsWithBothCopies(unlinked, context, loss);
        }
    }

    @Test
    void guestOnDeadDiskRestartsInsteadOfOutdatingItsLostMirror() {
        for (var loss : MIRROR_LOSSES) {
            for (var state : List.of(MIRRORED, migratingToMirror(), leavingLockstep())) {
                assertEndsWithBothCopies(state, converting(FAILED_ALPHA, HEALTHY_BETA), loss);
                assertEndsWithBothCopies(
                        withDetached(state, ALPHA_REPLICA),
                        converting(HEALTHY_ALPHA, HEALTHY_BETA),
                        loss);
            }
        }
    }

    private static void assertEndsWithBothCopies(
            VmState state, VmDecisionContext context, VmInput input) {
        assertThat(stateAfter(state, context, input))
                .as("%s after %s", state.getClass().getSimpleName(), input)
                .isInstanceOfSatisfying(
                        VmState.Stopping.class,
                        s -> {
                            assertThat(s.kill()).isTrue();
                            assertThat(s.vm().upToDateServers()).containsExactly(ALPHA, BETA);
                            var exit =
                                    new VmInput.ReplicaGone(
                                            ALPHA_REPLICA, VmInput.Cause.STOPPED, "killed");
                            assertThat(copiesAfter(s, context, exit)).containsExactly(ALPHA, BETA);
                        });
    }

    @Test
    void guestOnHungDiskKeepsItsLostMirrorUntilThatDiskCanBeRead() {
        var hung = converting(withComponents(HEALTHY_ALPHA, HUNG_DISK), HEALTHY_BETA);

        for (var loss : MIRROR_LOSSES) {
            for (var state : List.of(MIRRORED, migratingToMirror(), leavingLockstep())) {
                assertThat(VmStateMachine.decide(state, hung, loss)).isInstanceOf(Ignored.class);
                for (var disk : List.of(HUNG_DISK.onProbation(Duration.ofSeconds(30)), FULL_DISK)) {
                    var readable = converting(withComponents(HEALTHY_ALPHA, disk), HEALTHY_BETA);
                    assertThat(copiesAfter(state, readable, loss)).containsExactly(ALPHA);
                }
            }
        }
    }

    @Test
    void guestOnDeadDiskWaitsForMirrorThatMayRespondAgain() {
        var hang = new VmInput.ReplicaHung(BETA_REPLICA, "its disk hangs");
        var silent = converting(FAILED_ALPHA, HEALTHY_BETA.withReachable(false));

        for (var state : List.of(MIRRORED, migratingToMirror(), leavingLockstep())) {
            assertThat(VmStateMachine.decide(state, converting(FAILED_ALPHA, HEALTHY_BETA), hang))
                    .isInstanceOf(Ignored.class);
            assertThat(copiesAfter(state, silent, TICK)).containsExactly(ALPHA, BETA);
            var repaired = withDetached(state, ALPHA_REPLICA);
            var respondsAgain =
                    withComponents(HEALTHY_BETA, HUNG_DISK.onProbation(Duration.ofSeconds(30)));
            assertThat(
                            VmStateMachine.decide(
                                    repaired, converting(HEALTHY_ALPHA, respondsAgain), hang))
                    .isInstanceOf(Ignored.class);
            assertEndsWithBothCopies(
                    repaired,
                    converting(HEALTHY_ALPHA, withComponents(HEALTHY_BETA, HUNG_DISK)),
                    hang);
        }
    }

    @Test
    void statusDoesNotCountOnAMirrorThatIsNotResponding() {
        var view =
                context(withComponents(HEALTHY_ALPHA, HUNG_DISK), HEALTHY_BETA.withReachable(false))
                        .view();

        assertThat(VmExplanation.of(MIRRORED, view)).contains("it cannot use its mirror");
    }

    @Test
    void enteringLockstepDoesNotResyncTheMirrorOfAFullDisk() {
        var toSystem = new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM);
        var full = withComponents(HEALTHY_ALPHA, FULL_DISK);
        var suspect = CopySamples.withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.SUSPECT);

        assertThat(copiesAfter(suspect, converting(HEALTHY_ALPHA, HEALTHY_BETA), toSystem))
                .containsExactly(ALPHA);
        assertThat(copiesAfter(suspect, converting(full, HEALTHY_BETA), toSystem)).contains(BETA);
        assertThat(copiesAfter(MIRRORED, context(HEALTHY_ALPHA, HEALTHY_BETA), toSystem))
                .containsExactly(ALPHA);
        assertThat(copiesAfter(MIRRORED, context(full, HEALTHY_BETA), toSystem)).contains(BETA);
    }

    @Test
    void pairThatBeganAsMirrorKeepsTheCopyOnTheWorkingDisk() {
        var context = converting(FAILED_ALPHA, BETA_IN_MAINTENANCE);

        assertThat(afterLastCheckpoint(context, TO_COMPONENT))
                .isInstanceOfSatisfying(
                        VmState.Syncing.class,
                        s -> {
                            assertThat(s.stepPurpose()).isEqualTo(PairPurpose.MIRROR);
                            assertThat(s.vm().upToDateServers()).containsExactly(ALPHA, BETA);
                        });
        for (var kill : List.of(false, true)) {
            assertThat(copiesAfter(CONVERTED, context, new VmInput.Stop(kill)))
                    .containsExactly(BETA);
        }
    }

    @Test
    void guestLeavesItsDetachedCopyOnceItsPeerWorks() {
        var fullBeta = withComponents(HEALTHY_BETA, FULL_DISK);

        for (var pair : PAIRS) {
            var state = withDetached(pair, ALPHA_REPLICA);
            assertThat(VmStateMachine.decide(state, context(HEALTHY_ALPHA, fullBeta), TICK))
                    .isInstanceOf(Ignored.class);
            assertThat(copiesAfter(state, context(HEALTHY_ALPHA, HEALTHY_BETA), TICK))
                    .containsExactly(BETA);
        }
    }

    @Test
    void guestWithRepairedDiskDoesNotBorrowADeadOne() {
        var context = context(HEALTHY_ALPHA, withComponents(HEALTHY_BETA, FAILED_DISK));
        var report = new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO");

        assertThat(stateAfter(withDetached(MIRRORED, ALPHA_REPLICA), context, report))
                .isInstanceOfSatisfying(
                        VmState.Stopping.class,
                        s -> assertThat(s.vm().upToDateServers()).contains(ALPHA));
    }

    @Test
    void guestWithoutAnOpenCopyRestarts() {
        var context = context(HEALTHY_ALPHA, HEALTHY_BETA);
        var borrowing =
                stateAfter(MIRRORED, context, new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));

        assertThat(stateAfter(withDetached(borrowing, BETA_REPLICA), context, TICK))
                .isInstanceOfSatisfying(
                        VmState.Stopping.class,
                        s -> assertThat(s.vm().upToDateServers()).containsExactly(BETA));
        assertEndsWithBothCopies(
                withDetached(withDetached(MIRRORED, ALPHA_REPLICA), BETA_REPLICA), context, TICK);
    }

    @Test
    void guestWhoseOnlyCopyIsDetachedRestartsInPlace() {
        var context = context(HEALTHY_ALPHA, HEALTHY_BETA);
        var goingSolo = stateAfter(MIRRORED, context, MIRROR_LOSSES.getFirst());
        var alone =
                CopySamples.afterEvents(
                        goingSolo, new VmEvent.SoloReached(Instant.EPOCH, ALPHA_REPLICA));

        assertThat(stateAfter(withDetached(alone, ALPHA_REPLICA), context, TICK))
                .isInstanceOfSatisfying(
                        VmState.Stopping.class, s -> assertThat(s.restartElsewhere()).isFalse());
    }

    @Test
    void migrationToDetachedCopyIsAborted() {
        var context = converting(HEALTHY_ALPHA, HEALTHY_BETA);
        var migrating = migratingToMirror();
        assertThat(migrating.stepPurpose()).isEqualTo(PairPurpose.MIGRATION);

        var after =
                (VmState.Syncing) stateAfter(withDetached(migrating, BETA_REPLICA), context, TICK);

        assertThat(after.stepPurpose()).isEqualTo(PairPurpose.MIRROR);
    }

    @Test
    void detachedSourceOfMigrationDoesNotBecomeTheMirror() {
        var context = converting(HEALTHY_ALPHA, HEALTHY_BETA);
        var migrating = migratingToMirror();
        var arrived = new VmInput.ConversionConfirmed(migrating.vm().epoch());

        assertThat(copiesAfter(migrating, context, arrived)).containsExactly(ALPHA, BETA);
        assertThat(copiesAfter(withDetached(migrating, ALPHA_REPLICA), context, arrived))
                .containsExactly(BETA);
    }

    @Test
    void guestLeavesFaultyDiskWithoutResyncingASuspectMirror() {
        var state =
                CopySamples.withVerdicts(
                        CopySamples.WITH_SHARED_DISK, CopyVerdict.SOUND, CopyVerdict.SUSPECT);
        var alpha = serverInMaintenance(ALPHA, INCARNATION_2, false);

        assertThat(stateAfter(state, converting(alpha, HEALTHY_BETA), TICK))
                .isInstanceOf(GoingSolo.class);
        assertThat(
                        stateAfter(
                                state,
                                converting(withComponents(alpha, FULL_DISK), HEALTHY_BETA),
                                TICK))
                .isInstanceOf(VmState.Syncing.class);
    }

    @Test
    void thirdServerReplacesPeerInMaintenanceOnlyIfOwnDiskCanBeRead() {
        var gamma = upServer(GAMMA, INCARNATION_1, 8192);
        var full = converting(withComponents(HEALTHY_ALPHA, FULL_DISK), BETA_IN_MAINTENANCE, gamma);
        var dead = converting(FAILED_ALPHA, BETA_IN_MAINTENANCE, gamma);

        assertThat(stateAfter(MIRRORED, full, TICK))
                .isInstanceOfSatisfying(
                        VmState.Syncing.class,
                        s -> {
                            assertThat(s.secondary().server()).isEqualTo(GAMMA);
                            assertThat(s.outgoingMirror()).contains(BETA_REPLICA);
                        });
        assertThat(stateAfter(LOCKSTEP, full, TICK)).isInstanceOf(GoingSolo.class);
        var restoring = (Present) afterLastCheckpoint(full, TICK);
        var mirrored =
                (VmState.Running)
                        stateAfter(
                                restoring,
                                full,
                                new VmInput.ConversionConfirmed(restoring.vm().epoch()));
        assertThat(evacuationStatus(mirrored, BETA, full).inProgress()).isTrue();
        assertThat(((VmState.Syncing) stateAfter(mirrored, full, TICK)).outgoingMirror())
                .as("a secondary that can become a mirror is kept too")
                .contains(BETA_REPLICA);
        for (var pair : PAIRS) {
            assertThat(evacuationStatus(pair, BETA, full).inProgress()).isTrue();
            assertThat(evacuationStatus(pair, BETA, dead).inProgress()).isFalse();
            assertThat(VmStateMachine.decide(pair, dead, TICK)).isInstanceOf(Ignored.class);
            assertThat(VmStateMachine.decide(pair, dead, new VmInput.Migrate(GAMMA)).toString())
                    .contains(
                            "cannot be copied there, because the disk on server alpha has failed");
        }
    }

    @Test
    void detachedSecondaryIsNoThirdServer() {
        var alpha = withComponents(serverInMaintenance(ALPHA, INCARNATION_2, false), FAILED_DISK);
        var context = context(alpha, HEALTHY_BETA);
        var state = withDetached(LOCKSTEP, BETA_REPLICA);

        assertThat(VmStateMachine.decide(state, context, TICK)).isInstanceOf(Ignored.class);
        assertThat(evacuationStatus(state, ALPHA, context).inProgress()).isFalse();
    }

    @Test
    void guestThatCannotBorrowIsKilledOnDetachedFiles() {
        var state = withDetached(CopySamples.WITH_SHARED_DISK, ALPHA_REPLICA);

        assertThat(stateAfter(state, context(HEALTHY_ALPHA, HEALTHY_BETA), TICK))
                .isInstanceOfSatisfying(VmState.Stopping.class, s -> assertThat(s.kill()).isTrue());
    }

    @Test
    void slowSecondaryIsKeptWhileOwnCopyCannotBeRead() {
        var slowDisk = new Component(Kind.DISK_SPEED, "/srv", Health.DEGRADED, "it is slow");
        var context = context(HEALTHY_ALPHA, withComponents(HEALTHY_BETA, slowDisk));
        var report = new VmInput.GuestDelayed(ALPHA_REPLICA, BETA_REPLICA);

        assertThat(copiesAfter(LOCKSTEP, context, report)).containsExactly(ALPHA);
        assertThat(copiesAfter(withDetached(LOCKSTEP, ALPHA_REPLICA), context, report))
                .containsExactly(ALPHA, BETA);
        var dead = context(FAILED_ALPHA, withComponents(HEALTHY_BETA, slowDisk));
        assertThat(copiesAfter(LOCKSTEP, dead, report)).containsExactly(ALPHA, BETA);
    }

    @Test
    void requestedMoveLeavesFullDisks() {
        var alpha = withComponents(HEALTHY_ALPHA, FULL_DISK);
        var gamma = upServer(GAMMA, INCARNATION_1, 8192);
        var bothFull = context(alpha, withComponents(HEALTHY_BETA, FULL_DISK), gamma);
        var moving = (VmState.Lockstep) stateAfter(LOCKSTEP, bothFull, new VmInput.Migrate(GAMMA));

        assertThat(EvacuationPolicy.replicaToKeepIfPairMustSplit(moving, bothFull.view()))
                .contains(ALPHA_REPLICA);
        assertThat(
                        EvacuationPolicy.replicaToKeepIfPairMustSplit(
                                moving, context(alpha, HEALTHY_BETA, gamma).view()))
                .contains(BETA_REPLICA);
    }

    @Test
    void maintenanceKeepsPeerWhileOwnDiskIsFaulty() {
        for (var pair : PAIRS) {
            assertThat(copiesAfter(pair, context(HEALTHY_ALPHA, BETA_IN_MAINTENANCE), TICK))
                    .containsExactly(ALPHA);
            for (var disk :
                    List.of(
                            FAILED_DISK,
                            FULL_DISK,
                            FAILED_DISK.onProbation(Duration.ofSeconds(30)))) {
                var context = context(withComponents(HEALTHY_ALPHA, disk), BETA_IN_MAINTENANCE);
                assertThat(VmStateMachine.decide(pair, context, TICK)).isInstanceOf(Ignored.class);
                var status = evacuationStatus(pair, BETA, context);
                assertThat(status.reason())
                        .startsWith(
                                "it needs its disk copy on server beta, because the disk on server alpha");
                assertThat(status.inProgress()).isEqualTo(disk.isOnProbation());
            }
        }
    }

    @Test
    void maintenanceOfBothServersKeepsSecondaryWhileOwnDiskIsFaulty() {
        var context =
                context(
                        withComponents(
                                serverInMaintenance(ALPHA, INCARNATION_2, false), FAILED_DISK),
                        BETA_IN_MAINTENANCE,
                        upServer(GAMMA, INCARNATION_1, 8192));

        assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
        assertThat(evacuationStatus(LOCKSTEP, ALPHA, context).inProgress()).isFalse();
        assertThat(evacuationStatus(LOCKSTEP, BETA, context).inProgress()).isFalse();
    }

    @Test
    void statusNamesDisarmingAsTheReasonToStay() {
        var servers = List.of(FAILED_ALPHA, BETA_IN_MAINTENANCE);
        var view = new ClusterView(servers, Optional.of(Samples.DISARM_PERIOD), List.of());
        var context = new VmDecisionContext(Samples.NOW, "witness", view);

        for (var pair : PAIRS) {
            assertThat(evacuationStatus(pair, BETA, context).reason())
                    .contains("belay arm")
                    .doesNotContain("activate");
            assertThat(VmExplanation.of(pair, view))
                    .contains("not moved as a precaution while automatic failover is disarmed")
                    .doesNotContain("no healthier server", "continues without a reboot");
        }
    }

    @Test
    void statusDoesNotBlameDisarmingIfBothDisksAreFaulty() {
        var servers = List.of(FAILED_ALPHA, withComponents(BETA_IN_MAINTENANCE, FAILED_DISK));
        var view = new ClusterView(servers, Optional.of(Samples.DISARM_PERIOD), List.of());
        var context = new VmDecisionContext(Samples.NOW, "witness", view);

        for (var pair : PAIRS) {
            assertThat(evacuationStatus(pair, BETA, context).reason())
                    .contains("Repair the faulty disk")
                    .doesNotContain("belay arm");
        }
        assertThat(VmExplanation.of(LOCKSTEP, view)).doesNotContain("belay arm");
    }

    @Test
    void maintenanceOfLenderIsBlocked() {
        var context = context(FAILED_ALPHA, BETA_IN_MAINTENANCE);
        var borrowing =
                stateAfter(MIRRORED, context, new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));

        var status = evacuationStatus((Present) borrowing, BETA, context);
        assertThat(status.inProgress()).isFalse();
        assertThat(status.reason()).endsWith("belay server activate beta");
    }

    @Test
    void newDevicesWaitWhileOwnCopyIsDetached() {
        var view = context(HEALTHY_ALPHA, HEALTHY_BETA).view();

        assertThat(Hotplugs.reasonToWait(MIRRORED, view)).isEmpty();
        assertThat(Hotplugs.reasonToWait(withDetached(MIRRORED, ALPHA_REPLICA), view))
                .contains("its server's storage is failing or full");
    }

    @Test
    void leavingLockstepKeepsTheCopyOnTheWorkingDisk() {
        var context = context(FAILED_ALPHA, BETA_IN_MAINTENANCE);

        for (var request :
                List.<VmInput>of(TO_COMPONENT, new VmInput.Stop(false), new VmInput.Stop(true))) {
            assertThat(copiesAfter(LOCKSTEP, context, request)).containsExactly(BETA);
        }
        var bothFailed = context(FAILED_ALPHA, withComponents(BETA_IN_MAINTENANCE, FAILED_DISK));
        assertThat(stateAfter(LOCKSTEP, bothFailed, TO_COMPONENT))
                .isInstanceOf(VmState.Lockstep.class);
        assertEndsWithBothCopies(
                LOCKSTEP,
                converting(FAILED_ALPHA, withComponents(BETA_IN_MAINTENANCE, FAILED_DISK)),
                new VmInput.Stop(false));
        assertThat(stateAfter(LOCKSTEP, bothFailed, new VmInput.Stop(false)))
                .as("beside a node of 0.4.0")
                .isInstanceOf(GoingSolo.class);
        var fullAlpha = withComponents(HEALTHY_ALPHA, FULL_DISK);
        var fullBeta = withComponents(BETA_IN_MAINTENANCE, FULL_DISK);
        for (var bothFull :
                List.of(context(fullAlpha, fullBeta), converting(fullAlpha, fullBeta))) {
            assertThat(stateAfter(LOCKSTEP, bothFull, TO_COMPONENT))
                    .isInstanceOf(VmState.Lockstep.class);
            assertThat(stateAfter(LOCKSTEP, bothFull, new VmInput.Stop(false)))
                    .isInstanceOf(GoingSolo.class);
        }
    }

    @Test
    void unmountingEitherOfTwoFailedDisksOutdatesNoCopy() {
        var context = context(FAILED_ALPHA, withComponents(HEALTHY_BETA, FAILED_DISK));
        var unlinked = new CopyCheck(1, CopyVerdict.UNLINKED, "disk 'data' was deleted");
        var damaged = new CopyCheck(1, CopyVerdict.DAMAGED, "disk 'data' was emptied");

        for (var pair : PAIRS) {
            for (var replica : List.of(ALPHA_REPLICA, BETA_REPLICA)) {
                assertThat(copiesAfter(pair, context, replica, unlinked))
                        .containsExactly(ALPHA, BETA);
                assertThat(copiesAfter(pair, context, replica, damaged))
                        .hasSize(1)
                        .doesNotContain(replica.server());
            }
        }
    }

    private static Set<ServerName> copiesAfter(
            VmState state, VmDecisionContext context, ReplicaId replica, CopyCheck check) {
        return copiesAfter(state, context, new VmInput.CopyChecked(replica, 1, check));
    }

    @Test
    void secondaryOnFailedDiskGetsNoPlannedHandOver() {
        var badDrive = new Component(Kind.DRIVE, "/dev/sda", Health.DEGRADED, "sectors: 1");
        var alpha = withComponents(serverInMaintenance(ALPHA, INCARNATION_2, false), badDrive);
        var context = context(alpha, withComponents(HEALTHY_BETA, FAILED_DISK));

        assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
        assertThat(
                        VmStateMachine.decide(
                                LOCKSTEP,
                                context,
                                new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, true)))
                .isInstanceOf(Ignored.class);
        assertThat(VmStateMachine.decide(LOCKSTEP, context, new VmInput.Switchover()).toString())
                .contains("the disk on server beta has failed");
        assertThat(evacuationStatus(LOCKSTEP, ALPHA, context).reason())
                .contains("Repair that disk");
        assertThat(VmStateMachine.decide(LOCKSTEP, context, new VmInput.Migrate(BETA)).toString())
                .contains("to server beta: the disk on server beta has failed");
    }

    @Test
    void evacuationUsesThirdServerInsteadOfSecondaryOnFailedDisk() {
        var context =
                context(
                        serverInMaintenance(ALPHA, INCARNATION_2, false),
                        withComponents(HEALTHY_BETA, FAILED_DISK),
                        upServer(GAMMA, INCARNATION_1, 8192));

        assertThat(EvacuationPolicy.replicaToKeepIfPairMustSplit(LOCKSTEP, context.view()))
                .contains(ALPHA_REPLICA);
        var status = evacuationStatus(LOCKSTEP, ALPHA, context);
        assertThat(status.inProgress()).isTrue();
        assertThat(status.reason())
                .isEqualTo(
                        "the disk on server beta has failed, so a third server will host its secondary");
    }

    @Test
    void guestWithDeletedFileDoesNotMoveToFailedDisk() {
        var context = context(HEALTHY_ALPHA, withComponents(HEALTHY_BETA, FAILED_DISK));
        var unlinked = new CopyCheck(1, CopyVerdict.UNLINKED, "disk 'data' was deleted");

        for (var pair : PAIRS) {
            assertThat(copiesAfter(pair, context, ALPHA_REPLICA, unlinked))
                    .containsExactly(ALPHA, BETA);
        }
    }
}
