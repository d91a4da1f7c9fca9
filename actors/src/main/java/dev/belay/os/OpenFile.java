package dev.belay.os;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;

/** A file descriptor, for the kinds of locking and opening that Java lacks. All methods block. */
public final class OpenFile implements AutoCloseable {
    private static final int O_RDWR = 2;
    private static final int O_EXCL = 0x80;
    private static final int F_OFD_SETLK = 37;
    private static final short F_WRLCK = 1;
    private static final int EACCES = 13;
    private static final int EBUSY = 16;
    private static final int FLOCK_BYTES = 32;

    private static final MethodHandle FCNTL =
            KernelCall.downcall(
                    "fcntl",
                    FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS),
                    Linker.Option.firstVariadicArg(2));

    private static final long TUNSETIFF = 0x400454caL;

    /** IFF_TAP, IFF_NO_PI and IFF_VNET_HDR, as QEMU sets them. */
    private static final short TAP_FLAGS = 0x5002;

    private static final int IFREQ_BYTES = 40;
    private static final int IFNAMSIZ = 16;

    private static final MethodHandle IOCTL =
            KernelCall.downcall(
                    "ioctl",
                    FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS),
                    Linker.Option.firstVariadicArg(2));

    private final int descriptor;

    private OpenFile(int descriptor) {
        this.descriptor = descriptor;
    }

    public static OpenFile forLocking(Path file) throws IOException {
        return of(file, open(file, O_RDWR));
    }

    public static OpenFile ofTap(String tap) throws IOException {
        var device = Path.of("/dev/net/tun");
        var file = of(device, open(device, O_RDWR));
        int error =
                KernelCall.run((arena, callState) -> {
                    var request = arena.allocate(IFREQ_BYTES, Long.BYTES);
                    request.asSlice(0, IFNAMSIZ).setString(0, tap);
                    request.set(JAVA_SHORT, IFNAMSIZ, TAP_FLAGS);
                    return (int) IOCTL.invokeExact(callState, file.descriptor, TUNSETIFF, request)
                                    == 0
                            ? 0
                            : KernelCall.errno(callState);
                });
        if (error != 0) {
            file.close();
            throw new IOException("cannot open the tap device %s: error %d".formatted(tap, error));
        }
        return file;
    }

    int descriptor() {
        return descriptor;
    }

    /**
     * Returns whether the kernel uses a block device or a part of it, as for a mount or for LVM.
     */
    public static boolean isClaimed(Path device) throws IOException {
        int result = open(device, O_EXCL);
        if (result == -EBUSY) {
            return true;
        }
        of(device, result).close();
        return false;
    }

    private static OpenFile of(Path file, int result) throws IOException {
        if (result < 0) {
            throw new IOException("cannot open %s: error %d".formatted(file, -result));
        }
        return new OpenFile(result);
    }

    /** Returns the descriptor, or the negated error number. */
    private static int open(Path file, int flags) throws IOException {
        return KernelCall.run((arena, callState) -> {
            int result = KernelCall.open(arena, callState, file, flags);
            return result < 0 ? -KernelCall.errno(callState) : result;
        });
    }

    /**
     * Locks one byte as QEMU does, and returns false if it is locked already. Unlike Java's locks,
     * this one stays when the process closes another descriptor of the file.
     */
    public boolean tryLock(long offset) throws IOException {
        return KernelCall.run((arena, callState) -> {
            var lock = arena.allocate(FLOCK_BYTES, Long.BYTES);
            lock.set(JAVA_SHORT, 0, F_WRLCK);
            lock.set(JAVA_LONG, 8, offset);
            lock.set(JAVA_LONG, 16, 1L);
            if ((int) FCNTL.invokeExact(callState, descriptor, F_OFD_SETLK, lock) == 0) {
                return true;
            }
            int error = KernelCall.errno(callState);
            if (error != KernelCall.EAGAIN && error != EACCES) {
                throw new IOException("cannot lock the file: error " + error);
            }
            return false;
        });
    }

    @Override
    public void close() throws IOException {
        KernelCall.run((_, callState) -> KernelCall.close(callState, descriptor));
    }
}
