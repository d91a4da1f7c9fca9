package dev.belay.replica;

import java.io.Closeable;
import java.io.IOException;
import java.util.Set;

/** Prevents restores from using a backup while it is being deleted (safety rule 33). */
public interface RemovalGuard {
    /** A guard that permits every removal. It is for backups that no cluster uses. */
    RemovalGuard NONE = (_, removal) -> removal.run(Set.of());

    /** Deletes a backup, unless its directory is in {@code neededDirectories}. */
    interface Removal {
        void run(Set<String> neededDirectories) throws IOException;
    }

    /**
     * Runs the removal, or fails without running it if the cluster cannot determine which backups
     * are needed. This method blocks.
     */
    void remove(String directory, Removal removal) throws IOException;

    /** Keeps a backup from being removed until the result is closed. This method blocks. */
    default Closeable pin(String directory) throws IOException {
        return () -> {};
    }
}
