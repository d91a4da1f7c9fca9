package dev.belay.persistence.raft.voter;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Plans the next step from the current Raft voters toward the desired voters. The planner is
 * stateless, so a new leader continues wherever the previous leader was interrupted.
 *
 * <p>A step adds at most one voter, and keeps the existing voters in the majority where possible.
 * The reason is that a new voter cannot take part in elections until the leader has contacted it.
 * If the leader fails before then, the existing voters must elect a successor on their own.
 */
public final class VoterChangePlanner {
    private VoterChangePlanner() {}

    /**
     * Returns the voters after the next step, or empty if no step is needed or possible. No step is
     * possible during another change, that is, while the configuration lists previous voters.
     *
     * @param desiredVoters addresses by Raft ID
     * @param isResponsive tests whether a voter is running and has a journal directory. Adding an
     *     unresponsive voter could make Ratis wait forever.
     */
    public static Optional<Map<String, String>> nextVoters(
            VoterConfiguration configuration,
            Map<String, String> desiredVoters,
            Predicate<String> isResponsive) {
        var currentVoters = new TreeMap<>(configuration.current());
        if (!configuration.previous().isEmpty()
                || desiredVoters.isEmpty()
                || desiredVoters.keySet().equals(currentVoters.keySet())) {
            return Optional.empty();
        }
        var nextVoters = new TreeMap<>(desiredVoters);
        nextVoters.keySet().retainAll(currentVoters.keySet());
        var votersToAdd = new TreeMap<>(desiredVoters);
        votersToAdd.keySet().removeAll(currentVoters.keySet());
        if (!votersToAdd.isEmpty()) {
            // A sole voter waits until all new voters are responsive. Otherwise the group could be
            // stuck at two voters, where the failure of either one loses the quorum.
            var responsiveIds = votersToAdd.keySet().stream().filter(isResponsive).toList();
            if (responsiveIds.isEmpty()
                    || (currentVoters.size() == 1 && responsiveIds.size() < votersToAdd.size())) {
                return Optional.empty();
            }
            for (var departingId : departingVoters(currentVoters, desiredVoters, isResponsive)) {
                if (mustRetainDepartingVoter(
                        nextVoters.size(), currentVoters.size(), desiredVoters.size())) {
                    nextVoters.put(departingId, currentVoters.getOrDefault(departingId, ""));
                }
            }
            nextVoters.put(responsiveIds.getFirst(), votersToAdd.get(responsiveIds.getFirst()));
        }
        return VoterConfiguration.of(nextVoters).isMajority(isResponsive)
                ? Optional.of(Collections.unmodifiableMap(nextVoters))
                : Optional.empty();
    }

    /** Returns the voters to be removed, with responsive voters first. */
    private static List<String> departingVoters(
            Map<String, String> currentVoters,
            Map<String, String> desiredVoters,
            Predicate<String> isResponsive) {
        return currentVoters.keySet().stream()
                .filter(id -> !desiredVoters.containsKey(id))
                .sorted(Comparator.comparing((String id) -> !isResponsive.test(id)))
                .toList();
    }

    /**
     * Returns whether this step must keep one more of the voters that are to be removed. Two
     * existing voters must remain, to outnumber the new voter. The group must also keep at least
     * its current size or its desired size, whichever is smaller.
     */
    private static boolean mustRetainDepartingVoter(
            int retainedCount, int currentCount, int desiredCount) {
        return retainedCount < Math.min(2, currentCount)
                || retainedCount + 1 < Math.min(currentCount, desiredCount);
    }
}
