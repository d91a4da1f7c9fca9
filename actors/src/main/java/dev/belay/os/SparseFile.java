package dev.belay.os;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;

/** Finds and fills the holes of a file, which Java cannot. */
public final class SparseFile {
    private static final int O_CLOEXEC = 0x80000;
    private static final int SEEK_DATA = 3;

    /** ZFS syncs its pool for each search in a file that is being written, so there are few. */
    private static final long ZFS_STEP = 1L << 30;

    private static final MethodHandle OPEN =
            KernelCall.of(
                    "open",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
                    Linker.Option.firstVariadicArg(2));
    private static final MethodHandle LSEEK =
            KernelCall.of(
                    "lseek",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT));

    private static final int O_WRONLY = 1;
    private static final int EOPNOTSUPP = 95;
    private static final MethodHandle FALLOCATE =
            KernelCall.of(
                    "fallocate",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_LONG));

    private SparseFile() {}

    private interface Work<T> {
        T with(int descriptor, MemorySegment state) throws Throwable;
    }

    /**
     * Reserves space for the holes in a range. Returns false if the file system does not support
     * that.
     */
    public static boolean allocate(Path file, long offset, long length) throws IOException {
        return open(
                file,
                O_WRONLY,
                (opened, state) -> {
                    int result = (int) FALLOCATE.invokeExact(state, opened, 0, offset, length);
                    if (result != 0 && KernelCall.error(state) != EOPNOTSUPP) {
                        throw failed("preallocated", file, state);
                    }
                    return result == 0;
                });
    }

    /** The numbers of the chunks that are not all hole. On ZFS, some holes are included. */
    public static BitSet data(Path file, long chunk) throws IOException {
        return data(file, chunk, () -> {});
    }

    /** Like {@link #data(Path, long)}, and calls {@code searched} after each search. */
    public static BitSet data(Path file, long chunk, Runnable searched) throws IOException {
        return open(file, 0, (opened, state) -> chunks(file, opened, chunk, state, searched));
    }

    public static boolean isOnZfs(Path file) {
        try {
            return Files.getFileStore(file).type().equals("zfs");
        } catch (IOException _) {
            // Java finds no mount point in a chroot. Any other error shows when the file is used.
            return false;
        }
    }

    private static <T> T open(Path file, int mode, Work<T> work) throws IOException {
        return KernelCall.run((arena, state) -> {
            int opened =
                    (int)
                            OPEN.invokeExact(
                                    state, arena.allocateFrom(file.toString()), mode | O_CLOEXEC);
            if (opened < 0) {
                throw failed("opened", file, state);
            }
            try {
                return work.with(opened, state);
            } finally {
                int _ = KernelCall.close(state, opened);
            }
        });
    }

    private static BitSet chunks(
            Path file, int opened, long chunk, MemorySegment state, Runnable searched)
            throws Throwable {
        var found = new BitSet();
        long step = isOnZfs(file) ? Math.ceilDiv(ZFS_STEP, chunk) : 1;
        long count = Math.ceilDiv(Files.size(file), chunk);
        for (long at = 0; ; ) {
            long data = (long) LSEEK.invokeExact(state, opened, at, SEEK_DATA);
            if (data < 0 && KernelCall.error(state) == KernelCall.ENXIO) {
                return found; // No data from there on.
            }
            if (data < 0) {
                throw failed("searched for holes", file, state);
            }
            long first = data / chunk;
            long end = first + Math.clamp(count - first, 1, step);
            found.set(Math.toIntExact(first), Math.toIntExact(end));
            at = end * chunk;
            searched.run();
        }
    }

    private static IOException failed(String what, Path file, MemorySegment state) {
        return new IOException(file + " cannot be " + what + ": error " + KernelCall.error(state));
    }
}
