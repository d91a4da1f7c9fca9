package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import java.time.Duration;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.RequestAudited;
import dev.belay.entity.Reply;
import dev.belay.model.RunRight;
import java.time.Instant;

/** Tells a VM's entity about a {@link DiskJob}, so that planned changes wait for it. */
public record DiskJobRecorder(ClusterReader reader, EntityRequests entities) {
    private static final int MIN_CLUSTER_VERSION = 4;

    /** The guest's file systems may be frozen meanwhile. */
    private static final Duration RECORD_TIMEOUT = Duration.ofSeconds(2);

    /**
     * Passes on a server's answer once its job is recorded. If that fails, the job still runs, and
     * reports it if a change ends it.
     */
    public <T> Reply<T> recordIfStarted(Reply<T> startReply, DiskJob.Kind kind, RunRight runRight) {
        if (!(startReply instanceof Reply.Done) || reader.versionRefusal(MIN_CLUSTER_VERSION).isPresent()) {
            return startReply;
        }
        var now = Instant.now();
        var request = new VmInput.HoldDisks(new DiskJob(kind, runRight, now));
        try {
            Handlers.await(
                    entities.request(runRight.vm(), request, new RequestAudited(now, "Belay", "", "", "HoldDisks")),
                    RECORD_TIMEOUT);
        } catch (RuntimeException _) {
            // The job runs without the hold.
        }
        return startReply;
    }
}
