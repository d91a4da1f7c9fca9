package dev.belay.input;

import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.IntStream;

/** Suggests corrections for mistyped input. */
public final class Spelling {
    private Spelling() {}

    /**
     * Returns the candidate with the smallest edit distance from the input. A candidate qualifies
     * only if the distance is at most {@code max(1, candidate.length() / 4)}.
     */
    public static Optional<String> closestMatch(String input, Collection<String> candidates) {
        return candidates.stream()
                .filter(candidate ->
                        editDistance(input, candidate) <= Math.max(1, candidate.length() / 4))
                .min(Comparator.comparingInt(candidate -> editDistance(input, candidate)));
    }

    /**
     * Counts substitutions, insertions and deletions. Swapping two adjacent characters counts as
     * one edit.
     */
    private static int editDistance(String source, String target) {
        var cost = new int[source.length() + 1][target.length() + 1];
        IntStream.rangeClosed(0, source.length()).forEach(i -> cost[i][0] = i);
        IntStream.rangeClosed(0, target.length()).forEach(j -> cost[0][j] = j);
        for (int i = 1; i <= source.length(); i++) {
            for (int j = 1; j <= target.length(); j++) {
                boolean isMatch = source.charAt(i - 1) == target.charAt(j - 1);
                cost[i][j] =
                        Math.min(
                                cost[i - 1][j - 1] + (isMatch ? 0 : 1),
                                1 + Math.min(cost[i - 1][j], cost[i][j - 1]));
                boolean isTransposition =
                        i > 1
                                && j > 1
                                && source.charAt(i - 1) == target.charAt(j - 2)
                                && source.charAt(i - 2) == target.charAt(j - 1);
                if (isTransposition) {
                    cost[i][j] = Math.min(cost[i][j], cost[i - 2][j - 2] + 1);
                }
            }
        }
        return cost[source.length()][target.length()];
    }
}
