package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import java.time.Duration;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Asked;
import dev.belay.entity.Reply;
import dev.belay.model.RunRight;
import java.time.Instant;

/** Tells a VM's entity about a {@link DiskJob}, so that planned changes wait for it. */
public record DiskHold(ClusterReader reader, EntityRequests entities) {
    private static final int SINCE = 4;

    /** The guest's file systems may be frozen meanwhile. */
    private static final Duration MAX_WAIT = Duration.ofSeconds(2);

    /**
     * Passes on a server's answer once its job is recorded. If that fails, the job still runs, and
     * reports it if a change ends it.
     */
    public <T> Reply<T> after(Reply<T> begun, DiskJob.Kind kind, RunRight copy) {
        if (!(begun instanceof Reply.Done) || reader.versionRefusal(SINCE).isPresent()) {
            return begun;
        }
        var now = Instant.now();
        var hold = new VmInput.HoldDisks(new DiskJob(kind, copy, now));
        try {
            Handlers.await(
                    entities.request(copy.vm(), hold, new Asked(now, "Belay", "", "", "HoldDisks")),
                    MAX_WAIT);
        } catch (RuntimeException _) {
            // The job runs without the hold.
        }
        return begun;
    }
}
