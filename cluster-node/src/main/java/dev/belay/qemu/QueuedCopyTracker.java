package dev.belay.qemu;

import dev.belay.backup.LocalBackupStore;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.ByteProgress;
import dev.belay.model.Epoch;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.BulkQueue.Urgency;
import dev.belay.qemu.disk.CopyMonitor;
import dev.belay.qemu.disk.DiskFiles;
import java.io.IOException;
import java.util.Optional;

/**
 * Tracks the slow disk operations of one VM start, such as copying an image or merging an overlay.
 * It queues them, reports their progress and lets them be canceled. Thread-safe.
 */
final class QueuedCopyTracker implements CopyMonitor {
    private final BulkQueue queue;
    private final VmSpec spec;
    private final Runnable cancellationCheck;
    private volatile Optional<TransferProgress> progress = Optional.empty();
    private volatile boolean mayBeQueued;

    QueuedCopyTracker(BulkQueue queue, VmSpec spec, Runnable cancellationCheck) {
        this.queue = queue;
        this.spec = spec;
        this.cancellationCheck = cancellationCheck;
    }

    /**
     * Prepares the VM's disks. Copy operations wait in the {@code BulkQueue} only on the VM's first
     * start. Any later start could be a failover, which must not be delayed.
     */
    void prepareDisks(DiskFiles disks, Epoch epoch, DiskHistory history) throws IOException {
        mayBeQueued = !history.hasVmRun();
        try {
            disks.prepareForStart(spec, epoch, history, this);
        } finally {
            progress = Optional.empty();
        }
    }

    Optional<TransferProgress> progress() {
        return progress;
    }

    @Override
    public void checkCanceled() {
        cancellationCheck.run();
        if (progress.isEmpty()) {
            progress = Optional.of(TransferProgress.of(0, 0));
        }
    }

    @Override
    public void onProgress(ByteProgress copied) {
        progress = Optional.of(TransferProgress.of(copied.doneBytes(), copied.totalBytes()));
    }

    @Override
    public void runWhenCopySlotIsFree(long bytes, Await.Step copy) throws IOException {
        if (mayBeQueued) {
            admissionControl(queue, spec.priority(), "disk copies")
                    .run(bytes, this::onWaiting, copy);
        } else {
            copy.run();
        }
    }

    /**
     * Returns an admission policy that runs small jobs immediately. Large jobs are queued with the
     * same urgency as a VM start.
     */
    static LocalBackupStore.AdmissionControl admissionControl(
            BulkQueue queue, int priority, String jobDescription) {
        return (bytes, whileWaiting, work) -> {
            try (var _ =
                    queue.acquireIfLarge(
                            bytes, Urgency.START, priority, jobDescription, whileWaiting)) {
                work.run();
            }
        };
    }

    private void onWaiting(String jobsAhead) {
        cancellationCheck.run();
        progress = Optional.of(TransferProgress.queued(jobsAhead));
    }
}
