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
            KernelCall.of(
                    "socket",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle SETSOCKOPT =
            KernelCall.of(
                    "setsockopt",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle SENDTO =
            KernelCall.of(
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
            KernelCall.of(
                    "recv",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_LONG,
                            ValueLayout.JAVA_INT));
    private static final MethodHandle BIND =
            KernelCall.of(
                    "bind",
                    FunctionDescriptor.of(
                            ValueLayout.JAVA_INT,
                            ValueLayout.JAVA_INT,
                            ValueLayout.ADDRESS,
                            ValueLayout.JAVA_INT));

    /** Nothing came for as long as {@link #waitFor} allows. */
    public static final class NothingHeard extends IOException {
        private NothingHeard() {
            super("timed out waiting for the kernel");
        }
    }

    private final int socket;

    private KernelSocket(int socket) {
        this.socket = socket;
    }

    /**
     * @param family as in socket(2), and the protocol too
     */
    public static KernelSocket open(int family, int protocol) throws IOException {
        return KernelCall.run((_, state) ->
                new KernelSocket(
                        (int)
                                checked(
                                        "socket",
                                        state,
                                        (int)
                                                SOCKET.invokeExact(
                                                        state,
                                                        family,
                                                        SOCK_RAW_CLOEXEC,
                                                        protocol))));
    }

    /**
     * @param patience how long {@link #receive} waits
     */
    public void waitFor(Duration patience) throws IOException {
        set(
                SOL_SOCKET,
                SO_RCVTIMEO,
                inOrder(2 * Long.BYTES)
                        .putLong(patience.toSeconds())
                        .putLong(patience.toNanosPart() / 1000L)
                        .flip());
    }

    /**
     * @param level as in setsockopt(2), and the name and the value too
     */
    public void set(int level, int name, ByteBuffer value) throws IOException {
        KernelCall.run((arena, state) -> set(state, level, name, copy(arena, value)));
    }

    private long set(MemorySegment state, int level, int name, MemorySegment value)
            throws Throwable {
        return checked(
                "setsockopt",
                state,
                (int)
                        SETSOCKOPT.invokeExact(
                                state, socket, level, name, value, (int) value.byteSize()));
    }

    /** An empty buffer in this machine's byte order, as the kernel wants it. */
    private static ByteBuffer inOrder(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
    }

    /**
     * @param address in the form that the socket's family has
     */
    public void bind(ByteBuffer address) throws IOException {
        KernelCall.run((arena, state) -> {
            var to = copy(arena, address);
            return checked(
                    "bind", state, (int) BIND.invokeExact(state, socket, to, (int) to.byteSize()));
        });
    }

    /**
     * Lets only what passes a filter be received; the rest costs next to nothing.
     *
     * @param program for the kernel's filter machine (BPF), eight bytes for each instruction
     */
    public void filter(long... program) throws IOException {
        KernelCall.run((arena, state) -> {
            var code = arena.allocateFrom(ValueLayout.JAVA_LONG, program);
            var filter = arena.allocate(2 * Long.BYTES, Long.BYTES);
            filter.set(ValueLayout.JAVA_SHORT, 0, (short) program.length);
            filter.set(ValueLayout.ADDRESS, Long.BYTES, code);
            return set(state, SOL_SOCKET, SO_ATTACH_FILTER, filter);
        });
    }

    /**
     * From now on this socket also hears what the kernel tells everybody in a group.
     *
     * @param group one of the socket's netlink family
     */
    public void join(int group) throws IOException {
        set(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, inOrder(Integer.BYTES).putInt(group).flip());
    }

    /**
     * @param flags as in send(2)
     * @param address in the form that the socket's family has; empty: where the socket leads by
     *     itself
     */
    public void send(ByteBuffer message, int flags, ByteBuffer address) throws IOException {
        KernelCall.run((arena, state) -> {
            var bytes = copy(arena, message);
            var to = address.hasRemaining() ? copy(arena, address) : MemorySegment.NULL;
            return checked(
                    "send",
                    state,
                    (long)
                            SENDTO.invokeExact(
                                    state,
                                    socket,
                                    bytes,
                                    bytes.byteSize(),
                                    flags,
                                    to,
                                    (int) to.byteSize()));
        });
    }

    private static MemorySegment copy(Arena arena, ByteBuffer from) {
        return arena.allocate(from.remaining(), Long.BYTES).copyFrom(MemorySegment.ofBuffer(from));
    }

    /**
     * @param most bytes
     * @return in this machine's byte order
     */
    public ByteBuffer receive(int most) throws IOException {
        return KernelCall.run((arena, state) -> {
            var bytes = arena.allocate(most, Integer.BYTES);
            long length;
            do {
                length = (long) RECV.invokeExact(state, socket, bytes, (long) most, 0);
            } while (length < 0 && KernelCall.error(state) == KernelCall.EINTR);
            checked("recv", state, length);
            return ByteBuffer.wrap(bytes.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE))
                    .order(ByteOrder.nativeOrder());
        });
    }

    private static long checked(String call, MemorySegment state, long result) throws IOException {
        if (result < 0 && KernelCall.error(state) == KernelCall.EAGAIN) {
            throw new NothingHeard();
        }
        if (result < 0) {
            throw new IOException(call + " system call failed: error " + KernelCall.error(state));
        }
        return result;
    }

    @Override
    public void close() {
        try {
            int _ = KernelCall.run((_, state) -> KernelCall.close(state, socket));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
