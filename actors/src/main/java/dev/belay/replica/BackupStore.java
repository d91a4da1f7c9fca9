package dev.belay.replica;

import dev.belay.model.ListedBackup;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.VerificationRequest;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The backups that this server can access. Failures carry a user-facing message. */
public interface BackupStore {
    /**
     * Lists the newest backups of a VM in the target directories. A VM has several IDs if it was
     * deleted and recreated.
     */
    CompletionStage<List<ListedBackup>> list(
            VmName vm, List<String> vmIds, List<String> targetDirectories);

    /**
     * Verifies a backup and the backups on which it depends. The returned channel reports progress,
     * and its last line contains the VM specification that is stored in the backup.
     */
    CompletionStage<DataChannel> verify(String directory);

    /**
     * Slowly verifies the backups that are due, and marks the damaged ones. The returned channel
     * reports progress. Its result names no directory if this server has no backup of the series.
     */
    CompletionStage<DataChannel> verifyDue(VerificationRequest request);

    /**
     * Copies a backup off site. Fails at once if this server does not have it. The returned channel
     * reports progress.
     */
    CompletionStage<DataChannel> copyOffsite(OffsiteCopy copy);

    /** Returns why this server cannot write backups to the directory, as a clause. */
    CompletionStage<Optional<String>> checkTarget(String directory);

    /** Removes a backup. Its files stay for as long as later backups depend on them. */
    CompletionStage<Void> remove(String directory);

    /**
     * Sets the guard that is consulted before any backup is deleted, whether by the retention
     * policy or by {@link #remove}.
     */
    void setRemovalGuard(RemovalGuard guard);
}
