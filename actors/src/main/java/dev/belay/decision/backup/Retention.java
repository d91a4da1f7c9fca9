package dev.belay.decision.backup;

import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** Decides which backups of a series are removed when a new one is complete. */
public final class Retention {
    /** The names of the removed backups have to fit into one message. */
    private static final int MAX_REMOVED = 500;

    private Retention() {}

    /**
     * Returns the backups to remove so that {@code keep} are left, counting the new one. Duplicates
     * go first, or the schedule of a stopped VM would replace its history with copies of one state.
     *
     * @param olderBackups the complete backups before the new one
     * @param isDuplicate whether a backup has the same content as the new one
     */
    public static <B> List<B> selectForRemoval(
            List<B> olderBackups, int keep, Predicate<B> isDuplicate, ToLongFunction<B> sequence) {
        return olderBackups.stream()
                .sorted(
                        Comparator.comparing((B backup) -> !isDuplicate.test(backup))
                                .thenComparingLong(sequence))
                .limit(Math.clamp(olderBackups.size() + 1L - keep, 0, MAX_REMOVED))
                .toList();
    }
}
