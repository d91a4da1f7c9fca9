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

/**
 * A raw socket of an address family that Java does not support. Error messages include the system
 * call and the errno.
 */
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

    /**
     * Thrown when a call fails with EAGAIN, typically because no message arrived within the timeout
     * set by {@link #setReceiveTimeout}.
     */
    public static final class ReceiveTimeoutException extends IOException {
        private ReceiveTimeoutException() {
            super("timed out waiting for the kernel");
        }
    }

    private final int descriptor;

    private KernelSocket(int descriptor) {
        this.descriptor = descriptor;
    }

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

    public void setReceiveTimeout(Duration timeout) throws IOException {
        setOption(
                SOL_SOCKET,
                SO_RCVTIMEO,
                nativeOrderBuffer(2 * Long.BYTES)
                        .putLong(timeout.toSeconds())
                        .putLong(timeout.toNanosPart() / 1000L)
                        .flip());
    }

    public void setOption(int level, int option, ByteBuffer value) throws IOException {
        KernelCall.run((arena, callState) ->
                setOption(callState, level, option, copyToNative(arena, value)));
    }

    private long setOption(MemorySegment callState, int level, int option, MemorySegment value)
            throws Throwable {
        return checkResult(
                "setsockopt",
                callState,
                (int)
                        SETSOCKOPT.invokeExact(
                                callState,
                                descriptor,
                                level,
                                option,
                                value,
                                (int) value.byteSize()));
    }

    private static ByteBuffer nativeOrderBuffer(int capacity) {
        return ByteBuffer.allocate(capacity).order(ByteOrder.nativeOrder());
    }

    /** Binds the socket to an address in its family's {@code sockaddr} format. */
    public void bind(ByteBuffer address) throws IOException {
        KernelCall.run((arena, callState) -> {
            var nativeAddress = copyToNative(arena, address);
            return checkResult(
                    "bind",
                    callState,
                    (int)
                            BIND.invokeExact(
                                    callState,
                                    descriptor,
                                    nativeAddress,
                                    (int) nativeAddress.byteSize()));
        });
    }

    /**
     * Attaches a filter so that the kernel cheaply drops unwanted packets.
     *
     * @param program the BPF instructions, eight bytes each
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

    public void joinNetlinkGroup(int group) throws IOException {
        setOption(
                SOL_NETLINK,
                NETLINK_ADD_MEMBERSHIP,
                nativeOrderBuffer(Integer.BYTES).putInt(group).flip());
    }

    /**
     * Sends a message.
     *
     * @param flags as for send(2)
     * @param address the destination in the family's {@code sockaddr} format, or an empty buffer
     *     for the socket's default destination
     */
    public void send(ByteBuffer message, int flags, ByteBuffer address) throws IOException {
        KernelCall.run((arena, callState) -> {
            var nativeMessage = copyToNative(arena, message);
            var nativeAddress =
                    address.hasRemaining() ? copyToNative(arena, address) : MemorySegment.NULL;
            return checkResult(
                    "send",
                    callState,
                    (long)
                            SENDTO.invokeExact(
                                    callState,
                                    descriptor,
                                    nativeMessage,
                                    nativeMessage.byteSize(),
                                    flags,
                                    nativeAddress,
                                    (int) nativeAddress.byteSize()));
        });
    }

    private static MemorySegment copyToNative(Arena arena, ByteBuffer source) {
        return arena.allocate(source.remaining(), Long.BYTES)
                .copyFrom(MemorySegment.ofBuffer(source));
    }

    /** Receives a message into a buffer with native byte order. */
    public ByteBuffer receive(int maxBytes) throws IOException {
        return KernelCall.run((arena, callState) -> {
            var buffer = arena.allocate(maxBytes, Integer.BYTES);
            long length;
            do {
                length = (long) RECV.invokeExact(callState, descriptor, buffer, (long) maxBytes, 0);
            } while (length < 0 && KernelCall.errno(callState) == KernelCall.EINTR);
            checkResult("recv", callState, length);
            return ByteBuffer.wrap(buffer.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE))
                    .order(ByteOrder.nativeOrder());
        });
    }

    private static long checkResult(String call, MemorySegment callState, long result)
            throws IOException {
        if (result < 0 && KernelCall.errno(callState) == KernelCall.EAGAIN) {
            throw new ReceiveTimeoutException();
        }
        if (result < 0) {
            throw new IOException(
                    call + " system call failed: error " + KernelCall.errno(callState));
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
