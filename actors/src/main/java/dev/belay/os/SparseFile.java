package dev.belay.os;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.function.IntUnaryOperator;

/**
 * Finds the holes in a sparse file, allocates space for them, and clones data. This class uses
 * system calls because Java has no API for these operations.
 */
public final class SparseFile {
    private static final int SEEK_DATA = 3;

    /**
     * On ZFS, this many bytes after each SEEK_DATA result are assumed to hold data, so that fewer
     * seeks are needed. While the file is being written, each seek makes ZFS sync its pool, which
     * is slow.
     */
    private static final long ZFS_SEEK_STEP_BYTES = 1L << 30;

    private static final MethodHandle LSEEK =
            KernelCall.downcall(
                    "lseek",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT));

    private static final int O_WRONLY = 1;
    private static final int EOPNOTSUPP = 95;
    private static final int PUNCH_HOLE_AND_KEEP_SIZE = 3;
    private static final MethodHandle FALLOCATE =
            KernelCall.downcall(
                    "fallocate",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG));

    private static final long FICLONERANGE = 0x4020940d;
    private static final MethodHandle IOCTL =
            KernelCall.downcall(
                    "ioctl",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.ADDRESS),
                    Linker.Option.firstVariadicArg(2));

    private SparseFile() {}

    private interface FileOperation<T> {
        T call(int descriptor, MemorySegment callState) throws Throwable;
    }

    /**
     * Reserves space for the holes in a range. Returns false if the file system does not support
     * that.
     */
    public static boolean allocate(Path file, long offset, long length) throws IOException {
        return fallocate(file, 0, offset, length);
    }

    private static boolean fallocate(Path file, int mode, long offset, long length)
            throws IOException {
        return withOpenFile(
                file,
                O_WRONLY,
                (descriptor, callState) -> {
                    int result =
                            (int)
                                    FALLOCATE.invokeExact(
                                            callState, descriptor, mode, offset, length);
                    if (result != 0 && KernelCall.errno(callState) != EOPNOTSUPP) {
                        throw ioError(mode == 0 ? "preallocated" : "trimmed", file, callState);
                    }
                    return result == 0;
                });
    }

    /**
     * Frees a range, which then reads as zeros. Returns false if the file system cannot do that.
     */
    public static boolean punchHole(Path file, long offset, long length) throws IOException {
        return fallocate(file, PUNCH_HOLE_AND_KEEP_SIZE, offset, length);
    }

    /**
     * Returns the indexes of the chunks that contain data. On ZFS, the result may also include
     * empty chunks.
     */
    public static BitSet dataChunks(Path file, long chunkBytes) throws IOException {
        return dataChunks(file, chunkBytes, IntUnaryOperator.identity());
    }

    /**
     * Searches only a part of the file. The result may also include chunks outside that part.
     *
     * @param nextWanted returns the first chunk of interest at or after an index, or -1. It is
     *     called before each seek.
     */
    public static BitSet dataChunks(Path file, long chunkBytes, IntUnaryOperator nextWanted)
            throws IOException {
        return withOpenFile(
                file,
                0,
                (descriptor, callState) ->
                        scanChunks(file, descriptor, chunkBytes, callState, nextWanted));
    }

    /**
     * Makes a range of the target share the source's blocks (a reflink). Throws if the file system
     * cannot do that. Writes to the source wait meanwhile.
     */
    public static void cloneRange(
            Path source, long sourceOffset, Path target, long targetOffset, long length)
            throws IOException {
        int _ =
                withOpenFile(
                        source,
                        0,
                        (sourceDescriptor, _) ->
                                withOpenFile(
                                        target,
                                        O_WRONLY,
                                        (descriptor, callState) -> {
                                            try (var arena = Arena.ofConfined()) {
                                                var range =
                                                        arena.allocateFrom(
                                                                ValueLayout.JAVA_LONG,
                                                                sourceDescriptor,
                                                                sourceOffset,
                                                                length,
                                                                targetOffset);
                                                if ((int)
                                                                IOCTL.invokeExact(
                                                                        callState,
                                                                        descriptor,
                                                                        FICLONERANGE,
                                                                        range)
                                                        != 0) {
                                                    throw ioError("cloned", source, callState);
                                                }
                                                return 0;
                                            }
                                        }));
    }

    public static boolean isOnZfs(Path file) {
        try {
            return Files.getFileStore(file).type().equals("zfs");
        } catch (IOException _) {
            // Java finds no mount point in a chroot. Any other error surfaces when the file is
            // used.
            return false;
        }
    }

    private static <T> T withOpenFile(Path file, int flags, FileOperation<T> operation)
            throws IOException {
        return KernelCall.run((arena, callState) -> {
            int descriptor = KernelCall.open(arena, callState, file, flags);
            if (descriptor < 0) {
                throw ioError("opened", file, callState);
            }
            try {
                return operation.call(descriptor, callState);
            } finally {
                int _ = KernelCall.close(callState, descriptor);
            }
        });
    }

    private static BitSet scanChunks(
            Path file,
            int descriptor,
            long chunkBytes,
            MemorySegment callState,
            IntUnaryOperator nextWanted)
            throws Throwable {
        var chunks = new BitSet();
        long chunksPerSeek = isOnZfs(file) ? Math.ceilDiv(ZFS_SEEK_STEP_BYTES, chunkBytes) : 1;
        long chunkCount = Math.ceilDiv(Files.size(file), chunkBytes);
        for (int chunk = nextWanted.applyAsInt(0); chunk >= 0; ) {
            long offset = chunk * chunkBytes;
            long dataOffset = (long) LSEEK.invokeExact(callState, descriptor, offset, SEEK_DATA);
            if (dataOffset < 0 && KernelCall.errno(callState) == KernelCall.ENXIO) {
                return chunks; // There is no data beyond this offset.
            }
            if (dataOffset < 0) {
                throw ioError("searched for holes", file, callState);
            }
            long firstChunk = dataOffset / chunkBytes;
            long endChunk = firstChunk + Math.clamp(chunkCount - firstChunk, 1, chunksPerSeek);
            chunks.set(Math.toIntExact(firstChunk), Math.toIntExact(endChunk));
            chunk = nextWanted.applyAsInt(Math.toIntExact(endChunk));
        }
        return chunks;
    }

    private static IOException ioError(String pastParticiple, Path file, MemorySegment callState) {
        return new IOException(
                file + " cannot be " + pastParticiple + ": error " + KernelCall.errno(callState));
    }
}
