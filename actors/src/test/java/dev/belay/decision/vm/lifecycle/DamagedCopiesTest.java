package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.CopySamples.LOCKSTEP;
import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.WITH_SHARED_DISK;
import static dev.belay.decision.CopySamples.afterInputs;
import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.withDispute;
import static dev.belay.decision.CopySamples.withVerdicts;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.typeName;
import static dev.belay.decision.Samples.unreachableServer;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a running VM leaves the worse copy of its disks (safety rules 47 and 48). */
class DamagedCopiesTest {
    private static final VmInput TICK = new VmInput.Tick();

    private static String upToDate(VmState.Present state) {
        return String.join(
                " ",
                state.vm().upToDateServers().stream().map(ServerName::value).sorted().toList());
    }

    @ParameterizedTest
    @CsvSource({
        "SUSPECT, SOUND, alpha beta",
        "SOUND, SUSPECT, alpha beta",
        "DAMAGED, SOUND, beta",
        "DAMAGED, SUSPECT, beta",
        "UNLINKED, SOUND, beta",
        "DAMAGED, UNLINKED, beta",
        "SUSPECT, DAMAGED, alpha",
        "SOUND, UNLINKED, alpha",
        "UNLINKED, UNLINKED, alpha",
        "UNLINKED, DAMAGED, alpha",
        "DAMAGED, DAMAGED, alpha beta"
    })
    void pairKeepsBetterCopy(CopyVerdict primary, CopyVerdict peer, String remaining) {
        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            var state = afterInputs(withVerdicts(pair, primary, peer), TICK);

            assertThat(upToDate(state)).isEqualTo(remaining);
            assertThat(state).isNotInstanceOf(VmState.Stopping.class);
        }
    }

    @Test
    void reactionWaitsForServerOfBetterCopy() {
        var betaIsSilent =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        unreachableServer(BETA, INCARNATION_1, false));
        var damaged = new VmInput.CopyChecked(ALPHA_REPLICA, 1, check(CopyVerdict.DAMAGED));

        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            var waiting = afterInputs(pair, betaIsSilent, damaged);
            assertThat(upToDate(waiting)).isEqualTo("alpha beta");
            assertThat(upToDate(afterInputs(waiting, TICK))).isEqualTo("beta");
            assertThat(upToDate(afterInputs(pair, damaged))).isEqualTo("beta");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "DAMAGED, SOUND, false",
        "SOUND, DAMAGED, false",
        "SOUND, UNLINKED, false",
        "UNLINKED, SOUND, true",
        "SUSPECT, SUSPECT, true"
    })
    void syncNeedsReadableSourceAndLinkedTarget(
            CopyVerdict source, CopyVerdict target, boolean continues) {
        var syncing =
                new VmState.Syncing(
                        MIRRORED.vm().withoutMirror().withUpToDateDisksOn(ALPHA),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIRROR,
                        0);

        assertThat(
                        afterInputs(withVerdicts(syncing, source, target), TICK)
                                instanceof VmState.Syncing)
                .isEqualTo(continues);
    }

    @ParameterizedTest
    @CsvSource({"DAMAGED, Running", "UNLINKED, Pairing"})
    void damagedCopyGetsNoMirror(CopyVerdict verdict, String next) {
        var alone = new VmState.Running(vmWithMirroredDisk(), ALPHA_REPLICA);

        assertThat(typeName(afterInputs(withVerdicts(alone, verdict, CopyVerdict.SOUND), TICK)))
                .isEqualTo(next);
    }

    @Test
    void damagedPeerNeverTakesOver() {
        var lockstep = withVerdicts(LOCKSTEP, CopyVerdict.SOUND, CopyVerdict.DAMAGED);
        var mirrored = withVerdicts(MIRRORED, CopyVerdict.SOUND, CopyVerdict.DAMAGED);

        for (var input :
                List.of(
                        new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "silent"),
                        new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, true),
                        new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, ""),
                        new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()))) {
            assertThat(upToDate(afterInputs(LOCKSTEP, input))).isEqualTo("beta");
            assertThat(upToDate(afterInputs(lockstep, input))).contains("alpha");
        }
        assertThat(afterInputs(mirrored, new VmInput.DiskStalled(ALPHA_REPLICA, "slow")))
                .isEqualTo(mirrored);
    }

    @Test
    void vmWithSharedDiskRestartsOrMigrates() {
        var damaged = withVerdicts(WITH_SHARED_DISK, CopyVerdict.DAMAGED, CopyVerdict.SOUND);
        var unlinked = withVerdicts(WITH_SHARED_DISK, CopyVerdict.UNLINKED, CopyVerdict.SOUND);

        assertThat(afterInputs(damaged, TICK))
                .isInstanceOfSatisfying(
                        VmState.Stopping.class, stopping -> assertThat(stopping.kill()).isTrue());
        assertThat(afterInputs(unlinked, TICK).vm().migrationTarget()).contains(BETA);
    }

    /** A migration would sync the losing copy over the winning one. */
    @Test
    void vmWithSharedDiskRestartsOnWinnerOfDispute() {
        var stopping = afterInputs(withDispute(WITH_SHARED_DISK, Optional.of(ALPHA)), TICK);
        var gone = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "");

        assertThat(stopping)
                .isEqualTo(new VmState.Stopping(stopping.vm(), ALPHA_REPLICA, false, true));
        assertThat(afterInputs(stopping, gone))
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
    }

    @Test
    void onlyOperatorSettlesDispute() {
        for (var pair : List.of(MIRRORED, LOCKSTEP)) {
            assertThat(upToDate(afterInputs(withDispute(pair, Optional.empty()), TICK)))
                    .isEqualTo("alpha beta");
            assertThat(upToDate(afterInputs(withDispute(pair, Optional.of(ALPHA)), TICK)))
                    .isEqualTo("beta");
            assertThat(upToDate(afterInputs(withDispute(pair, Optional.of(BETA)), TICK)))
                    .isEqualTo("alpha");
        }
    }

    private static void assertRefusedOnlyDuringDispute(VmState.Present state, VmInput request) {
        assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, request))
                .isInstanceOf(Decision.Accepted.class);
        assertThat(
                        VmStateMachine.decide(
                                withDispute(state, Optional.empty()), BOTH_SERVERS_UP, request))
                .isInstanceOf(Decision.Rejected.class)
                .asString()
                .contains("belay vm verify web --copy-on");
    }

    @Test
    void disputeRefusesRequestedMove() {
        assertRefusedOnlyDuringDispute(MIRRORED, new VmInput.Migrate(BETA));
        assertRefusedOnlyDuringDispute(LOCKSTEP, new VmInput.Switchover());
    }

    @Test
    void disputeDelaysNeitherFailoverNorEvacuation() {
        var crash = new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, "");

        assertThat(upToDate(afterInputs(withDispute(LOCKSTEP, Optional.empty()), crash)))
                .isEqualTo("beta");
        assertThat(afterInputs(withDispute(MIRRORED, Optional.empty()), EVACUATING_ALPHA, TICK))
                .isInstanceOf(VmState.GoingSolo.class);
    }
}
