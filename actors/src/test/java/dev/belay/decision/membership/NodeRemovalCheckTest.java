package dev.belay.decision.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NodeRemovalCheckTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final QuorumStatus ALL_REACHABLE =
            new QuorumStatus(List.of(ALPHA, BRAVO), List.of());
    private static final ServerState NEVER_ADMITTED = new ServerState.Unknown();
    private static final ServerState LIVE_SERVER =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(),
                    FailureHistory.NONE,
                    Optional.empty());

    private static String refusalToRemoveAlpha(
            boolean reachable, boolean onlyVoter, QuorumStatus quorum, ServerState state) {
        return new NodeRemovalCheck(ALPHA, reachable, onlyVoter, quorum, state, false)
                .refusalReason(List.of())
                .orElse("");
    }

    @Test
    void refusesToRemoveVoterNeededForQuorum() {
        assertThat(refusalToRemoveAlpha(true, false, ALL_REACHABLE, NEVER_ADMITTED)).isEmpty();
        assertThat(refusalToRemoveAlpha(true, true, ALL_REACHABLE, NEVER_ADMITTED))
                .contains("only voting node");
        assertThat(
                        refusalToRemoveAlpha(
                                true,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(BRAVO)),
                                NEVER_ADMITTED))
                .contains("bravo is unreachable");
        assertThat(
                        refusalToRemoveAlpha(
                                false,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(ALPHA)),
                                NEVER_ADMITTED))
                .isEmpty();
    }

    @Test
    void refusesToRemoveServerThatMightBeRunningVms() {
        assertThat(refusalToRemoveAlpha(true, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("belay server maintenance alpha");
        assertThat(refusalToRemoveAlpha(false, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("not been fenced");
    }

    private static NodeRemovalCheck inMaintenance(boolean isReachable) {
        var state =
                Samples.applyServerEvents(
                        LIVE_SERVER, List.of(new ServerEvent.MaintenanceBegan(Samples.NOW, false)));
        return new NodeRemovalCheck(ALPHA, isReachable, false, ALL_REACHABLE, state, false);
    }

    @Test
    void waitsForVmThatIsAboutToRestartThere() {
        var backingOff =
                new VmState.BackingOff(
                        Samples.vmThatShouldRun(), Samples.ALPHA_REPLICA, Duration.ofSeconds(4));

        assertThat(inMaintenance(true).refusalReason(List.of(backingOff)).orElseThrow())
                .startsWith("alpha is still stopping or restarting web.");
    }

    @Test
    void waitsForMirrorOfVmThatIsFailingOver() {
        var vm = Samples.vmThatShouldRun().withMirror(Samples.ALPHA_REPLICA);
        var betaLost =
                new VmInput.ServerLost(Samples.BETA, Samples.BETA_REPLICA.incarnation(), List.of());
        var failingOver =
                (VmState.FailingOver)
                        Samples.afterOnBeta(
                                new VmState.Running(vm, Samples.BETA_REPLICA), betaLost);

        assertThat(inMaintenance(false).refusalReason(List.of(failingOver)).orElseThrow())
                .contains("may still have an instance of web");
    }

    @Test
    void waitsUntilSourceOfMigrationHasEnded() {
        var check = inMaintenance(true);
        var vm = Samples.vmThatShouldRun();
        var migrated =
                new VmState.Running(
                        vm.withTerminatingReplica(Samples.ALPHA_REPLICA), Samples.BETA_REPLICA);

        assertThat(check.refusalReason(List.of(migrated)).orElseThrow())
                .startsWith("alpha is still stopping or restarting web.");
        assertThat(inMaintenance(false).refusalReason(List.of(migrated)).orElseThrow())
                .endsWith("belay server confirm-off alpha --yes-i-checked");
        assertThat(check.refusalReason(List.of(new VmState.Running(vm, Samples.BETA_REPLICA))))
                .isEmpty();
    }

    @Test
    void refusesWhileVmWaitsForMoreThanLeaseExpiry() {
        var running = new VmState.Running(Samples.vmThatShouldRun(), Samples.ALPHA_REPLICA);
        var failingOver =
                (VmState.Present)
                        Samples.afterOnBeta(
                                running,
                                new VmInput.ServerLost(
                                        ALPHA, Samples.ALPHA_REPLICA.incarnation(), List.of()));

        assertThat(
                        fencedBy(Samples.LEASE_EXPIRY_PROOF)
                                .refusalReason(List.of(failingOver))
                                .orElseThrow())
                .contains("may still be running web", "belay server confirm-off alpha");
        assertThat(fencedBy(Samples.LEASE_EXPIRY_PROOF).refusalReason(List.of())).isEmpty();
        assertThat(fencedBy(Samples.POWER_OFF_PROOF).refusalReason(List.of(failingOver))).isEmpty();
    }

    private static NodeRemovalCheck fencedBy(FencingProof proof) {
        var server = ((ServerState.Live) LIVE_SERVER).server();
        var fenced = new ServerState.Fenced(server, proof, FailureHistory.NONE);
        return new NodeRemovalCheck(ALPHA, false, false, ALL_REACHABLE, fenced, false);
    }
}
