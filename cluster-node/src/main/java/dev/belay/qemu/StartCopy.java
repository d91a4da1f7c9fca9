package dev.belay.qemu;

import dev.belay.backup.LocalBackups;
import dev.belay.decision.Past;
import dev.belay.decision.cluster.Transfer;
import dev.belay.model.ByteCount;
import dev.belay.model.Epoch;
import dev.belay.model.VmSpec;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.BulkQueue.Urgency;
import dev.belay.qemu.disk.CopyWatch;
import dev.belay.qemu.disk.DiskFiles;
import java.io.IOException;
import java.util.Optional;

/** Queues, reports and cancels the disk copies and overlay merges of one start. Thread-safe. */
final class StartCopy implements CopyWatch {
    private final BulkQueue queue;
    private final VmSpec spec;
    private final Runnable checkCanceled;
    private volatile Optional<Transfer> transfer = Optional.empty();
    private volatile boolean mayWait;

    StartCopy(BulkQueue queue, VmSpec spec, Runnable checkCanceled) {
        this.queue = queue;
        this.spec = spec;
        this.checkCanceled = checkCanceled;
    }

    /** Prepares the disks. A VM that has run before may be failing over, so it is never queued. */
    void prepare(DiskFiles disks, Epoch epoch, Past past) throws IOException {
        mayWait = !past.ran();
        try {
            disks.prepare(spec, epoch, past, this);
        } finally {
            transfer = Optional.empty();
        }
    }

    Optional<Transfer> transfer() {
        return transfer;
    }

    @Override
    public void check() {
        checkCanceled.run();
        if (transfer.isEmpty()) {
            transfer = Optional.of(Transfer.of(0, 0));
        }
    }

    @Override
    public void progress(ByteCount bytes) {
        transfer = Optional.of(Transfer.of(bytes.done(), bytes.total()));
    }

    @Override
    public void whenAdmitted(long bytes, Waiting.Step copy) throws IOException {
        if (mayWait) {
            admission(queue, spec.priority(), "disk copies").run(bytes, this::waitFor, copy);
        } else {
            copy.take();
        }
    }

    /** Queues large work that a VM needs in order to start. */
    static LocalBackups.Admission admission(BulkQueue queue, int priority, String name) {
        return (bytes, whileWaiting, work) -> {
            try (var _ = queue.enterIfLarge(bytes, Urgency.START, priority, name, whileWaiting)) {
                work.take();
            }
        };
    }

    private void waitFor(String others) {
        checkCanceled.run();
        transfer = Optional.of(Transfer.queued(others));
    }
}
