package dev.belay.feature.backup;

import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.model.BackupOptions;
import dev.belay.server.GuestStreams;
import java.util.concurrent.CompletionStage;

/** Starts backups. */
public interface Backups {
    /**
     * Backs up the VM's mirrored disks. The stream reports progress; closing it cancels the backup.
     */
    CompletionStage<Reply<GuestStreams>> start(
            Present vm, BackupOrder order, BackupOptions options);
}
