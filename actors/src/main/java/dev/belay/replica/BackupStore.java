package dev.belay.replica;

import dev.belay.model.ListedBackup;
import dev.belay.model.VmName;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** The backups that this server can reach. Failures have a sentence for people. */
public interface BackupStore {
    /** Lists the newest backups of a VM in these directories. Its IDs are separated by spaces. */
    CompletionStage<List<ListedBackup>> list(VmName vm, String vmIds, List<String> targets);

    /** Verifies a backup and its chain. The last line has its {@code specification}. */
    CompletionStage<GuestChannel> verify(String directory);

    /** Removes a backup. Its files stay for as long as later backups depend on them. */
    CompletionStage<Void> remove(String directory);

    /** Sets what retention and {@link #remove} consult before they delete a backup. */
    void setRemovalGuard(RemovalGuard guard);
}
