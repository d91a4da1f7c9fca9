package dev.belay.qemu.site;

import dev.belay.os.SparseFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/**
 * One disk's file in a standby's directory. In a redo directory, a second file has a mask for each
 * piece, of the blocks that replace those of the layers below. All methods block.
 */
final class DiskLayer implements Closeable {
    private static final int MASK_BYTES = Short.BYTES;
    private static final int MASKS_PER_PAGE = 2048;

    /** Flushing gigabytes at once would stall the drive for this server's own guests. */
    private static final long MAX_UNFLUSHED_BYTES = 32 << 20;

    private final Path file;
    private final FileChannel data;
    private final Optional<FileChannel> masks;
    private long unflushedBytes;
    private boolean hasFlushFailed;

    /** Creates the files if they are missing. */
    DiskLayer(Path directory, String disk, boolean isRedo) throws IOException {
        file = fileOf(directory, disk);
        data = open(file);
        try {
            masks = isRedo ? Optional.of(open(maskFile())) : Optional.empty();
        } catch (IOException e) {
            data.close();
            throw e;
        }
    }

    static Path fileOf(Path directory, String disk) {
        return directory.resolve(disk + ".raw");
    }

    private Path maskFile() {
        return Path.of(file + ".mask");
    }

    private static FileChannel open(Path path) throws IOException {
        return FileChannel.open(
                path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    /** Overwrites those blocks of the piece that this layer has. */
    void readInto(int piece, byte[] content) throws IOException {
        int mask = maskOf(piece);
        for (var run : runsOf(mask)) {
            read(
                    data,
                    ByteBuffer.wrap(content, run.from, run.length),
                    Pieces.offsetOf(piece) + run.from);
        }
    }

    int maskOf(int piece) throws IOException {
        if (masks.isEmpty()) {
            return Pieces.ALL_BLOCKS;
        }
        var mask = ByteBuffer.allocate(MASK_BYTES);
        read(masks.get(), mask, (long) piece * MASK_BYTES);
        return mask.getChar(0);
    }

    void write(int piece, int mask, byte[] content) throws IOException {
        int zeros = mask & Pieces.zeroBlocks(content);
        long offset = Pieces.offsetOf(piece);
        for (var run : runsOf(mask & ~zeros)) {
            write(data, ByteBuffer.wrap(content, run.from, run.length), offset + run.from);
        }
        for (var run : runsOf(zeros)) {
            if (!SparseFile.punchHole(file, offset + run.from, run.length)) {
                write(data, ByteBuffer.wrap(content, run.from, run.length), offset + run.from);
            }
        }
        if (masks.isPresent()) {
            write(
                    masks.get(),
                    ByteBuffer.allocate(MASK_BYTES).putChar(0, (char) (maskOf(piece) | mask)),
                    (long) piece * MASK_BYTES);
        }
    }

    /** Returns the chunks in which this layer may have anything but holes. */
    BitSet dataChunks(long chunkBytes) throws IOException {
        return SparseFile.dataChunks(file, chunkBytes);
    }

    /** Writes this redo layer's blocks to another layer, and flushes them. */
    void copyTo(DiskLayer target) throws IOException {
        var pages = SparseFile.dataChunks(maskFile(), (long) MASKS_PER_PAGE * MASK_BYTES);
        var content = new byte[Pieces.PIECE_BYTES];
        for (int page = pages.nextSetBit(0); page >= 0; page = pages.nextSetBit(page + 1)) {
            var pageMasks = ByteBuffer.allocate(MASKS_PER_PAGE * MASK_BYTES);
            read(masks.orElseThrow(), pageMasks, (long) page * pageMasks.capacity());
            for (int index = 0; index < MASKS_PER_PAGE; index++) {
                int mask = pageMasks.getChar(index * MASK_BYTES);
                if (mask != 0) {
                    readInto(page * MASKS_PER_PAGE + index, content);
                    target.write(page * MASKS_PER_PAGE + index, mask, content);
                }
            }
        }
        target.flush();
    }

    /** After a failure, the kernel may have dropped the data, so no later flush may succeed. */
    void flush() throws IOException {
        if (hasFlushFailed) {
            throw new IOException("Cannot flush " + file);
        }
        hasFlushFailed = true;
        data.force(true);
        if (masks.isPresent()) {
            masks.get().force(true);
        }
        hasFlushFailed = false;
        unflushedBytes = 0;
    }

    private record Run(int from, int length) {}

    private static List<Run> runsOf(int mask) {
        var runs = new ArrayList<Run>();
        for (int rest = mask; rest != 0; ) {
            int first = Integer.numberOfTrailingZeros(rest);
            int count = Integer.numberOfTrailingZeros(~(rest >> first));
            runs.add(new Run(first * Pieces.BLOCK_BYTES, count * Pieces.BLOCK_BYTES));
            rest &= -1 << (first + count);
        }
        return runs;
    }

    /** Reads zeros beyond the end of the file. */
    private static void read(FileChannel channel, ByteBuffer buffer, long offset)
            throws IOException {
        long start = offset - buffer.position();
        while (buffer.hasRemaining()) {
            if (channel.read(buffer, start + buffer.position()) < 0) {
                buffer.duplicate().put(new byte[buffer.remaining()]);
                return;
            }
        }
    }

    private void write(FileChannel channel, ByteBuffer buffer, long offset) throws IOException {
        long start = offset - buffer.position();
        while (buffer.hasRemaining()) {
            unflushedBytes += channel.write(buffer, start + buffer.position());
        }
        if (unflushedBytes > MAX_UNFLUSHED_BYTES) {
            flush();
        }
    }

    @Override
    public void close() throws IOException {
        try (data) {
            if (masks.isPresent()) {
                masks.get().close();
            }
        }
    }
}
