package dev.belay.backup;

import java.io.IOException;

/** Finds out whether a repository refuses deletions, by trying one on a snapshot without data. */
public final class DeletionCheck {
    private static final String CANARY_TAG = "belay-canary";

    private DeletionCheck() {}

    /** Blocks. Throws if the snapshot stayed for another reason, such as a lost connection. */
    public static boolean isRefused(Restic restic) throws IOException {
        var canaries = restic.snapshots(CANARY_TAG);
        if (canaries.isEmpty()) {
            restic.saveText(
                    CANARY_TAG, "Belay tries to delete this snapshot, to check that it cannot.\n");
            canaries = restic.snapshots(CANARY_TAG);
        }
        var canary =
                canaries.stream()
                        .findFirst()
                        .orElseThrow(() -> new IOException("A new snapshot is not listed"));
        boolean isRefused = restic.isForgetRefused(canary.id());
        if (!restic.snapshots(CANARY_TAG).contains(canary)) {
            return false;
        }
        if (!isRefused) {
            throw new IOException("The snapshot was neither removed, nor was that refused");
        }
        return true;
    }
}
