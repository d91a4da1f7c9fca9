package dev.belay.qemu.pair;

import dev.belay.decision.DiskPosition;
import dev.belay.decision.DiskRange;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * Runs a {@link DiskVerification} in short slices, and rests between them. The rest is a multiple
 * of the slice's duration, so the comparison takes a fixed share of any drive's time, and a busy
 * drive slows it down. All methods block.
 */
public final class ThrottledComparison {
    /** Even a guest that got no I/O at all during a slice would keep 97% of its speed. */
    private static final int REST_FACTOR = 31;

    /** Each report is an event in the cluster log, and a disk may differ everywhere. */
    private static final Duration MIN_REPORT_INTERVAL = Duration.ofMinutes(5);

    private static final Duration TARGET_DURATION = Duration.ofMillis(250);
    private static final long FIRST_SLICE_BYTES = 16L << 20;

    /** Holes take no time, so this limits the first slice with data after them. */
    private static final long MAX_SLICE_BYTES = 512L << 20;

    private final DiskVerification verification;
    private final BulkQueue queue;
    private final BooleanSupplier shouldYield;
    private long sliceBytes = FIRST_SLICE_BYTES;

    /**
     * Creates a comparison without starting it.
     *
     * @param shouldYield ends the comparison early, keeping what it has done
     */
    public ThrottledComparison(
            DiskVerification verification, BulkQueue queue, BooleanSupplier shouldYield) {
        this.verification = verification;
        this.queue = queue;
        this.shouldYield = shouldYield;
    }

    /**
     * Compares from this position until the end, the time limit, or findings that are due.
     *
     * @return where to go on, or empty at the end of the last disk
     */
    public Optional<DiskPosition> run(VmSpec spec, DiskPosition from, Duration timeLimit)
            throws IOException {
        var deadline = TimeMark.after(timeLimit);
        var reportBy = TimeMark.after(MIN_REPORT_INTERVAL);
        var rest = Duration.ZERO;
        var disks =
                spec.mirroredDiskIndexes().stream()
                        .map(index -> spec.disks().get(index).name())
                        .sorted()
                        .toList();
        for (var disk : disks) {
            long size = verification.sizeOf(disk);
            long chunkBytes = DiskChecksums.chunkSize(size);
            long offset =
                    disk.compareTo(from.disk()) < 0
                            ? size
                            : disk.equals(from.disk())
                                    ? from.offset() / chunkBytes * chunkBytes
                                    : 0;
            while (offset < size) {
                if (!rest(rest)
                        || deadline.hasPassed()
                        || (reportBy.hasPassed() && !verification.findings().isEmpty())) {
                    return Optional.of(new DiskPosition(disk, offset));
                }
                long length =
                        Math.min(size - offset, Math.ceilDiv(sliceBytes, chunkBytes) * chunkBytes);
                var began = TimeMark.now();
                verification.compare(new DiskRange(disk, offset, length), queue);
                var elapsed = began.elapsed();
                rest = elapsed.multipliedBy(REST_FACTOR);
                sliceBytes = nextSliceBytes(sliceBytes, elapsed);
                offset += length;
            }
        }
        boolean _ = rest(verification.findings().isEmpty() ? rest : Duration.ZERO);
        return Optional.empty();
    }

    static long nextSliceBytes(long bytes, Duration elapsed) {
        long fitting = bytes * TARGET_DURATION.toMillis() / Math.max(1, elapsed.toMillis());
        return Math.clamp(fitting, 1L << 20, Math.min(2 * bytes, MAX_SLICE_BYTES));
    }

    /** Returns false if the comparison has to yield. */
    private boolean rest(Duration duration) {
        return !Await.until(
                duration,
                100,
                () -> {
                    verification.checkNotAborted();
                    return shouldYield.getAsBoolean();
                });
    }
}
