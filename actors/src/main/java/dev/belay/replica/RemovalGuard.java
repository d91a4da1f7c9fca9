package dev.belay.replica;

import java.io.IOException;
import java.util.Set;

/** Keeps restores away from a backup while it is being deleted (safety.md 33). Blocks. */
public interface RemovalGuard {
    /** For backups that no cluster uses. */
    RemovalGuard NONE = (_, removal) -> removal.run(Set.of());

    /** Deletes a backup, unless it is among the directories that are needed. */
    interface Removal {
        void run(Set<String> neededDirectories) throws IOException;
    }

    /** Fails without running the removal if the cluster cannot tell what is needed. */
    void remove(String directory, Removal removal) throws IOException;
}
