package dev.belay.persistence.raft;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The next step from the voters that Raft has to those that shall vote. It follows from these
 * alone, so whoever leads next takes the same step, wherever the last leader was interrupted.
 *
 * <p>A step brings one new voter at most, and as long as there are others, fewer new ones than old
 * ones: a new voter knows of no election before the leader has told it of one, so if that leader
 * dies, the old ones have to do without it.
 */
final class VoterChangePlanner {
    private VoterChangePlanner() {}

    /**
     * @param desiredVoters the addresses of those that shall vote, by their Raft ids
     * @param isResponsive whether a voter runs, and has a folder for this journal. For one that does not
     *     Ratis might wait without end
     * @return the voters after the next step; empty: there is nothing to do, or it has to wait
     */
    static Optional<Map<String, String>> nextVoters(
            VoterConfiguration configuration, Map<String, String> desiredVoters, Predicate<String> isResponsive) {
        var currentVoters = new TreeMap<>(configuration.current());
        if (!configuration.previous().isEmpty() || desiredVoters.isEmpty() || desiredVoters.keySet().equals(currentVoters.keySet())) {
            return Optional.empty();
        }
        var nextVoters = new TreeMap<>(desiredVoters);
        nextVoters.keySet().retainAll(currentVoters.keySet());
        var addedVoters = new TreeMap<>(desiredVoters);
        addedVoters.keySet().removeAll(currentVoters.keySet());
        if (!addedVoters.isEmpty()) {
            // One that votes alone takes nobody in before all are there: of two none may fail.
            var readyIds = addedVoters.keySet().stream().filter(isResponsive).toList();
            if (readyIds.isEmpty() || (currentVoters.size() == 1 && readyIds.size() < addedVoters.size())) {
                return Optional.empty();
            }
            for (var departingId : departingVoters(currentVoters, desiredVoters, isResponsive)) {
                if (mustRetainMore(nextVoters.size(), currentVoters.size(), desiredVoters.size())) {
                    nextVoters.put(departingId, currentVoters.getOrDefault(departingId, ""));
                }
            }
            nextVoters.put(readyIds.getFirst(), addedVoters.get(readyIds.getFirst()));
        }
        return VoterConfiguration.of(nextVoters).isMajority(isResponsive)
                ? Optional.of(Collections.unmodifiableMap(nextVoters))
                : Optional.empty();
    }

    /** Those that are to go, and first those that can help until then. */
    private static List<String> departingVoters(
            Map<String, String> currentVoters, Map<String, String> desiredVoters, Predicate<String> isResponsive) {
        return currentVoters.keySet().stream()
                .filter(id -> !desiredVoters.containsKey(id))
                .sorted(Comparator.comparing((String id) -> !isResponsive.test(id)))
                .toList();
    }

    /** Whether some of those that are to go must stay until the new one is there. */
    private static boolean mustRetainMore(int retainedCount, int currentCount, int desiredCount) {
        return retainedCount < Math.min(2, currentCount) || retainedCount + 1 < Math.min(currentCount, desiredCount);
    }
}
