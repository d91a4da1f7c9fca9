package dev.belay.qemu.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32;

/**
 * Reads and writes a change map, in a local file or through NBD. See {@code
 * docs/developer/change-maps.md}. A read throws if it finds damage. All methods block.
 */
@SuppressWarnings("ByteBufferBackingArray") // Every buffer that is written comes from allocate().
public record ChangeMapFormat(BlockDevice file) {
    // changes.c repeats these four numbers.
    static final int WARM_GENERATIONS = 4;
    static final int MARKS_OFFSET = 20480;
    private static final int INCOMPLETE_OFFSET = 512;
    private static final int HEADER_INDEX = 1 << 18;

    private static final int SECTOR_BYTES = 512;
    private static final int SYNC_POINT_OFFSET = 1024;
    private static final int HISTORY_OFFSET = 4096;
    private static final int MARK_BYTES = 8;
    private static final int MARKS_PER_READ = 8192;
    private static final int MAX_TIMELINES = 1000;
    private static final long MIN_REGION_BYTES = 64L << 20;
    private static final long MIN_REGION_CHUNKS = 64;

    /** Identifies the disk file that a map describes. */
    record DiskIdentity(long inode, long createdNanos, long size) {}

    /**
     * Everything in a map except for the marks.
     *
     * @param timelines the latest point of each timeline, newest first
     */
    public record Header(long device, DiskIdentity disk, List<ChangePoint> timelines) {
        public ChangePoint current() {
            return timelines.getFirst();
        }

        ChangePoint timelineStart() {
            return new ChangePoint(
                    current().timeline(),
                    timelines.size() > 1 ? timelines.get(1).generation() + 1 : 1);
        }

        public boolean hasTimelineOf(ChangePoint point) {
            return contains(new ChangePoint(point.timeline(), 0));
        }

        public boolean contains(ChangePoint point) {
            return timelines.stream()
                    .anyMatch(latest ->
                            latest.timeline() == point.timeline()
                                    && latest.generation() >= point.generation());
        }

        long chunkBytes() {
            return DiskChecksums.chunkSize(disk.size());
        }

        int chunkCount() {
            return (int) Math.ceilDiv(disk.size(), chunkBytes());
        }

        int chunksPerRegion() {
            return (int) Math.max(MIN_REGION_CHUNKS, MIN_REGION_BYTES / chunkBytes());
        }
    }

    interface MarkVisitor {
        void visit(int chunk, int generation);
    }

    public Header readHeader() throws IOException {
        var state = read(0, 2 * SECTOR_BYTES);
        var history = read(HISTORY_OFFSET, MARKS_OFFSET - HISTORY_OFFSET);
        if (!hasValidChecksum(history)
                || !hasValidChecksum(state.slice(0, SECTOR_BYTES).order(ByteOrder.LITTLE_ENDIAN))) {
            throw damaged();
        }
        if (state.get(INCOMPLETE_OFFSET) != 0) {
            throw new IOException("the change map has missed a write");
        }
        int generation = state.getInt();
        long device = state.position(3 * MARK_BYTES).getLong();
        var disk = new DiskIdentity(state.getLong(), state.getLong(), state.getLong());
        var timelines = new ArrayList<>(List.of(new ChangePoint(state.getLong(), generation)));
        if (disk.size() <= 0 || history.getLong() != timelines.getFirst().timeline()) {
            throw damaged();
        }
        for (int count = Math.min(history.getInt(), MAX_TIMELINES); count > 0; count--) {
            timelines.add(getPoint(history));
        }
        return new Header(device, disk, timelines);
    }

    void writeHeader(Header header) throws IOException {
        var earlier = header.timelines().stream().skip(1).limit(MAX_TIMELINES).toList();
        var history =
                allocate(MARKS_OFFSET - HISTORY_OFFSET)
                        .putLong(header.current().timeline())
                        .putInt(earlier.size());
        earlier.forEach(point -> putPoint(history, point));
        file.write(HISTORY_OFFSET, withChecksum(history));
        writeGeneration(header, header.current().generation());
    }

    /** Writes a single sector, so that a power cut leaves either the old or the new generation. */
    void writeGeneration(Header header, int generation) throws IOException {
        var state = allocate(SECTOR_BYTES);
        putChecked(state, generation, HEADER_INDEX);
        putChecked(state, Long.numberOfTrailingZeros(header.chunkBytes()), HEADER_INDEX);
        putChecked(state, Integer.numberOfTrailingZeros(header.chunksPerRegion()), HEADER_INDEX);
        state.putLong(header.device())
                .putLong(header.disk().inode())
                .putLong(header.disk().createdNanos())
                .putLong(header.disk().size())
                .putLong(header.current().timeline());
        file.write(0, withChecksum(state));
    }

    public Optional<SyncPoint> readSyncPoint() throws IOException {
        var sector = read(SYNC_POINT_OFFSET, SECTOR_BYTES);
        return hasValidChecksum(sector)
                ? Optional.of(new SyncPoint(getPoint(sector), getPoint(sector)))
                : Optional.empty();
    }

    public void writeSyncPoint(SyncPoint point) throws IOException {
        var sector = allocate(SECTOR_BYTES);
        putPoint(sector, point.local());
        putPoint(sector, point.peer());
        file.write(SYNC_POINT_OFFSET, withChecksum(sector));
        file.flush();
    }

    /** Returns the chunks that may have changed, or throws if the map cannot tell. */
    public ChunkSet changesSince(ChangePoint point) throws IOException {
        var header = readHeader();
        var chunks = new BitSet();
        readMarks(
                header,
                (chunk, generation) -> {
                    if (generation >= point.generation()) {
                        chunks.set(chunk);
                    }
                });
        // The header is read again, because the map may have been reset meanwhile.
        if (!readHeader().contains(point)) {
            throw new IOException("the change map was reset or rolled back");
        }
        return new ChunkSet(header.disk().size(), chunks);
    }

    int latestMark(Header header) throws IOException {
        var generations = new IntSummaryStatistics();
        readMarks(header, (_, generation) -> generations.accept(generation));
        return generations.getMax();
    }

    void readMarks(Header header, MarkVisitor visitor) throws IOException {
        int chunkCount = header.chunkCount();
        for (int first = 0; first < chunkCount; first += MARKS_PER_READ) {
            int count = Math.min(MARKS_PER_READ, chunkCount - first);
            var marks = read(markOffset(first), paddedBytes(count));
            for (int chunk = first; chunk < first + count; chunk++) {
                int generation = marks.getInt();
                if (marks.getInt() != check(generation, chunk) || generation < 0) {
                    throw damaged();
                }
                visitor.visit(chunk, generation);
            }
        }
    }

    void fillRegion(Header header, int region, int generation) throws IOException {
        int first = region * header.chunksPerRegion();
        var marks = allocate(paddedBytes(header.chunksPerRegion()));
        for (int chunk = first; marks.hasRemaining(); chunk++) {
            putChecked(marks, generation, chunk);
        }
        file.write(markOffset(first), marks.array());
    }

    void writeMark(int chunk, int generation) throws IOException {
        var mark = allocate(MARK_BYTES);
        putChecked(mark, generation, chunk);
        file.write(markOffset(chunk), mark.array());
    }

    private static long markOffset(int chunk) {
        return MARKS_OFFSET + (long) chunk * MARK_BYTES;
    }

    private static int paddedBytes(int markCount) {
        return Math.ceilDiv(markCount * MARK_BYTES, SECTOR_BYTES) * SECTOR_BYTES;
    }

    /** Depends on the index, so that zeroed and misplaced sectors are detected. */
    private static int check(int value, int index) {
        return ~(value * 0x9e3779b1 + index);
    }

    private static void putChecked(ByteBuffer buffer, int value, int index) {
        buffer.putInt(value).putInt(check(value, index));
    }

    private static ChangePoint getPoint(ByteBuffer buffer) {
        return new ChangePoint(buffer.getLong(), buffer.getInt());
    }

    private static void putPoint(ByteBuffer buffer, ChangePoint point) {
        buffer.putLong(point.timeline()).putInt(point.generation());
    }

    private static byte[] withChecksum(ByteBuffer block) {
        return block.putInt(block.capacity() - Integer.BYTES, checksum(block)).array();
    }

    private static boolean hasValidChecksum(ByteBuffer block) {
        return block.getInt(block.capacity() - Integer.BYTES) == checksum(block);
    }

    private static int checksum(ByteBuffer block) {
        var crc = new CRC32();
        crc.update(block.slice(0, block.capacity() - Integer.BYTES));
        return (int) crc.getValue();
    }

    private ByteBuffer read(long offset, int length) throws IOException {
        return ByteBuffer.wrap(file.read(offset, length)).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static ByteBuffer allocate(int length) {
        return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static IOException damaged() {
        return new IOException("the change map is damaged");
    }
}
