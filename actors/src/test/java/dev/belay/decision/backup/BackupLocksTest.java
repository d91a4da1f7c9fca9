package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class BackupLocksTest {
    private static final Instant NOW = Instant.EPOCH;
    private BackupLocks locks = BackupLocks.NONE;

    private boolean lock(Instant at, String id, String folder, boolean forRemoval) {
        if (locks.decide(at, new BackupLocks.LockBackup(id, folder, forRemoval))
                instanceof Accepted<BackupLocks.Event, Void>(var events, _)) {
            locks = locks.apply(events.getFirst());
            return true;
        }
        return false;
    }

    @Test
    void aRemovalSeesEarlierPinsAndRefusesLaterOnes() {
        assertThat(lock(NOW, "early", "/b/web-1", false)).isTrue();
        assertThat(lock(NOW, "prune", "/b/web-1", true)).isTrue();

        assertThat(locks.pinned()).containsExactly("/b/web-1");
        assertThat(lock(NOW, "late", "/link/web-1", false)).isFalse();
        assertThat(lock(NOW, "early", "/b/web-1", false)).as("renewal").isTrue();
        assertThat(lock(NOW, "other", "/b/web-2", false)).isTrue();
    }

    @Test
    void onlyRenewedLocksOutlastTheirLifetime() {
        lock(NOW, "crashed", "/b/web-1", false);
        lock(NOW, "alive", "/b/web-2", false);
        lock(NOW, "prune", "/b/web-3", true);
        lock(NOW.plus(BackupLocks.RENEWAL), "alive", "/b/web-2", false);
        lock(NOW.plus(BackupLocks.LIFETIME), "new", "/b/web-3", false);

        assertThat(locks.pinned()).containsExactly("/b/web-2", "/b/web-3");
    }
}
