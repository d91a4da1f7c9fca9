package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.util.Arrays;
import java.util.function.DoubleConsumer;

/**
 * Reads the changes in an ESXi snapshot (vmfsSparse or seSparse). QEMU can read both, but then
 * copies the whole disk one grain at a time, and a grain is only 512 bytes or 4 KiB.
 *
 * <p>In both formats, a directory points to tables, and each table points to 4096 grains.
 */
final class EsxiDelta {
    private static final long SECTOR = 512;
    private static final int GRAINS_PER_TABLE = 4096;
    private static final int COWD_MAGIC = 0x44574f43;
    private static final long SE_MAGIC = 0xcafebabeL;
    private static final long MAX_SECTORS = 1L << 38;

    // These stand in for the file offset of a table or grain.
    private static final long IN_PARENT = -1;
    private static final long ZEROS = -2;

    private final FileChannel file;
    private final String name;
    private final boolean isSeSparse;
    private final int entryBytes;
    private final int grainBytes;
    private final long size;
    private final long directoryStart;
    private final long tablesStart;
    private final long grainsStart;
    private final long tableCount;

    /** Reads the header. The name is for messages. */
    EsxiDelta(FileChannel file, String name) throws IOException {
        this.file = file;
        this.name = name;
        var header = read(0, ByteBuffer.allocate((int) SECTOR));
        isSeSparse = header.getLong(0) == SE_MAGIC;
        entryBytes = isSeSparse ? Long.BYTES : Integer.BYTES;
        size = bytes(field(header, isSeSparse ? 16 : 12));
        long grain = bytes(field(header, isSeSparse ? 24 : 16));
        directoryStart = bytes(field(header, isSeSparse ? 128 : 20));
        long entries = isSeSparse ? bytes(field(header, 136)) / entryBytes : field(header, 24);
        tablesStart = isSeSparse ? bytes(field(header, 144)) : 0;
        grainsStart = isSeSparse ? bytes(field(header, 192)) : 0;
        if ((!isSeSparse && header.getInt(0) != COWD_MAGIC)
                || grain == 0
                || grain > RawFile.CHUNK) {
            throw damaged("its header is invalid");
        }
        grainBytes = (int) grain;
        tableCount = Math.ceilDiv(size, grain * GRAINS_PER_TABLE);
        if (entries < tableCount) {
            throw damaged("its grain directory is too short");
        }
    }

    /** Passes on everything in which the snapshot differs from its parent. */
    void changes(Vhdx.Sink sink, DoubleConsumer progress) throws IOException {
        var directory = ByteBuffer.allocate(GRAINS_PER_TABLE * entryBytes);
        var table = ByteBuffer.allocate(GRAINS_PER_TABLE * entryBytes);
        var buffer = new byte[RawFile.CHUNK];
        for (long first = 0; first < tableCount; first += GRAINS_PER_TABLE) {
            int count = (int) Math.min(GRAINS_PER_TABLE, tableCount - first);
            read(directoryStart + first * entryBytes, directory.clear().limit(count * entryBytes));
            for (int k = 0; k < count; k++) {
                long location = tableLocation(field(directory, k * entryBytes));
                if (location != IN_PARENT) {
                    copy(
                            read(location, table.clear()),
                            (first + k) * GRAINS_PER_TABLE * grainBytes,
                            buffer,
                            sink);
                    progress.accept((double) (first + k + 1) / tableCount);
                }
            }
        }
    }

    /** Copies the grains of one table, joining those that are also adjacent in the file. */
    private void copy(ByteBuffer table, long start, byte[] buffer, Vhdx.Sink sink)
            throws IOException {
        long count = Math.min(GRAINS_PER_TABLE, Math.ceilDiv(size - start, grainBytes));
        int next = 0;
        while (next < count) {
            long offset = start + (long) next * grainBytes;
            long location = grainLocation(table, next++);
            if (location == IN_PARENT) {
                continue;
            }
            int length = grainBytes;
            while (next < count
                    && length + grainBytes <= buffer.length
                    && grainLocation(table, next)
                            == (location == ZEROS ? ZEROS : location + length)) {
                length += grainBytes;
                next++;
            }
            length = (int) Math.min(length, size - offset);
            if (location == ZEROS) {
                Arrays.fill(buffer, 0, length, (byte) 0);
            } else {
                read(location, ByteBuffer.wrap(buffer, 0, length));
            }
            sink.write(offset, buffer, length);
        }
    }

    private long tableLocation(long entry) {
        if (entry == 0) {
            return IN_PARENT;
        }
        if (!isSeSparse) {
            return bytes(entry);
        }
        if ((entry >>> 32) != 0x1000_0000) {
            throw damaged("its grain directory is invalid");
        }
        return tablesStart + (entry & 0xffff_ffffL) * GRAINS_PER_TABLE * entryBytes;
    }

    private long grainLocation(ByteBuffer table, int index) {
        long entry = field(table, index * entryBytes);
        if (entry == 0) {
            return IN_PARENT;
        }
        if (!isSeSparse) {
            // Sector 1 is part of the header, so it marks a zeroed grain.
            return entry == 1 ? ZEROS : bytes(entry);
        }
        // The top 4 bits are the state. The grain's number follows, with its low 12 bits first.
        long state = entry >>> 60;
        long number = ((entry & 0xffff_ffff_ffffL) << 12) | ((entry >>> 48) & 0xfff);
        if (state == 1 || state == 2) {
            return ZEROS;
        }
        if (state != 3 || number > MAX_SECTORS) {
            throw damaged("a grain table is invalid");
        }
        return grainsStart + number * grainBytes;
    }

    private long field(ByteBuffer bytes, int at) {
        return isSeSparse ? bytes.getLong(at) : Integer.toUnsignedLong(bytes.getInt(at));
    }

    private long bytes(long sectors) {
        if (sectors < 0 || sectors > MAX_SECTORS) {
            throw damaged("its header is invalid");
        }
        return sectors * SECTOR;
    }

    private ByteBuffer read(long offset, ByteBuffer into) throws IOException {
        while (into.hasRemaining()) {
            if (file.read(into, offset + into.position()) < 0) {
                throw damaged("it refers to data beyond its end");
            }
        }
        return into.order(ByteOrder.LITTLE_ENDIAN);
    }

    private ImportException damaged(String why) {
        return new ImportException(
                "%s is truncated or damaged: %s.".formatted(name, why), "Export or copy it again.");
    }
}
