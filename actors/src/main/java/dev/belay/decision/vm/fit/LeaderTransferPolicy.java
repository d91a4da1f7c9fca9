package dev.belay.decision.vm.fit;

import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.ServerName;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Who should lead the journal. When the server of a VM in lockstep is lost and leads, too, the
 * other one goes on only after an election; when it does not, at once. So the leader hands over to
 * a voter that runs nothing of the kind, a witness first of all, and for nothing less: each change
 * holds up the writes of a moment.
 *
 * <p>A voter that does not keep what it was handed, or does not take it, is not worth an election
 * each time: a change soon after the last one is followed by a longer rest.
 *
 * <p>Time comes in as looks at equal distances, while the node leads and while it does not. It is
 * kept by the node that hands over; another one that leads knows nothing of it.
 *
 * @param candidate who should lead, at the last look
 * @param consecutivePolls in a row that said so
 * @param pollsSinceTransfer looks since this node last handed over, or {@link #MAX_COUNTED_POLLS}
 * @param backoffExponent how many times in a row it did so soon after the time before
 */
public record LeaderTransferPolicy(Optional<ServerName> candidate, int consecutivePolls, int pollsSinceTransfer, int backoffExponent) {
    /** What is seen only for a moment moves nobody. */
    static final int MIN_STABLE_POLLS = 10;

    /**
     * After a change so many looks pass until the next one is thought of, and twice as many after
     * each change in vain.
     */
    static final int BASE_COOLDOWN_POLLS = 60;

    /** A change counts as soon after another if it comes within so many of its rests. */
    static final int BACKOFF_RESET_COOLDOWNS = 10;

    /** After so many changes in vain a rest lasts an hour, and grows no more. */
    static final int MAX_BACKOFF_EXPONENT = 6;

    private static final int MAX_COUNTED_POLLS = BACKOFF_RESET_COOLDOWNS * (BASE_COOLDOWN_POLLS << MAX_BACKOFF_EXPONENT);

    public static final LeaderTransferPolicy INITIAL = new LeaderTransferPolicy(Optional.empty(), 0, MAX_COUNTED_POLLS, 0);

    /**
     * @param eligible it answers and has what the leader has
     * @param failureCost see {@link #failureCost}
     */
    public record Voter(ServerName name, boolean witness, boolean eligible, int failureCost) {}

    /**
     * @param transferTo the voter that is to lead from here on, if any
     */
    public record PollResult(LeaderTransferPolicy next, Optional<ServerName> transferTo) {}

    public PollResult poll(ServerName leader, List<Voter> voters) {
        if (pollsSinceTransfer < cooldownPolls()) {
            return new PollResult(pollAsFollower(), Optional.empty());
        }
        var newCandidate = findBetterLeader(leader, voters);
        int streak = newCandidate.isPresent() && newCandidate.equals(candidate) ? consecutivePolls + 1 : 1;
        if (newCandidate.isEmpty() || streak < MIN_STABLE_POLLS) {
            return new PollResult(new LeaderTransferPolicy(newCandidate, streak, nextPollCount(), backoffExponent), Optional.empty());
        }
        int nextExponent = pollsSinceTransfer < BACKOFF_RESET_COOLDOWNS * cooldownPolls() ? Math.min(backoffExponent + 1, MAX_BACKOFF_EXPONENT) : 0;
        return new PollResult(new LeaderTransferPolicy(Optional.empty(), 0, 0, nextExponent), newCandidate);
    }

    /** What takes the place of a look while another node leads. */
    public LeaderTransferPolicy pollAsFollower() {
        return new LeaderTransferPolicy(Optional.empty(), 0, nextPollCount(), backoffExponent);
    }

    private int cooldownPolls() {
        return BASE_COOLDOWN_POLLS << backoffExponent;
    }

    private int nextPollCount() {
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
     * How much it would cost to lose the node as the leader, too. 2: it runs a VM at level SYSTEM.
     * 1: it has the second copy of one, which holds up the first until the journal says who goes
     * on; or it is in maintenance, and likely to be switched off. 0: neither.
     */
    public static int failureCost(ServerName node, Collection<Present> vms, boolean isInMaintenance) {
        boolean hostsPrimary =
                vms.stream()
                        .filter(state -> state.vm().spec().level() == ProtectionLevel.SYSTEM)
                        .flatMap(state -> RunRights.current(state).stream())
                        .anyMatch(runRight -> runRight.server().equals(node));
        boolean hostsSecondary =
                vms.stream()
                        .flatMap(state -> RunRights.secondary(state).stream())
                        .anyMatch(runRight -> runRight.server().equals(node));
        if (hostsPrimary) {
            return 2;
        }
        return hostsSecondary || isInMaintenance ? 1 : 0;
    }
}
