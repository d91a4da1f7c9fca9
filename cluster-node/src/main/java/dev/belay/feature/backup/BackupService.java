package dev.belay.feature.backup;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.job.ProgressLine;
import dev.belay.model.BackupOptions;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.Source;

/** Starts backups. */
public interface BackupService {
    /**
     * Starts a backup of the VM's disks, and returns a progress stream. Closing the stream cancels
     * the backup.
     */
    CompletionStage<Reply<Source<ProgressLine, ?>>> start(
            Present vm, BackupParameters parameters, BackupOptions options);
}
