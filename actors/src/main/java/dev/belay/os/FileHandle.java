package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * An open file or directory. Until it is closed, its {@link #path} leads this process and its child
 * processes to that same file, even if someone replaces the original name with a symbolic link.
 */
public final class FileHandle implements AutoCloseable {
    private static final int O_DIRECTORY = 0x10000;
    private static final int O_NOFOLLOW = 0x20000;

    /** Only locates the file, so that a FIFO cannot block and a device is not activated. */
    private static final int O_PATH = 0x200000;

    private static final int MFD_CLOEXEC = 1;
    private static final MethodHandle MEMFD_CREATE =
            KernelCall.downcall(
                    "memfd_create",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT));

    private final int descriptor;
    private final Path path;
    private final AtomicBoolean isClosed = new AtomicBoolean();

    private FileHandle(Path descriptorDirectory, int descriptor) {
        this.descriptor = descriptor;
        path = descriptorDirectory.resolve(Integer.toString(descriptor));
    }

    /** Opens a directory. Throws if the last element of the path is a symbolic link. */
    public static FileHandle openDirectory(Path directory) throws IOException {
        return open(directory, O_DIRECTORY, directory + " is missing or is not a real directory");
    }

    /** Opens an entry of this directory. Throws unless it is a regular file. */
    public FileHandle openRegularFile(String name) throws IOException {
        var problem = name + " is missing or is not a regular file";
        var file = open(path.resolve(name), 0, problem);
        if (!Files.isRegularFile(file.path())) {
            file.close();
            throw new IOException(problem);
        }
        return file;
    }

    private static FileHandle open(Path file, int flags, String problem) throws IOException {
        return create(
                (arena, callState) ->
                        KernelCall.open(arena, callState, file, O_PATH | O_NOFOLLOW | flags),
                problem);
    }

    /** Creates an empty file that has no name, and that vanishes with this process. */
    public static FileHandle createInMemory() throws IOException {
        return create(
                (arena, callState) ->
                        (int)
                                MEMFD_CREATE.invokeExact(
                                        callState, arena.allocateFrom("belay"), MFD_CLOEXEC),
                "cannot create a file in memory");
    }

    private static FileHandle create(KernelCall.Work<Integer> call, String problem)
            throws IOException {
        // For a child process, /proc/self would be the child.
        var descriptorDirectory = Path.of("/proc/self/fd").toRealPath();
        int descriptor = KernelCall.run(call);
        if (descriptor < 0) {
            throw new IOException(problem);
        }
        return new FileHandle(descriptorDirectory, descriptor);
    }

    public Path path() {
        return path;
    }

    @Override
    public void close() {
        if (!isClosed.getAndSet(true)) {
            try {
                int _ = KernelCall.run((_, callState) -> KernelCall.close(callState, descriptor));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
