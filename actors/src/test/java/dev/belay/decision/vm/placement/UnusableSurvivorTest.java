package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.vm.placement.UnhealthyServerTest.LOCKSTEP;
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
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests a lockstep pair that splits while the disk of the surviving member cannot be read. */
class UnusableSurvivorTest {
    private static final Component DEAD = disk("not writable");
    private static final Component HUNG = disk(Component.DISK_HUNG);

    static Stream<ReplicaId> members() {
        return Stream.of(ALPHA_REPLICA, BETA_REPLICA);
    }

    @ParameterizedTest
    @MethodSource("members")
    void claimFromDeadDiskLeavesTheWinToThePeer(ReplicaId survivor) {
        var peer = peerOf(survivor);
        var dead = server(survivor, DEAD);

        for (var other :
                List.of(server(peer), server(peer).withReachable(false), server(peer, HUNG))) {
            assertWaits(LOCKSTEP, context(dead, other), claim(survivor));
            assertWaits(
                    LOCKSTEP,
                    context(dead, other),
                    new VmInput.ReplicaHung(peer, VmInput.ReplicaHung.DISK_STALLED));
        }
        assertWins(peer, LOCKSTEP, context(dead, server(peer)), claim(peer));
    }

    @ParameterizedTest
    @MethodSource("members")
    void vmRestartsWithBothCopiesOnceThePeerCannotWin(ReplicaId survivor) {
        var peer = peerOf(survivor);
        var dead = server(survivor, DEAD);

        for (var failure : failures(peer)) {
            assertEndsWithBothCopies(LOCKSTEP, context(dead, server(peer)), failure);
        }
        assertEndsWithBothCopies(LOCKSTEP, context(dead, server(peer, DEAD)), claim(survivor));
    }

    @Test
    void killedVmReportsTheFaultAsItsFailure() {
        var context = context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA));
        var stopping = stateAfter(LOCKSTEP, context, crash(BETA_REPLICA));
        var killed = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "on request");

        var problem = ((Present) stateAfter(stopping, context, killed)).vm().problem();

        assertThat(problem.orElseThrow().description()).contains("disk on server alpha has failed");
    }

    @Test
    void onlyCopyIsSyncedFromADeadDiskButNotFromAHungOne() {
        var alone =
                CopySamples.afterEvents(
                        LOCKSTEP,
                        new VmEvent.SoloGranted(Samples.NOW, ALPHA_REPLICA, BETA_REPLICA, ""));
        var dead = context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA)).view();
        var hung = context(server(ALPHA_REPLICA, HUNG), server(BETA_REPLICA)).view();

        assertThat(PairDisks.syncRefusal(alone.vm(), ALPHA_REPLICA, BETA, dead)).isEmpty();
        assertThat(PairDisks.syncRefusal(alone.vm(), ALPHA_REPLICA, BETA, hung)).isPresent();
    }

    @Test
    void vmRestartsOnTheSecondarysCopy() {
        var context = context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA));
        var stopping = stateAfter(LOCKSTEP, context, crash(BETA_REPLICA));

        assertThat(stateAfter(stopping, context, crash(ALPHA_REPLICA)))
                .isInstanceOfSatisfying(
                        VmState.Placing.class, s -> assertThat(s.candidate()).isEqualTo(BETA));
    }

    @ParameterizedTest
    @MethodSource("members")
    void survivorOnHungDiskWinsOnceThatResponds(ReplicaId survivor) {
        var peer = peerOf(survivor);
        var silent = server(peer).withReachable(false);

        for (var loss : List.of(claim(survivor), crash(peer), serverLoss(peer))) {
            assertWaits(LOCKSTEP, context(server(survivor, HUNG), silent), loss);
            assertWins(
                    survivor,
                    LOCKSTEP,
                    context(server(survivor, HUNG.onProbation(Duration.ofSeconds(30))), silent),
                    loss);
        }
    }

    @Test
    void secondaryOnHungDiskIsNotAwaitedIfThePrimaryCanRestart() {
        var context = context(server(ALPHA_REPLICA), server(BETA_REPLICA, HUNG));

        assertEndsWithBothCopies(LOCKSTEP, context, crash(ALPHA_REPLICA));
        assertEndsWithBothCopies(LOCKSTEP, context, serverLoss(ALPHA_REPLICA));
    }

    @ParameterizedTest
    @MethodSource("members")
    void onlyThePrimarysRepairedDiskEndsTheWaitForItsPeer(ReplicaId survivor) {
        var peer = peerOf(survivor);
        var repaired =
                CopySamples.afterEvents(
                        LOCKSTEP,
                        new VmEvent.CopyChecked(
                                Samples.NOW, survivor, 1, CopyCheck.sound(1).detached()));

        assertWaits(repaired, context(server(survivor), server(peer)), claim(survivor));
        for (var other : List.of(server(peer).withReachable(false), server(peer, HUNG))) {
            var context = context(server(survivor), other);
            if (survivor.equals(ALPHA_REPLICA)) {
                assertEndsWithBothCopies(repaired, context, claim(survivor));
            } else {
                assertWaits(repaired, context, claim(survivor));
            }
        }
    }

    /** The secondary may have extended the primary's deadline (safety rule 14). */
    @Test
    void expiredLeaseDoesNotProveThatAnAbandonedPrimaryHasEnded() {
        var context =
                context(server(ALPHA_REPLICA).withReachable(false), server(BETA_REPLICA, DEAD));
        var leaseExpired =
                new VmInput.FenceProved(
                        ALPHA, ALPHA_REPLICA.incarnation(), Samples.LEASE_EXPIRY_PROOF);
        VmState state = LOCKSTEP;

        for (var input :
                List.of(
                        new VmInput.Stop(true),
                        crash(BETA_REPLICA),
                        serverLoss(ALPHA_REPLICA),
                        leaseExpired)) {
            state = stateAfter(state, context, input);
        }
        assertThat(state).isInstanceOf(VmState.FailingOver.class);

        state = stateAfter(state, context, new VmInput.DeadlineExtensionExpired(BETA_REPLICA));
        assertThat(stateAfter(state, context, leaseExpired)).isInstanceOf(VmState.Stopped.class);
    }

    @Test
    void secondaryWithDeletedFileIsKeptWhileThePrimarysDiskIsDead() {
        var context = context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA));
        var deleted =
                new VmInput.CopyChecked(BETA_REPLICA, 1, CopySamples.check(CopyVerdict.UNLINKED));

        assertThat(stateAfter(LOCKSTEP, context, deleted)).isInstanceOf(VmState.Lockstep.class);
    }

    @Test
    void vmThatWaitsForItsPeerDoesNotCountAsUp() {
        var silent = server(BETA_REPLICA).withReachable(false);
        var waiting = context(server(ALPHA_REPLICA, DEAD), silent).view();

        assertThat(VmCondition.of(LOCKSTEP, waiting)).isEqualTo(VmCondition.POSSIBLY_DOWN);
        var hung = context(server(ALPHA_REPLICA, HUNG), server(BETA_REPLICA)).view();
        assertThat(VmCondition.of(LOCKSTEP, hung)).isEqualTo(VmCondition.POSSIBLY_DOWN);
        assertThat(VmExplanation.of(LOCKSTEP, waiting))
                .contains("It may have stalled, because beta");
        assertThat(VmCondition.of(LOCKSTEP, context(server(ALPHA_REPLICA), silent).view()))
                .isEqualTo(VmCondition.UNPROTECTED);
    }

    @ParameterizedTest
    @MethodSource("members")
    void stopKeepsTheCopyOfASilentPeer(ReplicaId survivor) {
        var silent = server(peerOf(survivor)).withReachable(false);
        var dead = context(server(survivor, DEAD), silent);
        var hung = context(server(survivor, HUNG), silent);

        assertEndsWithBothCopies(LOCKSTEP, dead, new VmInput.Stop(false));
        assertEndsWithBothCopies(LOCKSTEP, dead, new VmInput.Stop(true));
        assertEndsWithBothCopies(LOCKSTEP, hung, new VmInput.Stop(true));
        var waiting = stateAfter(LOCKSTEP, hung, new VmInput.Stop(false));
        assertThat(waiting).isInstanceOf(VmState.Lockstep.class);
        assertWins(survivor, waiting, context(server(survivor), silent), TICK);
    }

    @Test
    void stopDoesNotLeaveTheOnlyCopyOnAFaultySecondary() {
        var stop = new VmInput.Stop(false);

        for (var fault :
                List.of(DEAD.onProbation(Duration.ofSeconds(30)), PairDisksTest.FULL_DISK)) {
            var secondary = server(BETA_REPLICA, fault);
            var hung = context(server(ALPHA_REPLICA, HUNG), secondary);

            assertEndsWithBothCopies(
                    LOCKSTEP, context(server(ALPHA_REPLICA, DEAD), secondary), stop);
            assertThat(stateAfter(LOCKSTEP, hung, stop)).isInstanceOf(VmState.Lockstep.class);
        }
    }

    @Test
    void guestThatEndsOnAnUnreadableDiskOutdatesNoCopy() {
        var context = context(server(ALPHA_REPLICA, HUNG), server(BETA_REPLICA));

        for (var end :
                List.of(
                        new VmInput.GuestPanicked(ALPHA_REPLICA),
                        new VmInput.LockstepGuestPoweredOff(ALPHA_REPLICA),
                        new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.POWERED_OFF, ""))) {
            assertEndsWithBothCopies(LOCKSTEP, context, end);
        }
    }

    /** The secondary's overlays hold the guest's last writes, and it is killed. */
    @Test
    void copiesOfAnAbandonedPairDoNotCountAsEqual() {
        var tracked = CopySamples.withVerdicts(LOCKSTEP, CopyVerdict.SOUND, CopyVerdict.SOUND);
        var context = context(server(ALPHA_REPLICA, HUNG), server(BETA_REPLICA));
        var exit = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.POWERED_OFF, "");

        var health = ((Present) stateAfter(tracked, context, exit)).vm().copyHealth();

        assertThat(health.expectedOn(BETA).wasEqual()).isFalse();
    }

    @Test
    void olderNodesGetNoEventThatTheyDoNotKnow() {
        var context = Samples.context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA));

        assertWins(ALPHA_REPLICA, LOCKSTEP, context, crash(BETA_REPLICA));
    }

    @Test
    void damagedCopyIsNotWorthWaitingFor() {
        var state = CopySamples.withVerdicts(LOCKSTEP, CopyVerdict.SOUND, CopyVerdict.DAMAGED);
        var context = context(server(ALPHA_REPLICA, DEAD), server(BETA_REPLICA));

        assertWins(ALPHA_REPLICA, state, context, claim(ALPHA_REPLICA));
    }

    private static void assertWaits(VmState state, VmDecisionContext context, VmInput input) {
        assertThat(VmStateMachine.decide(state, context, input))
                .as("%s", input)
                .isInstanceOf(Ignored.class);
    }

    private static void assertWins(
            ReplicaId winner, VmState state, VmDecisionContext context, VmInput input) {
        assertThat(stateAfter(state, context, input))
                .as("%s", input)
                .isInstanceOfSatisfying(
                        GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(winner));
    }

    private static void assertEndsWithBothCopies(
            VmState state, VmDecisionContext context, VmInput input) {
        var after = (Present) stateAfter(state, context, input);
        assertThat(after)
                .as("%s", input)
                .isNotInstanceOfAny(VmState.Lockstep.class, VmState.Running.class, GoingSolo.class);
        assertThat(after.vm().upToDateServers()).as("%s", input).containsExactly(ALPHA, BETA);
        if (after instanceof VmState.Starting) {
            return;
        }
        for (var end : List.of(crash(ALPHA_REPLICA), serverLoss(ALPHA_REPLICA))) {
            assertThat(((Present) stateAfter(after, context, end)).vm().upToDateServers())
                    .as("%s, then %s", input, end)
                    .containsExactly(ALPHA, BETA);
        }
    }

    private static VmDecisionContext context(ServerView... servers) {
        return PairDisksTest.converting(servers);
    }

    private static VmInput serverLoss(ReplicaId member) {
        return new VmInput.ServerLost(member.server(), member.incarnation(), List.of());
    }

    private static List<VmInput> failures(ReplicaId member) {
        return List.of(
                crash(member),
                new VmInput.ReplicaHung(member, "QEMU has not responded"),
                new VmInput.DiskFailed(member, "data", "EIO"),
                serverLoss(member));
    }

    private static VmInput crash(ReplicaId member) {
        return new VmInput.ReplicaGone(member, VmInput.Cause.DIED, "it crashed");
    }

    private static VmInput claim(ReplicaId member) {
        return new VmInput.PeerLost(member, peerOf(member), "the connection was closed");
    }

    private static ReplicaId peerOf(ReplicaId member) {
        return CopySamples.LOCKSTEP.peerOf(member);
    }

    private static ServerView server(ReplicaId member, Component... components) {
        return withComponents(upServer(member.server(), member.incarnation(), 8192), components);
    }

    private static Component disk(String reason) {
        return new Component(Kind.DISK, "/srv", Health.FAILED, reason);
    }
}
