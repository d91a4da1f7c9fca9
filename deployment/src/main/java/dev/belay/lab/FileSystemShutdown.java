package dev.belay.lab;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;

/**
 * Shuts down an ext4 file system as if its disk had been removed, so that all further access fails
 * with an I/O error. No standard tool offers this operation, so this class calls the ioctl
 * directly.
 */
final class FileSystemShutdown {
    private static final int O_RDONLY = 0;

    private static final long EXT4_IOC_SHUTDOWN = 0x8004587dL;

    /** Flushes neither data nor the ext4 journal. */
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
                LINKER.defaultLookup().findOrThrow(name),
                descriptor,
                Linker.Option.firstVariadicArg(2));
    }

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
