package dev.belay.replica;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** What a server does for replication between sites. Failures carry a user-facing message. */
public interface SiteOperations {
    /**
     * Answers one request of another site's transfer. The channel carries a {@code FileTransfer}.
     *
     * @param disks present to begin a transfer from this copy
     */
    CompletionStage<DataChannel> serve(VmName vm, Optional<BackupJob.Disks> disks, String request);

    /** This method is thread-safe and does not block. */
    List<StandbyStatus> standbys();

    /** Boots a standby's newest point, like {@link IsolatedGuests#test}. */
    CompletionStage<DataChannel> test(String id, VmSpec spec);
}
