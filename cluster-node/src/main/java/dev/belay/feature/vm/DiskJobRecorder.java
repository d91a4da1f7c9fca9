package dev.belay.feature.vm;

import dev.belay.admin.EntityRequests;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.time.Instant;

/**
 * Records a running {@link DiskJob}, such as a backup, in the VM's state. Planned changes to the VM
 * then wait for the job.
 */
public record DiskJobRecorder(EntityRequests entities) {
    /**
     * The guest's file systems may stay frozen until the job is recorded. This timeout keeps the
     * freeze short.
     */
    private static final Duration RECORD_TIMEOUT = Duration.ofSeconds(2);

    /**
     * Records the job if {@code startReply} reports success, and returns that reply unchanged. If
     * recording fails, the job keeps running, but a change to the VM may abort the job.
     *
     * <p>The request to record the job appears in the audit log as "HoldDisks".
     *
     * @param replicaId the VM instance on which the job runs
     */
    public <T> Reply<T> recordIfStarted(
            Reply<T> startReply, DiskJob.Kind kind, ReplicaId replicaId) {
        if (!(startReply instanceof Reply.Done)) {
            return startReply;
        }
        var now = Instant.now();
        var request = new VmInput.BeginDiskJob(new DiskJob(kind, replicaId, now));
        try {
            HandlerGroup.await(
                    entities.request(
                            replicaId.vm(),
                            request,
                            new AuditRecord(now, "Belay", "", "", "HoldDisks")),
                    RECORD_TIMEOUT);
        } catch (RuntimeException _) {
            // The job continues without being recorded.
        }
        return startReply;
    }
}
