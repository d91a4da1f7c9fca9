package dev.belay.qemu.mirror;

import dev.belay.decision.replica.SyncRate;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncThrottle;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/**
 * Applies a {@link SyncThrottle} to the block jobs of one sync. QEMU limits only the copying of
 * existing data, not the guest's writes.
 */
final class BlockJobLimits {
    /** QEMU sleeps after each buffer. A longer sleep could be mistaken for a stalled sync. */
    private static final int MAX_SLEEP_SECONDS = 4;

    private final PairQmp qmp;
    private final SyncThrottle throttle;
    private final long bufferBytes;
    private long jobSpeed;

    BlockJobLimits(PairQmp qmp, SyncThrottle throttle, int diskCount) {
        this.qmp = qmp;
        this.throttle = throttle;
        this.bufferBytes = throttle.bufferBytes();
        this.jobSpeed = speedPerJob(diskCount);
    }

    /** Returns the initial arguments for {@code blockdev-mirror}. */
    ObjectNode mirrorArguments() {
        return QmpClient.arguments().put("speed", jobSpeed).put("buf-size", bufferBytes);
    }

    /** Returns the initial arguments for {@code blockdev-backup}, which has no buffer size. */
    ObjectNode backupArguments() {
        var arguments = QmpClient.arguments().put("speed", jobSpeed);
        if (bufferBytes < SyncThrottle.MAX_BUFFER_BYTES) {
            arguments
                    .putObject("x-perf")
                    .put("max-chunk", SyncThrottle.MIN_BUFFER_BYTES)
                    .put("max-workers", bufferBytes / SyncThrottle.MIN_BUFFER_BYTES);
        }
        return arguments;
    }

    /** Divides the current limit among the jobs that are still copying. */
    void adjust(long copiedBytes, List<String> copyingJobIds) {
        throttle.recordProgress(copiedBytes);
        long newSpeed = speedPerJob(copyingJobIds.size());
        if (newSpeed != jobSpeed) {
            jobSpeed = newSpeed;
            setSpeed(copyingJobIds, newSpeed);
        }
    }

    /** Lifts the limit, so that no job sleeps while a paused guest waits for it to end. */
    void lift(List<String> jobIds) {
        setSpeed(jobIds, SyncRate.UNLIMITED);
    }

    private long speedPerJob(int jobCount) {
        return throttle.limit() == SyncRate.UNLIMITED
                ? SyncRate.UNLIMITED
                : Math.max(
                        throttle.limit() / Math.max(1, jobCount), bufferBytes / MAX_SLEEP_SECONDS);
    }

    private void setSpeed(List<String> jobIds, long speed) {
        for (var jobId : jobIds) {
            // QEMU refuses this if the job has just ended.
            qmp.tryRun(
                    "block-job-set-speed",
                    QmpClient.arguments().put("device", jobId).put("speed", speed),
                    PairQmp.DEFAULT_TIMEOUT);
        }
    }
}
