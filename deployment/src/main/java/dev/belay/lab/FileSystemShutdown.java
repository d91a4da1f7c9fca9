package dev.belay.lab;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;

/**
 * Lets an ext4 file system fail for good, as it does when its disk is gone: from then on all who
 * have files open there, and all who come, get an I/O error. No program offers this.
 */
final class FileSystemShutdown {
    private static final int O_RDONLY = 0;

    /** EXT4_IOC_SHUTDOWN, of ioctl(2). */
    private static final long EXT4_IOC_SHUTDOWN = 0x8004587dL;

    /** Nothing more gets to the disk, not even from the journal. */
    private static final int NO_LOG_FLUSH = 2;

    private static final Linker LINKER = Linker.nativeLinker();
    private static final MethodHandle OPEN =
            variadicFunction(
                    "open",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT));
    private static final MethodHandle IOCTL =
            variadicFunction(
                    "ioctl",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.ADDRESS));
    private static final MethodHandle CLOSE =
            LINKER.downcallHandle(
                    LINKER.defaultLookup().findOrThrow("close"),
                    FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

    private FileSystemShutdown() {}

    private static MethodHandle variadicFunction(String name, FunctionDescriptor descriptor) {
        return LINKER.downcallHandle(
                LINKER.defaultLookup().findOrThrow(name), descriptor, Linker.Option.firstVariadicArg(2));
    }

    /**
     * @param mountPoint where it is mounted
     */
    static void shutDown(Path mountPoint) {
        try (var arena = Arena.ofConfined()) {
            var fd = (int) OPEN.invokeExact(arena.allocateFrom(mountPoint.toString()), O_RDONLY);
            var result =
                    (int)
                            IOCTL.invokeExact(
                                    fd,
                                    EXT4_IOC_SHUTDOWN,
                                    arena.allocateFrom(ValueLayout.JAVA_INT, NO_LOG_FLUSH));
            var _ = (int) CLOSE.invokeExact(fd);
            if (result != 0) {
                throw new LabException(
                        "cannot shut down the file system at %s: ext4 and Linux 4.11 or later are required"
                                .formatted(mountPoint));
            }
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("system call failed", e);
        }
    }
}
