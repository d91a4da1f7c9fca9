package dev.belay.input;

import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.IntStream;

/** Finds the word that somebody meant who mistyped it. */
public final class Spelling {
    private Spelling() {}

    /**
     * The right word, if at most one letter of it is too many, missing or wrong; in long words some
     * more.
     */
    public static Optional<String> nearest(String word, Collection<String> right) {
        return right.stream()
                .filter(one -> distance(word, one) <= Math.max(1, one.length() / 4))
                .min(Comparator.comparingInt(one -> distance(word, one)));
    }

    /**
     * How many letters must be changed, added or left away; two that changed places count as one.
     */
    private static int distance(String one, String other) {
        var cost = new int[one.length() + 1][other.length() + 1];
        IntStream.rangeClosed(0, one.length()).forEach(i -> cost[i][0] = i);
        IntStream.rangeClosed(0, other.length()).forEach(j -> cost[0][j] = j);
        for (int i = 1; i <= one.length(); i++) {
            for (int j = 1; j <= other.length(); j++) {
                boolean same = one.charAt(i - 1) == other.charAt(j - 1);
                cost[i][j] =
                        Math.min(
                                cost[i - 1][j - 1] + (same ? 0 : 1),
                                1 + Math.min(cost[i - 1][j], cost[i][j - 1]));
                boolean swapped =
                        i > 1
                                && j > 1
                                && one.charAt(i - 1) == other.charAt(j - 2)
                                && one.charAt(i - 2) == other.charAt(j - 1);
                if (swapped) {
                    cost[i][j] = Math.min(cost[i][j], cost[i - 2][j - 2] + 1);
                }
            }
        }
        return cost[one.length()][other.length()];
    }
}
