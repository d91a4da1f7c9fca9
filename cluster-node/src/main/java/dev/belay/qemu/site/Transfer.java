package dev.belay.qemu.site;

import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/** Makes a snapshot at the source the standby's newest point. All methods block. */
public final class Transfer {
    /** The guests of the standby's server need the space more. */
    private static final long RESERVE_BYTES = 1L << 30;

    /** Each transfer also compares a part of the disks, so that all is compared in this time. */
    private static final Duration RECHECK_PERIOD = Duration.ofDays(7);

    private static final int MIN_BATCH_BYTES = 128 * 1024;
    private static final Duration QUICK_CALL = Duration.ofSeconds(1);
    private static final Duration SLOW_CALL = Duration.ofSeconds(4);

    private final StandbyFiles files;
    private final Source source;
    private final String session;
    private final ToLongFunction<Path> freeBytes;
    private final List<String> comparedDisks = new ArrayList<>();
    private int batchBytes = 4 * MIN_BATCH_BYTES;

    /** The server with the snapshot. */
    public interface Source {
        /** Returns the answer without its compression. */
        byte[] call(TransferRequest request) throws IOException;
    }

    public Transfer(
            StandbyFiles files, Source source, String session, ToLongFunction<Path> freeBytes) {
        this.files = files;
        this.source = source;
        this.session = session;
        this.freeBytes = freeBytes;
    }

    /** Returns the disks that were compared in full, because their changes were not known. */
    public List<String> run(Point point, Duration interval, IntConsumer onPercent)
            throws IOException {
        files.requireDisks();
        var last = files.point();
        var work = files.workDirectory();
        double totalBytes = point.disks().stream().mapToDouble(TransferRequest.Disk::bytes).sum();
        long doneBytes = 0;
        long growthBytes = 0;
        for (var disk : point.disks()) {
            long before = doneBytes;
            var layers = files.openLayers(disk.name());
            try {
                growthBytes +=
                        new DiskUpdate(this, disk, layers, work)
                                .run(
                                        last.flatMap(known -> known.disk(disk.name())),
                                        last.map(known ->
                                                        chunksToRecheck(
                                                                disk.bytes(),
                                                                known.takenAt(),
                                                                point.takenAt(),
                                                                interval))
                                                .orElseGet(BitSet::new),
                                        fraction ->
                                                onPercent.accept(
                                                        (int)
                                                                (100
                                                                        * (before
                                                                                + fraction
                                                                                        * disk
                                                                                                .bytes())
                                                                        / totalBytes)));
            } finally {
                for (var layer : layers) {
                    layer.close();
                }
            }
            doneBytes += disk.bytes();
        }
        // A point that cannot be applied would keep a takeover from using the previous one.
        if (growthBytes > 0) {
            requireSpace(growthBytes);
        }
        files.commit(point);
        return List.copyOf(comparedDisks);
    }

    /**
     * The clock selects the part. After an outage, catching up matters more than what was missed.
     */
    static BitSet chunksToRecheck(long diskBytes, Instant last, Instant now, Duration interval) {
        long count = Math.ceilDiv(diskBytes, DiskChecksums.chunkSize(diskBytes));
        long end = now.getEpochSecond() * count / RECHECK_PERIOD.toSeconds();
        long from =
                Math.max(last.getEpochSecond(), now.getEpochSecond() - 2 * interval.toSeconds())
                        * count
                        / RECHECK_PERIOD.toSeconds();
        var chunks = new BitSet();
        LongStream.range(from, end)
                .limit(count)
                .forEach(position -> chunks.set((int) (position % count)));
        return chunks;
    }

    String session() {
        return session;
    }

    int batchBytes() {
        return batchBytes;
    }

    /** Fits the batches to the link, so that a slow one causes no timeout. */
    byte[] call(TransferRequest request) throws IOException {
        var startedAt = TimeMark.now();
        var answer = source.call(request);
        if (startedAt.isOlderThan(SLOW_CALL)) {
            batchBytes = Math.max(MIN_BATCH_BYTES, batchBytes / 2);
        } else if (!startedAt.isOlderThan(QUICK_CALL) && answer.length >= batchBytes) {
            batchBytes = Math.min(TransferRequest.MAX_BATCH_BYTES, batchBytes * 2);
        }
        return answer;
    }

    void onFullComparison(String disk) {
        comparedDisks.add(disk);
    }

    void requireSpace(long growthBytes) throws IOException {
        requireSpace(freeBytes.applyAsLong(files.directory()), growthBytes);
    }

    static void requireSpace(long freeBytes, long growthBytes) throws IOException {
        if (freeBytes < RESERVE_BYTES + growthBytes) {
            throw new IOException(
                    "The standby's server has too little free disk space: %d MiB are left, and %d MiB must stay free"
                            .formatted(freeBytes >> 20, (RESERVE_BYTES + growthBytes) >> 20));
        }
    }
}
