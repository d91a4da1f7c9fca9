package dev.belay.replica;

import dev.belay.model.FileRequest;
import dev.belay.model.spec.VmSpec;
import java.util.concurrent.CompletionStage;

/**
 * Boots backups where they can harm nothing (safety rule 56). Failures carry a user-facing message.
 */
public interface IsolatedGuests {
    /**
     * Boots a backup, and waits for its guest to answer. Fails at once if this server cannot do
     * that now. The last line of the returned progress has the fields {@code passed} and {@code
     * detail}.
     *
     * @param spec the VM, whose mirrored disks are those of the backup
     */
    CompletionStage<DataChannel> test(String directory, VmSpec spec);

    /** Lists or reads files of a backup. The returned channel carries a {@code FileTransfer}. */
    CompletionStage<DataChannel> readFiles(FileRequest request);
}
