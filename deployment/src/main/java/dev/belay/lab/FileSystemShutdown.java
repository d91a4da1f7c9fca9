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
    private static final long SHUTDOWN = 0x8004587dL;

    /** Nothing more gets to the disk, not even from the journal. */
    private static final int NO_LOG_FLUSH = 2;

    private static final Linker LINKER = Linker.nativeLinker();
    private static final MethodHandle OPEN =
            function(
                    "open",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT));
    private static final MethodHandle IOCTL =
            function(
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

    private static MethodHandle function(String name, FunctionDescriptor shape) {
        return LINKER.downcallHandle(
                LINKER.defaultLookup().findOrThrow(name), shape, Linker.Option.firstVariadicArg(2));
    }

    /**
     * @param mounted where it is mounted
     */
    static void of(Path mounted) {
        try (var arena = Arena.ofConfined()) {
            var file = (int) OPEN.invokeExact(arena.allocateFrom(mounted.toString()), O_RDONLY);
            var failed =
                    (int)
                            IOCTL.invokeExact(
                                    file,
                                    SHUTDOWN,
                                    arena.allocateFrom(ValueLayout.JAVA_INT, NO_LOG_FLUSH));
            var _ = (int) CLOSE.invokeExact(file);
            if (failed != 0) {
                throw new LabException(
                        "cannot shut down the file system at %s: ext4 and Linux 4.11 or later are required"
                                .formatted(mounted));
            }
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException("system call failed", e);
        }
    }
}
