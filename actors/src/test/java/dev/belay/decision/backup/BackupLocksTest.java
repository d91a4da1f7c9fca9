package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/**
 * A backup can be locked in two ways: it is pinned while it is in use, and it gets a removal lock
 * before it is deleted.
 */
class BackupLocksTest {
    private static final Instant NOW = Instant.EPOCH;
    private BackupLocks locks = BackupLocks.NONE;

    private boolean tryLock(Instant at, String id, String directory, boolean forRemoval) {
        if (locks.decide(at, new BackupLocks.LockBackup(id, directory, forRemoval))
                instanceof Accepted<BackupLocks.Event, Void>(var events, _)) {
            locks = locks.apply(events.getFirst());
            return true;
        }
        return false;
    }

    /** A removal lock also covers other paths to the same backup, such as /link/web-1. */
    @Test
    void removalLockKeepsExistingPinsAndRejectsNewPins() {
        assertThat(tryLock(NOW, "early", "/b/web-1", false)).isTrue();
        assertThat(tryLock(NOW, "prune", "/b/web-1", true)).isTrue();

        assertThat(locks.pinnedDirectories()).containsExactly("/b/web-1");
        assertThat(tryLock(NOW, "late", "/link/web-1", false)).isFalse();
        assertThat(tryLock(NOW, "early", "/b/web-1", false))
                .as("an existing pin can be renewed")
                .isTrue();
        assertThat(tryLock(NOW, "other", "/b/web-2", false)).isTrue();
    }

    @Test
    void locksExpireUnlessRenewed() {
        tryLock(NOW, "crashed", "/b/web-1", false);
        tryLock(NOW, "alive", "/b/web-2", false);
        tryLock(NOW, "prune", "/b/web-3", true);
        tryLock(NOW.plus(BackupLocks.RENEWAL_INTERVAL), "alive", "/b/web-2", false);
        tryLock(NOW.plus(BackupLocks.LIFETIME), "new", "/b/web-3", false);

        assertThat(locks.pinnedDirectories()).containsExactly("/b/web-2", "/b/web-3");
    }
}
