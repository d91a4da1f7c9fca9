package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.placement.LeaderTransferPolicy.Voter;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests when the Raft leader transfers leadership, and to which voter. Alpha is the leader, and
 * gamma is the witness.
 *
 * <p>A voter's failure cost rates the impact on VMs if that voter fails while it is the leader: 2
 * if it runs a lockstep primary, and 1 if it runs a secondary.
 */
class LeaderTransferPolicyTest {
    private static final Voter WITNESS = new Voter(GAMMA, true, true, 0);

    private static Voter serverWithCost(ServerName name, int failureCost) {
        return new Voter(name, false, true, failureCost);
    }

    /** Polls the policy repeatedly with the same voters and returns the target of each transfer. */
    private static List<ServerName> transferTargets(int polls, Voter... voters) {
        var targets = new ArrayList<ServerName>();
        var policy = LeaderTransferPolicy.INITIAL;
        for (int poll = 0; poll < polls; poll++) {
            var result = policy.poll(ALPHA, List.of(voters));
            result.transferTo().ifPresent(targets::add);
            policy = result.nextPolicy();
        }
        return targets;
    }

    @Test
    void transfersToWitnessWhenLeaderRunsLockstepVm() {
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS,
                                serverWithCost(ALPHA, 2),
                                serverWithCost(BETA, 1),
                                WITNESS))
                .containsExactly(GAMMA);
    }

    @Test
    void transfersToLowestCostServerWhenWitnessIsUnavailable() {
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS,
                                serverWithCost(ALPHA, 2),
                                serverWithCost(BETA, 1),
                                new Voter(GAMMA, true, false, 0)))
                .containsExactly(BETA);
    }

    @Test
    void prefersWitnessWhenCostsAreEqual() {
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS,
                                serverWithCost(ALPHA, 2),
                                serverWithCost(BETA, 0),
                                WITNESS))
                .containsExactly(GAMMA);
    }

    @Test
    void voterOrderDoesNotAffectChoice() {
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS,
                                serverWithCost(BETA, 0),
                                serverWithCost(ALPHA, 2),
                                WITNESS))
                .containsExactly(GAMMA);
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS,
                                serverWithCost(ALPHA, 2),
                                serverWithCost(GAMMA, 0),
                                serverWithCost(BETA, 0)))
                .containsExactly(BETA);
    }

    @Test
    void doesNotTransferUntilCandidateIsStable() {
        assertThat(
                        transferTargets(
                                LeaderTransferPolicy.MIN_STABLE_POLLS - 1,
                                serverWithCost(ALPHA, 2),
                                WITNESS))
                .isEmpty();
        var almostStable =
                new LeaderTransferPolicy(
                        Optional.of(GAMMA),
                        LeaderTransferPolicy.MIN_STABLE_POLLS - 1,
                        1_000_000,
                        0);
        var withoutCandidate = almostStable.poll(ALPHA, List.of(serverWithCost(ALPHA, 0), WITNESS));
        assertThat(withoutCandidate.transferTo()).isEmpty();
        assertThat(
                        withoutCandidate
                                .nextPolicy()
                                .poll(ALPHA, List.of(serverWithCost(ALPHA, 2), WITNESS))
                                .transferTo())
                .as("the count of stable polls restarts")
                .isEmpty();
    }

    @Test
    void waitsForCooldownBeforeRetrying() {
        assertThat(
                        transferTargets(
                                2 * LeaderTransferPolicy.MIN_STABLE_POLLS
                                        + LeaderTransferPolicy.BASE_COOLDOWN_POLLS
                                        - 1,
                                serverWithCost(ALPHA, 2),
                                WITNESS))
                .hasSize(1);
        assertThat(
                        transferTargets(
                                2 * LeaderTransferPolicy.MIN_STABLE_POLLS
                                        + LeaderTransferPolicy.BASE_COOLDOWN_POLLS,
                                serverWithCost(ALPHA, 2),
                                WITNESS))
                .hasSize(2);
    }

    @Test
    void cooldownAlsoElapsesWhileNodeIsFollower() {
        var afterTransfer = afterFirstTransfer();
        var reelected = pollAsFollower(afterTransfer, LeaderTransferPolicy.BASE_COOLDOWN_POLLS - 1);
        assertThat(countPollsUntilTransfer(reelected))
                .isEqualTo(1 + LeaderTransferPolicy.MIN_STABLE_POLLS);
        assertThat(countPollsUntilTransfer(pollAsFollower(afterTransfer, 5)))
                .as("leadership returned quickly")
                .isEqualTo(
                        LeaderTransferPolicy.BASE_COOLDOWN_POLLS
                                - 5
                                + LeaderTransferPolicy.MIN_STABLE_POLLS);
        assertThat(
                        countPollsUntilTransfer(
                                pollAsFollower(
                                        afterTransfer, LeaderTransferPolicy.BASE_COOLDOWN_POLLS)))
                .isEqualTo(LeaderTransferPolicy.MIN_STABLE_POLLS);
    }

    @Test
    void cooldownGrowsWhenLeadershipKeepsReturning() {
        int transfers = 0;
        var policy = LeaderTransferPolicy.INITIAL;
        // Simulates a day, at one poll per second, in which leadership returns to alpha two minutes
        // after each transfer.
        for (int poll = 0, followerPollsLeft = 0; poll < 86_400; poll++) {
            if (followerPollsLeft > 0) {
                followerPollsLeft--;
                policy = policy.skipPoll();
                continue;
            }
            var result = policy.poll(ALPHA, List.of(serverWithCost(ALPHA, 2), WITNESS));
            policy = result.nextPolicy();
            if (result.transferTo().isPresent()) {
                transfers++;
                followerPollsLeft = 120;
            }
        }
        assertThat(transfers).isBetween(20, 30);
    }

    @Test
    void resetsBackoffAfterLongPeriodAsFollower() {
        var policy = afterFirstTransfer();
        for (int attempt = 1; attempt <= 3; attempt++) {
            policy = pollUntilTransfer(policy);
            assertThat(policy.backoffExponent()).isEqualTo(attempt);
        }
        var longTimeFollower =
                pollAsFollower(
                        policy,
                        LeaderTransferPolicy.COOLDOWNS_UNTIL_BACKOFF_RESET
                                * (LeaderTransferPolicy.BASE_COOLDOWN_POLLS << 3));
        assertThat(pollUntilTransfer(longTimeFollower).backoffExponent()).isZero();
    }

    private static LeaderTransferPolicy afterFirstTransfer() {
        return pollUntilTransfer(LeaderTransferPolicy.INITIAL);
    }

    private static LeaderTransferPolicy pollAsFollower(
            LeaderTransferPolicy initialPolicy, int polls) {
        var policy = initialPolicy;
        for (int poll = 0; poll < polls; poll++) {
            policy = policy.skipPoll();
        }
        return policy;
    }

    private static LeaderTransferPolicy pollUntilTransfer(LeaderTransferPolicy initialPolicy) {
        var policy = initialPolicy;
        while (true) {
            var result = policy.poll(ALPHA, List.of(serverWithCost(ALPHA, 2), WITNESS));
            policy = result.nextPolicy();
            if (result.transferTo().isPresent()) {
                return policy;
            }
        }
    }

    private static int countPollsUntilTransfer(LeaderTransferPolicy initialPolicy) {
        var policy = initialPolicy;
        for (int poll = 1; ; poll++) {
            var result = policy.poll(ALPHA, List.of(serverWithCost(ALPHA, 2), WITNESS));
            if (result.transferTo().isPresent()) {
                return poll;
            }
            policy = result.nextPolicy();
        }
    }

    @Test
    void doesNotTransferToVoterWithEqualCost() {
        assertThat(transferTargets(100, serverWithCost(ALPHA, 2), serverWithCost(BETA, 2)))
                .isEmpty();
        assertThat(transferTargets(100, serverWithCost(ALPHA, 0), serverWithCost(BETA, 0), WITNESS))
                .isEmpty();
    }

    @Test
    void failureCostIsHighestForLockstepPrimary() {
        var pair =
                new VmState.Lockstep(
                        lockstepVm().withGrantedEpoch(EPOCH_8), ALPHA_REPLICA, BETA_REPLICA);
        assertThat(LeaderTransferPolicy.failureCost(ALPHA, List.of(pair), false)).isEqualTo(2);
        assertThat(LeaderTransferPolicy.failureCost(BETA, List.of(pair), false)).isEqualTo(1);
        assertThat(LeaderTransferPolicy.failureCost(GAMMA, List.of(pair), false)).isZero();
        assertThat(LeaderTransferPolicy.failureCost(GAMMA, List.of(pair), true)).isEqualTo(1);

        var standalone = new VmState.Running(vmThatShouldRun(), ALPHA_REPLICA);
        assertThat(LeaderTransferPolicy.failureCost(ALPHA, List.of(standalone), false))
                .as("without lockstep, a failover waits for lease expiry anyway")
                .isZero();
    }
}
