package dev.belay.decision.vm.placement;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Decides when the Raft leader should transfer leadership. If the leader's server fails, a lockstep
 * VM on that server cannot fail over until a new leader is elected. Leadership therefore moves to a
 * voter with a lower {@link #failureCost}, preferably a witness. It moves for no other reason,
 * because each transfer briefly delays writes.
 *
 * <p>The chosen voter may fail to take or keep leadership. To avoid repeated elections, each
 * transfer is followed by a cooldown, which doubles when transfers occur in quick succession.
 *
 * <p>Time is measured in polls, which occur at a fixed interval whether or not this node leads. The
 * state is local to each node.
 *
 * @param preferredLeader the voter that the last poll chose
 * @param consecutivePolls the number of consecutive polls that chose that voter
 * @param pollsSinceTransfer the polls since this node's last transfer, capped at {@link
 *     #MAX_COUNTED_POLLS}
 * @param backoffExponent how many times the cooldown has doubled
 */
public record LeaderTransferPolicy(
        Optional<ServerName> preferredLeader,
        int consecutivePolls,
        int pollsSinceTransfer,
        int backoffExponent) {
    /**
     * How many polls in a row must choose the same voter, so that a transient condition does not
     * trigger a transfer.
     */
    static final int MIN_STABLE_POLLS = 10;

    static final int BASE_COOLDOWN_POLLS = 60;

    /** The backoff resets if this many cooldown periods pass between two transfers. */
    static final int COOLDOWNS_UNTIL_BACKOFF_RESET = 10;

    /** Caps the cooldown at about an hour. */
    static final int MAX_BACKOFF_EXPONENT = 6;

    private static final int MAX_COUNTED_POLLS =
            COOLDOWNS_UNTIL_BACKOFF_RESET * (BASE_COOLDOWN_POLLS << MAX_BACKOFF_EXPONENT);

    public static final LeaderTransferPolicy INITIAL =
            new LeaderTransferPolicy(Optional.empty(), 0, MAX_COUNTED_POLLS, 0);

    /**
     * A possible leader.
     *
     * @param eligible whether the voter responds and has caught up with the leader's log
     */
    public record Voter(ServerName name, boolean witness, boolean eligible, int failureCost) {}

    public record PollResult(LeaderTransferPolicy nextPolicy, Optional<ServerName> transferTo) {}

    public PollResult poll(ServerName leader, List<Voter> voters) {
        if (pollsSinceTransfer < cooldownPolls()) {
            return new PollResult(skipPoll(), Optional.empty());
        }
        var betterLeader = findBetterLeader(leader, voters);
        int streak =
                betterLeader.isPresent() && betterLeader.equals(preferredLeader)
                        ? consecutivePolls + 1
                        : 1;
        if (betterLeader.isEmpty() || streak < MIN_STABLE_POLLS) {
            return new PollResult(
                    new LeaderTransferPolicy(
                            betterLeader, streak, nextPollsSinceTransfer(), backoffExponent),
                    Optional.empty());
        }
        int nextExponent =
                pollsSinceTransfer < COOLDOWNS_UNTIL_BACKOFF_RESET * cooldownPolls()
                        ? Math.min(backoffExponent + 1, MAX_BACKOFF_EXPONENT)
                        : 0;
        return new PollResult(
                new LeaderTransferPolicy(Optional.empty(), 0, 0, nextExponent), betterLeader);
    }

    /**
     * Advances time by one poll without considering a transfer. This is used on followers and
     * during the cooldown.
     */
    public LeaderTransferPolicy skipPoll() {
        return new LeaderTransferPolicy(
                Optional.empty(), 0, nextPollsSinceTransfer(), backoffExponent);
    }

    private int cooldownPolls() {
        return BASE_COOLDOWN_POLLS << backoffExponent;
    }

    private int nextPollsSinceTransfer() {
        return Math.min(pollsSinceTransfer + 1, MAX_COUNTED_POLLS);
    }

    private static Optional<ServerName> findBetterLeader(ServerName leader, List<Voter> voters) {
        int leaderCost =
                voters.stream()
                        .filter(voter -> voter.name().equals(leader))
                        .mapToInt(Voter::failureCost)
                        .findFirst()
                        .orElse(0);
        return voters.stream()
                .filter(voter -> voter.eligible() && !voter.name().equals(leader))
                .filter(voter -> voter.failureCost() < leaderCost)
                .min(
                        Comparator.comparingInt(Voter::failureCost)
                                .thenComparing(voter -> !voter.witness())
                                .thenComparing(voter -> voter.name().value()))
                .map(Voter::name);
    }

    /**
     * Rates how harmful it would be to lose the node while it is the leader. A VM that loses its
     * secondary or mirror is blocked until a leader has committed that loss. A node in maintenance
     * is likely to be powered off.
     *
     * @return 2 if the node runs a VM at protection level SYSTEM (lockstep); 1 if it hosts a
     *     secondary or mirror, or is in maintenance; otherwise 0
     */
    public static int failureCost(
            ServerName node, Collection<Present> vms, boolean isInMaintenance) {
        boolean hostsLockstepPrimary =
                vms.stream()
                        .filter(state -> state.spec().level() == ProtectionLevel.SYSTEM)
                        .flatMap(state -> ReplicaIds.current(state).stream())
                        .anyMatch(replicaId -> replicaId.server().equals(node));
        boolean hostsSecondaryOrMirror =
                vms.stream()
                        .flatMap(state -> ReplicaIds.secondary(state).stream())
                        .anyMatch(replicaId -> replicaId.server().equals(node));
        if (hostsLockstepPrimary) {
            return 2;
        }
        return hostsSecondaryOrMirror || isInMaintenance ? 1 : 0;
    }
}
