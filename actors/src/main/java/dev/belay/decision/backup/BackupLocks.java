package dev.belay.decision.backup;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.model.JournalEvent;
import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/**
 * Prevents a backup from being restored and removed at the same time (safety rule 33). A lock
 * expires unless it is renewed, so a crashed holder cannot block others for long.
 */
public record BackupLocks(@WireName("held") List<BackupLocked> locks) {
    public static final BackupLocks NONE = new BackupLocks(List.of());
    public static final Duration LIFETIME = Duration.ofMinutes(15);
    public static final Duration RENEWAL_INTERVAL = LIFETIME.dividedBy(3);

    /** Limits the number of locks, because they must all fit into one message between nodes. */
    private static final int MAX_LOCKS = 200;

    public BackupLocks {
        locks = List.copyOf(locks);
    }

    public sealed interface Input {}

    /**
     * Acquires or renews a lock.
     *
     * @param forRemoval true if the holder is about to remove the backup; false to pin the backup
     *     against removal
     */
    public record LockBackup(String id, @WireName("folder") String directory, boolean forRemoval)
            implements Input {}

    public record UnlockBackup(String id) implements Input {}

    public sealed interface Event extends JournalEvent {
        String id();
    }

    public record BackupLocked(
            Instant at, String id, @WireName("folder") String directory, boolean forRemoval)
            implements Event {}

    public record BackupUnlocked(Instant at, String id) implements Event {}

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case LockBackup(var id, var directory, var forRemoval)
                    when !forRemoval
                            && unexpiredLocks(at).noneMatch(lock -> lock.id().equals(id))
                            && isBeingRemoved(directory, at) ->
                    conflict("The backup %s is being removed".formatted(directory));
            case LockBackup(var id, _, _)
                    when !contains(id) && unexpiredLocks(at).count() >= MAX_LOCKS ->
                    conflict("%d backups are already being restored".formatted(MAX_LOCKS));
            case LockBackup(var id, var directory, var forRemoval) ->
                    new Accepted<>(
                            List.of(new BackupLocked(at, id, directory, forRemoval)), List.of());
            case UnlockBackup(var id) ->
                    contains(id)
                            ? new Accepted<>(List.of(new BackupUnlocked(at, id)), List.of())
                            : new Ignored<>("not locked");
        };
    }

    public BackupLocks apply(Event event) {
        return new BackupLocks(
                Stream.concat(
                                unexpiredLocks(event.at())
                                        .filter(lock -> !lock.id().equals(event.id())),
                                event instanceof BackupLocked lock
                                        ? Stream.of(lock)
                                        : Stream.<BackupLocked>empty())
                        .toList());
    }

    public boolean contains(String id) {
        return locks.stream().anyMatch(lock -> lock.id().equals(id));
    }

    /**
     * Returns the directories that are locked against removal. An expired lock still counts until
     * the next event removes it.
     */
    public List<String> pinnedDirectories() {
        return locks.stream()
                .filter(lock -> !lock.forRemoval())
                .map(BackupLocked::directory)
                .toList();
    }

    private Stream<BackupLocked> unexpiredLocks(Instant now) {
        return locks.stream().filter(lock -> now.isBefore(lock.at().plus(LIFETIME)));
    }

    /**
     * Compares only the last segment of each path, because different full paths may lead to the
     * same directory.
     */
    private boolean isBeingRemoved(String directory, Instant now) {
        var suffix = "/" + directory.substring(directory.lastIndexOf('/') + 1);
        return unexpiredLocks(now)
                .anyMatch(lock -> lock.forRemoval() && lock.directory().endsWith(suffix));
    }
}
