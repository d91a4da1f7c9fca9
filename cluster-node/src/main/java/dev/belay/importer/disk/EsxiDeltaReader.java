package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.util.Arrays;
import java.util.function.DoubleConsumer;

/**
 * Reads the changes in an ESXi snapshot (vmfsSparse or seSparse). QEMU can read both formats, but
 * is too slow: it copies the whole disk one grain (allocation unit) at a time, and a grain is only
 * 512 bytes or 4 KiB.
 *
 * <p>In both formats, a directory points to tables, and each table points to 4096 grains.
 */
final class EsxiDeltaReader {
    private static final long SECTOR_BYTES = 512;
    private static final int GRAINS_PER_TABLE = 4096;
    private static final int DIRECTORY_BATCH_ENTRIES = 4096;
    private static final int VMFS_SPARSE_MAGIC = 0x44574f43;
    private static final long SE_SPARSE_MAGIC = 0xcafebabeL;
    private static final long MAX_SECTORS = 1L << 38;

    // Sentinel file offsets: the table or grain is unchanged from the parent disk, or contains only
    // zeros.
    private static final long IN_PARENT = -1;
    private static final long ZEROS = -2;

    private final FileChannel file;
    private final String displayName;
    private final boolean isSeSparse;
    private final int entryBytes;
    private final int grainBytes;
    private final long virtualSize;
    private final long directoryStart;
    private final long tablesStart;
    private final long grainsStart;
    private final long tableCount;

    EsxiDeltaReader(FileChannel file, String displayName) throws IOException {
        this.file = file;
        this.displayName = displayName;
        var header = read(0, ByteBuffer.allocate((int) SECTOR_BYTES));
        isSeSparse = header.getLong(0) == SE_SPARSE_MAGIC;
        entryBytes = isSeSparse ? Long.BYTES : Integer.BYTES;
        virtualSize = sectorsToBytes(readField(header, isSeSparse ? 16 : 12));
        long declaredGrainBytes = sectorsToBytes(readField(header, isSeSparse ? 24 : 16));
        directoryStart = sectorsToBytes(readField(header, isSeSparse ? 128 : 20));
        long directoryEntries =
                isSeSparse
                        ? sectorsToBytes(readField(header, 136)) / entryBytes
                        : readField(header, 24);
        tablesStart = isSeSparse ? sectorsToBytes(readField(header, 144)) : 0;
        grainsStart = isSeSparse ? sectorsToBytes(readField(header, 192)) : 0;
        if ((!isSeSparse && header.getInt(0) != VMFS_SPARSE_MAGIC)
                || declaredGrainBytes == 0
                || declaredGrainBytes > RawDiskWriter.CHUNK_BYTES) {
            throw damagedFileError("its header is invalid");
        }
        grainBytes = (int) declaredGrainBytes;
        tableCount = Math.ceilDiv(virtualSize, declaredGrainBytes * GRAINS_PER_TABLE);
        if (directoryEntries < tableCount) {
            throw damagedFileError("its grain directory is too short");
        }
    }

    /** Passes each changed range of the disk to the sink. */
    void copyChanges(VhdxReader.Sink sink, DoubleConsumer progress) throws IOException {
        var directoryBatch = ByteBuffer.allocate(DIRECTORY_BATCH_ENTRIES * entryBytes);
        var table = ByteBuffer.allocate(GRAINS_PER_TABLE * entryBytes);
        var buffer = new byte[RawDiskWriter.CHUNK_BYTES];
        for (long batchStart = 0; batchStart < tableCount; batchStart += DIRECTORY_BATCH_ENTRIES) {
            int batchSize = (int) Math.min(DIRECTORY_BATCH_ENTRIES, tableCount - batchStart);
            read(
                    directoryStart + batchStart * entryBytes,
                    directoryBatch.clear().limit(batchSize * entryBytes));
            for (int i = 0; i < batchSize; i++) {
                long fileOffset = tableFileOffset(readField(directoryBatch, i * entryBytes));
                if (fileOffset != IN_PARENT) {
                    copyGrains(
                            read(fileOffset, table.clear()),
                            (batchStart + i) * GRAINS_PER_TABLE * grainBytes,
                            buffer,
                            sink);
                    progress.accept((double) (batchStart + i + 1) / tableCount);
                }
            }
        }
    }

    /**
     * Copies the grains of one table. Consecutive grains are copied together if they are also
     * adjacent in the file.
     */
    private void copyGrains(
            ByteBuffer table, long tableDiskOffset, byte[] buffer, VhdxReader.Sink sink)
            throws IOException {
        long grainCount =
                Math.min(GRAINS_PER_TABLE, Math.ceilDiv(virtualSize - tableDiskOffset, grainBytes));
        int nextGrain = 0;
        while (nextGrain < grainCount) {
            long diskOffset = tableDiskOffset + (long) nextGrain * grainBytes;
            long fileOffset = grainFileOffset(table, nextGrain++);
            if (fileOffset == IN_PARENT) {
                continue;
            }
            int length = grainBytes;
            while (nextGrain < grainCount
                    && length + grainBytes <= buffer.length
                    && grainFileOffset(table, nextGrain)
                            == (fileOffset == ZEROS ? ZEROS : fileOffset + length)) {
                length += grainBytes;
                nextGrain++;
            }
            length = (int) Math.min(length, virtualSize - diskOffset);
            if (fileOffset == ZEROS) {
                Arrays.fill(buffer, 0, length, (byte) 0);
            } else {
                read(fileOffset, ByteBuffer.wrap(buffer, 0, length));
            }
            sink.write(diskOffset, buffer, length);
        }
    }

    private long tableFileOffset(long entry) {
        if (entry == 0) {
            return IN_PARENT;
        }
        if (!isSeSparse) {
            return sectorsToBytes(entry);
        }
        if ((entry >>> 32) != 0x1000_0000) {
            throw damagedFileError("its grain directory is invalid");
        }
        return tablesStart + (entry & 0xffff_ffffL) * GRAINS_PER_TABLE * entryBytes;
    }

    private long grainFileOffset(ByteBuffer table, int index) {
        long entry = readField(table, index * entryBytes);
        if (entry == 0) {
            return IN_PARENT;
        }
        if (!isSeSparse) {
            // No grain can start at sector 1, which is in the header, so the format uses 1 to mean
            // a zeroed grain.
            return entry == 1 ? ZEROS : sectorsToBytes(entry);
        }
        // The top 4 bits are the state: 1 is unmapped, 2 is zeroed and 3 is allocated. The grain's
        // number follows, with its low 12 bits first.
        long state = entry >>> 60;
        long grainNumber = ((entry & 0xffff_ffff_ffffL) << 12) | ((entry >>> 48) & 0xfff);
        if (state == 1 || state == 2) {
            return ZEROS;
        }
        if (state != 3 || grainNumber > MAX_SECTORS) {
            throw damagedFileError("a grain table is invalid");
        }
        return grainsStart + grainNumber * grainBytes;
    }

    private long readField(ByteBuffer bytes, int offset) {
        return isSeSparse ? bytes.getLong(offset) : Integer.toUnsignedLong(bytes.getInt(offset));
    }

    private long sectorsToBytes(long sectors) {
        if (sectors < 0 || sectors > MAX_SECTORS) {
            throw damagedFileError("its header is invalid");
        }
        return sectors * SECTOR_BYTES;
    }

    private ByteBuffer read(long offset, ByteBuffer buffer) throws IOException {
        while (buffer.hasRemaining()) {
            if (file.read(buffer, offset + buffer.position()) < 0) {
                throw damagedFileError("it refers to data beyond its end");
            }
        }
        return buffer.order(ByteOrder.LITTLE_ENDIAN);
    }

    private ImportException damagedFileError(String reason) {
        return new ImportException(
                "%s is truncated or damaged: %s.".formatted(displayName, reason),
                "Export or copy it again.");
    }
}
