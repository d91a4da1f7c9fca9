package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;

/** A raw socket of a family that Java knows nothing of. Errors name the call and the errno. */
public final class KernelSocket implements AutoCloseable {
    private static final int SOCK_RAW_CLOEXEC = 3 | 0x80000;
    private static final int SOL_SOCKET = 1;
    private static final int SO_RCVTIMEO = 20;
    private static final int SO_ATTACH_FILTER = 26;
    private static final int SOL_NETLINK = 270;
    private static final int NETLINK_ADD_MEMBERSHIP = 1;

    private static final MethodHandle SOCKET =
            KernelCall.downcall(
                    "socket",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle SETSOCKOPT =
            KernelCall.downcall(
                    "setsockopt",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle SENDTO =
            KernelCall.downcall(
                    "sendto",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle RECV =
            KernelCall.downcall(
                    "recv",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle BIND =
            KernelCall.downcall(
                    "bind",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_INT));

    /** Nothing came for as long as {@link #setReceiveTimeout} allows. */
    public static final class ReceiveTimeoutException extends IOException {
        private ReceiveTimeoutException() {
            super("timed out waiting for the kernel");
        }
    }

    private final int descriptor;

    private KernelSocket(int descriptor) {
        this.descriptor = descriptor;
    }

    /**
     * @param family as in socket(2), and the protocol too
     */
    public static KernelSocket open(int family, int protocol) throws IOException {
        return KernelCall.run((_, callState) ->
                new KernelSocket(
                        (int)
                                checkResult(
                                        "socket",
                                        callState,
                                        (int)
                                                SOCKET.invokeExact(
                                                        callState,
                                                        family,
                                                        SOCK_RAW_CLOEXEC,
                                                        protocol))));
    }

    /**
     * @param timeout how long {@link #receive} waits
     */
    public void setReceiveTimeout(Duration timeout) throws IOException {
        setOption(
                SOL_SOCKET,
                SO_RCVTIMEO,
                nativeOrderBuffer(2 * Long.BYTES)
                        .putLong(timeout.toSeconds())
                        .putLong(timeout.toNanosPart() / 1000L)
                        .flip());
    }

    /**
     * @param level as in setsockopt(2), and the name and the value too
     */
    public void setOption(int level, int name, ByteBuffer value) throws IOException {
        KernelCall.run((arena, callState) -> setOption(callState, level, name, copyToNative(arena, value)));
    }

    private long setOption(MemorySegment callState, int level, int name, MemorySegment value)
            throws Throwable {
        return checkResult(
                "setsockopt",
                callState,
                (int)
                        SETSOCKOPT.invokeExact(
                                callState, descriptor, level, name, value, (int) value.byteSize()));
    }

    /** An empty buffer in this machine's byte order, as the kernel wants it. */
    private static ByteBuffer nativeOrderBuffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    /**
     * @param address in the form that the socket's family has
     */
    public void bind(ByteBuffer address) throws IOException {
        KernelCall.run((arena, callState) -> {
            var nativeAddress = copyToNative(arena, address);
            return checkResult(
                    "bind", callState, (int) BIND.invokeExact(callState, descriptor, nativeAddress, (int) nativeAddress.byteSize()));
        });
    }

    /**
     * Lets only what passes a filter be received; the rest costs next to nothing.
     *
     * @param program for the kernel's filter machine (BPF), eight bytes for each instruction
     */
    public void attachFilter(long... program) throws IOException {
        KernelCall.run((arena, callState) -> {
            var code = arena.allocateFrom(ValueLayout.JAVA_LONG, program);
            var filter = arena.allocate(2 * Long.BYTES, Long.BYTES);
            filter.set(ValueLayout.JAVA_SHORT, 0, (short) program.length);
            filter.set(ValueLayout.ADDRESS, Long.BYTES, code);
            return setOption(callState, SOL_SOCKET, SO_ATTACH_FILTER, filter);
        });
    }

    /**
     * From now on this socket also hears what the kernel tells everybody in a group.
     *
     * @param group one of the socket's netlink family
     */
    public void joinNetlinkGroup(int group) throws IOException {
        setOption(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, nativeOrderBuffer(Integer.BYTES).putInt(group).flip());
    }

    /**
     * @param flags as in send(2)
     * @param address in the form that the socket's family has; empty: where the socket leads by
     *     itself
     */
    public void send(ByteBuffer message, int flags, ByteBuffer address) throws IOException {
        KernelCall.run((arena, callState) -> {
            var bytes = copyToNative(arena, message);
            var nativeAddress = address.hasRemaining() ? copyToNative(arena, address) : MemorySegment.NULL;
            return checkResult(
                    "send",
                    callState,
                    (long)
                            SENDTO.invokeExact(
                                    callState,
                                    descriptor,
                                    bytes,
                                    bytes.byteSize(),
                                    flags,
                                    nativeAddress,
                                    (int) nativeAddress.byteSize()));
        });
    }

    private static MemorySegment copyToNative(Arena arena, ByteBuffer source) {
        return arena.allocate(source.remaining(), Long.BYTES).copyFrom(MemorySegment.ofBuffer(source));
    }

    /**
     * @param maxBytes bytes
     * @return in this machine's byte order
     */
    public ByteBuffer receive(int maxBytes) throws IOException {
        return KernelCall.run((arena, callState) -> {
            var bytes = arena.allocate(maxBytes, Integer.BYTES);
            long length;
            do {
                length = (long) RECV.invokeExact(callState, descriptor, bytes, (long) maxBytes, 0);
            } while (length < 0 && KernelCall.errno(callState) == KernelCall.EINTR);
            checkResult("recv", callState, length);
            return ByteBuffer.wrap(bytes.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE))
                    .order(ByteOrder.nativeOrder());
        });
    }

    private static long checkResult(String call, MemorySegment callState, long result) throws IOException {
        if (result < 0 && KernelCall.errno(callState) == KernelCall.EAGAIN) {
            throw new ReceiveTimeoutException();
        }
        if (result < 0) {
            throw new IOException(call + " system call failed: error " + KernelCall.errno(callState));
        }
        return result;
    }

    @Override
    public void close() {
        try {
            int _ = KernelCall.run((_, callState) -> KernelCall.close(callState, descriptor));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
