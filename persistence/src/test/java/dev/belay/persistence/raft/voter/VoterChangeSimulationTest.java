package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Runs random simulations to check that changing the Raft voters never loses an acknowledged write
 * or allows a stale read. Between any two steps, voters may crash, pause, or keep acting as leader
 * after being replaced.
 *
 * <p>The simulated voters implement Raft with joint consensus, using the real {@link
 * VoterConfiguration} and {@link VoterChangePlanner}.
 */
class VoterChangeSimulationTest {
    private static final int VOTER_COUNT = 5;
    private static final int RUN_COUNT = 6000;
    private static final int STEPS_PER_RUN = 600;

    /** A log entry: either a write, or a voter configuration with write ID 0. */
    private record Entry(long term, int writeId, Optional<VoterConfiguration> configuration) {}

    private static final class Voter {
        long term;
        long votedTerm;
        long leaderTerm; // The term in which this voter acts as leader, or 0.
        int committedLength = 0;
        List<Entry> log = new ArrayList<>();

        VoterConfiguration configuration() {
            for (int i = log.size() - 1; i >= 0; i--) {
                if (log.get(i).configuration().isPresent()) {
                    return log.get(i).configuration().get();
                }
            }
            return VoterConfiguration.of(Map.of());
        }

        boolean isConfigurationCommitted() {
            return IntStream.range(committedLength, log.size())
                    .allMatch(i -> log.get(i).configuration().isEmpty());
        }

        boolean isAsUpToDateAs(Voter other) {
            long lastTerm = log.isEmpty() ? 0 : log.getLast().term();
            long otherLastTerm = other.log.isEmpty() ? 0 : other.log.getLast().term();
            return lastTerm > otherLastTerm
                    || (lastTerm == otherLastTerm && log.size() >= other.log.size());
        }

        Set<Integer> writeIds() {
            var writeIds = new HashSet<Integer>();
            log.forEach(entry -> writeIds.add(entry.writeId()));
            return writeIds;
        }
    }

    private record LeaderResponse(
            long term, Set<Integer> visibleWrites, VoterConfiguration configuration) {}

    /** A read in progress, as in {@link QuorumRead}. */
    private static final class Read {
        final Set<Integer> expectedWrites;
        final Map<Integer, Long> termsByVoter = new HashMap<>();
        final List<LeaderResponse> leaderResponses = new ArrayList<>();

        Read(Set<Integer> expectedWrites) {
            this.expectedWrites = Set.copyOf(expectedWrites);
        }
    }

    private final Voter[] voters = new Voter[VOTER_COUNT];
    private final Set<Integer> acknowledgedWrites = new HashSet<>();
    private final Set<Set<String>> committedVoterSets = new HashSet<>();
    private Read currentRead = new Read(Set.of());
    private int writeCount;
    private int completedReads;

    @Test
    void voterChangesCauseNoStaleReadsOrLostWrites() {
        int totalReads = 0;
        for (int seed = 0; seed < RUN_COUNT; seed++) {
            assertThat(simulate(seed, Voter::configuration)).as("seed %d", seed).isEmpty();
            totalReads += completedReads;
        }
        assertThat(totalReads).isGreaterThan(RUN_COUNT);
        assertThat(committedVoterSets).as("committed voter sets").hasSizeGreaterThan(20);
    }

    /** Validates the simulation by checking that it finds a known bug. */
    @Test
    void readIsStaleWhenQuorumIgnoresVoterChanges() {
        var initialVoters = VoterConfiguration.of(addresses(Set.of(0)));
        assertThat(
                        IntStream.range(0, RUN_COUNT)
                                .mapToObj(seed -> simulate(seed, _ -> initialVoters))
                                .flatMap(Optional::stream)
                                .findFirst())
                .hasValueSatisfying(violation -> assertThat(violation).contains("misses"));
    }

    /** Runs one random sequence of events, and returns the first violation. */
    private Optional<String> simulate(
            int seed, Function<Voter, VoterConfiguration> configurationForReads) {
        var random = new Random(seed);
        for (int i = 0; i < VOTER_COUNT; i++) {
            voters[i] = new Voter();
        }
        acknowledgedWrites.clear();
        writeCount = 0;
        completedReads = 0;
        currentRead = new Read(Set.of());
        voters[0].log.add(
                new Entry(0, 0, Optional.of(VoterConfiguration.of(addresses(Set.of(0))))));
        var desiredVoters = Set.of(0);
        for (int step = 0; step < STEPS_PER_RUN; step++) {
            int voterIndex = pickVoter(random);
            var voter = voters[voterIndex];
            int roll = random.nextInt(100);
            Optional<String> violation = Optional.empty();
            if (roll < 4) {
                violation = runElection(random.nextInt(VOTER_COUNT), random);
            } else if (roll < 6) {
                voter.leaderTerm = 0; // Crash and restart with the disk intact.
            } else if (roll < 9) {
                desiredVoters = randomVoterSet(random);
            } else if (roll < 20) {
                violation = changeVoters(voterIndex, desiredVoters, random);
            } else if (roll < 28) {
                appendIfLeader(voter, Optional.empty());
            } else if (roll < 36) {
                currentRead = new Read(acknowledgedWrites);
            } else if (roll < 65) {
                violation = deliverReadResponse(random.nextInt(VOTER_COUNT), configurationForReads);
            } else {
                replicate(voter, random.nextInt(VOTER_COUNT));
            }
            if (violation.isPresent()) {
                return violation;
            }
        }
        return Optional.empty();
    }

    /**
     * Picks a random voter, preferring leaders because most actions have no effect on followers.
     */
    private int pickVoter(Random random) {
        var leaders =
                IntStream.range(0, VOTER_COUNT)
                        .filter(i -> voters[i].leaderTerm > 0)
                        .boxed()
                        .toList();
        return leaders.isEmpty() || random.nextInt(8) == 0
                ? random.nextInt(VOTER_COUNT)
                : leaders.get(random.nextInt(leaders.size()));
    }

    private Optional<String> runElection(int candidateIndex, Random random) {
        var candidate = voters[candidateIndex];
        if (!candidate.configuration().allVoterIds().contains(idOf(candidateIndex))) {
            return Optional.empty();
        }
        long term = candidate.term + 1;
        candidate.term = term;
        candidate.votedTerm = term;
        candidate.leaderTerm = 0;
        var votes = new HashSet<>(Set.of(idOf(candidateIndex)));
        for (int i = 0; i < VOTER_COUNT; i++) {
            var other = voters[i];
            boolean canVote = !other.log.isEmpty();
            if (i != candidateIndex && random.nextBoolean() && canVote && other.term <= term) {
                if (other.term < term) {
                    other.term = term;
                    other.leaderTerm = 0;
                }
                if (other.votedTerm < term && candidate.isAsUpToDateAs(other)) {
                    other.votedTerm = term;
                    votes.add(idOf(i));
                }
            }
        }
        if (!candidate.configuration().isMajority(votes::contains)) {
            return Optional.empty();
        }
        candidate.leaderTerm = term;
        if (!candidate.writeIds().containsAll(acknowledgedWrites)) {
            return Optional.of(
                    "leader %d is missing an acknowledged write".formatted(candidateIndex));
        }
        // As in Ratis, a leader's first entry repeats the configuration.
        appendIfLeader(candidate, Optional.of(candidate.configuration()));
        return Optional.empty();
    }

    private void appendIfLeader(Voter leader, Optional<VoterConfiguration> configuration) {
        if (leader.leaderTerm > 0) {
            int writeId = configuration.isPresent() ? 0 : ++writeCount;
            leader.log.add(new Entry(leader.leaderTerm, writeId, configuration));
            tryCommit(leader);
        }
    }

    private Optional<String> changeVoters(
            int leaderIndex, Set<Integer> desiredVoters, Random random) {
        var leader = voters[leaderIndex];
        var configuration = leader.configuration();
        if (leader.leaderTerm > 0 && leader.isConfigurationCommitted()) {
            VoterChangePlanner.nextVoters(
                            configuration, addresses(desiredVoters), _ -> random.nextInt(5) > 0)
                    .filter(nextVoters ->
                            nextVoters.keySet().stream()
                                    .filter(id -> !configuration.current().containsKey(id))
                                    .allMatch(
                                            id -> tryCatchUp(leader, voters[indexOf(id)], random)))
                    .ifPresent(nextVoters ->
                            appendIfLeader(
                                    leader,
                                    Optional.of(
                                            new VoterConfiguration(
                                                    leader.log.size(),
                                                    nextVoters,
                                                    configuration.current()))));
            if (configuration.current().size() == 1 && !isElectable(leaderIndex)) {
                return Optional.of("the former sole voter cannot be reelected after a crash");
            }
        }
        return Optional.empty();
    }

    /**
     * Models the catch-up phase. Ratis starts a change only after each new voter has received the
     * current configuration entry. The leader may crash before sending any further entries.
     */
    private static boolean tryCatchUp(Voter leader, Voter newVoter, Random random) {
        if (newVoter.term > leader.leaderTerm || random.nextInt(5) == 0) {
            return false;
        }
        newVoter.term = leader.leaderTerm;
        newVoter.leaderTerm = 0;
        newVoter.log = new ArrayList<>(leader.log);
        return true;
    }

    /**
     * Returns whether the voter can win an election with all voters connected. In Ratis, a voter
     * votes only for members of its own configuration.
     */
    private boolean isElectable(int candidateIndex) {
        return voters[candidateIndex]
                .configuration()
                .isMajority(id -> wouldVoteFor(voters[indexOf(id)], candidateIndex));
    }

    private boolean wouldVoteFor(Voter voter, int candidateIndex) {
        return voter == voters[candidateIndex]
                || (voter.configuration().allVoterIds().contains(idOf(candidateIndex))
                        && voters[candidateIndex].isAsUpToDateAs(voter));
    }

    private void replicate(Voter leader, int followerIndex) {
        var follower = voters[followerIndex];
        if (leader.leaderTerm > 0 && follower != leader && follower.term <= leader.leaderTerm) {
            follower.term = leader.leaderTerm;
            follower.leaderTerm = 0;
            if (!leader.log.equals(follower.log)) {
                follower.log = new ArrayList<>(leader.log);
            }
            tryCommit(leader);
        }
    }

    private void tryCommit(Voter leader) {
        for (int length = leader.log.size(); length > leader.committedLength; length--) {
            int requiredLength = length;
            // A leader counts acknowledgments only for entries of its own term. Committing such an
            // entry also commits all earlier entries.
            if (leader.log.get(length - 1).term() == leader.leaderTerm
                    && leader.configuration()
                            .isMajority(id ->
                                    hasReplicated(voters[indexOf(id)], leader, requiredLength))) {
                leader.committedLength = length;
                leader.log.subList(0, length).stream()
                        .filter(entry -> entry.writeId() > 0)
                        .forEach(entry -> acknowledgedWrites.add(entry.writeId()));
                if (leader.isConfigurationCommitted()) {
                    onConfigurationCommitted(leader);
                }
                return;
            }
        }
    }

    private static boolean hasReplicated(Voter voter, Voter leader, int length) {
        return voter == leader
                || (voter.term == leader.leaderTerm
                        && voter.log.size() >= length
                        && voter.log.get(length - 1).equals(leader.log.get(length - 1)));
    }

    /**
     * Replaces a committed joint configuration with the final configuration. Once that is
     * committed, a leader that is no longer a voter steps down.
     */
    private void onConfigurationCommitted(Voter leader) {
        var configuration = leader.configuration();
        committedVoterSets.add(configuration.allVoterIds());
        if (!configuration.previous().isEmpty()) {
            appendIfLeader(
                    leader,
                    Optional.of(
                            new VoterConfiguration(
                                    leader.log.size(), configuration.current(), Map.of())));
        } else if (!configuration.current().containsKey(idOf(List.of(voters).indexOf(leader)))) {
            leader.leaderTerm = 0;
        }
    }

    /** Delivers one voter's response to the read. The voter may pause or crash right afterward. */
    private Optional<String> deliverReadResponse(
            int voterIndex, Function<Voter, VoterConfiguration> configurationForReads) {
        var voter = voters[voterIndex];
        currentRead.termsByVoter.put(voterIndex, voter.term);
        boolean canServeReads =
                voter.leaderTerm > 0
                        && voter.committedLength > 0
                        && voter.log.get(voter.committedLength - 1).term() == voter.leaderTerm;
        if (canServeReads) {
            var committedState = new Voter();
            committedState.log = voter.log.subList(0, voter.committedLength);
            currentRead.leaderResponses.add(
                    new LeaderResponse(
                            voter.leaderTerm,
                            committedState.writeIds(),
                            configurationForReads.apply(voter)));
        }
        for (var response : currentRead.leaderResponses) {
            if (response.configuration()
                    .isMajority(id ->
                            currentRead.termsByVoter.getOrDefault(indexOf(id), Long.MAX_VALUE)
                                    <= response.term())) {
                completedReads++;
                if (!response.visibleWrites().containsAll(currentRead.expectedWrites)) {
                    return Optional.of("a read misses a write");
                }
            }
        }
        return Optional.empty();
    }

    private static Set<Integer> randomVoterSet(Random random) {
        int size = 1 + 2 * random.nextInt(3);
        var indexes = new HashSet<Integer>();
        while (indexes.size() < size) {
            indexes.add(random.nextInt(VOTER_COUNT));
        }
        return indexes;
    }

    private static String idOf(int index) {
        return "v" + index;
    }

    private static int indexOf(String id) {
        return Integer.parseInt(id.substring(1));
    }

    private static Map<String, String> addresses(Set<Integer> indexes) {
        var addresses = new TreeMap<String, String>();
        indexes.forEach(i -> addresses.put(idOf(i), "host:" + i));
        return addresses;
    }
}
