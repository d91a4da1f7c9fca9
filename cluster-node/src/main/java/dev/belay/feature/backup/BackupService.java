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
     * Backs up the VM's mirrored disks. The stream reports progress; closing it cancels the backup.
     */
    CompletionStage<Reply<Source<ProgressLine, ?>>> start(
            Present vm, BackupParameters parameters, BackupOptions options);
}
