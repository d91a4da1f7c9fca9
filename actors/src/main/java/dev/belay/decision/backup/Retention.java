package dev.belay.decision.backup;

import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * Decides which old backups to remove after a new backup completes. Each series (such as daily or
 * manual) is handled separately.
 */
public final class Retention {
    /**
     * Limits the removals so that the list of removed names fits into one message between nodes.
     */
    private static final int MAX_REMOVED = 500;

    private Retention() {}

    /**
     * Returns the backups to remove so that {@code keepCount} are left, including the new backup.
     *
     * <p>Duplicates are removed first. All scheduled backups of a stopped VM are identical, and
     * they must not displace the VM's earlier backups.
     *
     * @param olderBackups the complete backups that precede the new backup
     * @param isDuplicate whether a backup has the same content as the new backup
     */
    public static <B> List<B> selectForRemoval(
            List<B> olderBackups,
            int keepCount,
            Predicate<B> isDuplicate,
            ToLongFunction<B> sequenceNumber) {
        return olderBackups.stream()
                .sorted(
                        Comparator.comparing((B backup) -> !isDuplicate.test(backup))
                                .thenComparingLong(sequenceNumber))
                .limit(Math.clamp(olderBackups.size() + 1L - keepCount, 0, MAX_REMOVED))
                .toList();
    }
}
