package dev.belay.os;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.invoke.MethodHandle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Passes an open file to another process over a Unix socket, which Java cannot do. */
public final class DescriptorPassing {
    private static final short AF_UNIX = 1;
    private static final int SOL_SOCKET = 1;
    private static final int SCM_RIGHTS = 1;
    private static final int MSG_NOSIGNAL = 0x4000;
    private static final int ADDRESS_BYTES = 110;
    private static final int MESSAGE_HEADER_BYTES = 56;
    private static final int CONTROL_HEADER_BYTES = 16;

    private static final MethodHandle GETPEERNAME =
            KernelCall.downcall(
                    "getpeername", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, ADDRESS));
    private static final MethodHandle SENDMSG =
            KernelCall.downcall(
                    "sendmsg", FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_INT));

    private DescriptorPassing() {}

    /**
     * Sends a short message and the file on this process's connection to a socket. The caller must
     * keep other threads from writing to or closing that connection.
     */
    public static void send(Path socket, byte[] message, OpenFile file) throws IOException {
        int connection = findConnection(socket);
        long sent =
                KernelCall.run((arena, callState) -> {
                    var vector = arena.allocate(2 * Long.BYTES, Long.BYTES);
                    vector.set(ADDRESS, 0, arena.allocateFrom(JAVA_BYTE, message));
                    vector.set(JAVA_LONG, 8, message.length);
                    var control = arena.allocate(CONTROL_HEADER_BYTES + Long.BYTES, Long.BYTES);
                    control.set(JAVA_LONG, 0, CONTROL_HEADER_BYTES + Integer.BYTES);
                    control.set(JAVA_INT, 8, SOL_SOCKET);
                    control.set(JAVA_INT, 12, SCM_RIGHTS);
                    control.set(JAVA_INT, CONTROL_HEADER_BYTES, file.descriptor());
                    var header = arena.allocate(MESSAGE_HEADER_BYTES, Long.BYTES);
                    header.set(ADDRESS, 16, vector);
                    header.set(JAVA_LONG, 24, 1);
                    header.set(ADDRESS, 32, control);
                    header.set(JAVA_LONG, 40, control.byteSize());
                    long result =
                            (long) SENDMSG.invokeExact(callState, connection, header, MSG_NOSIGNAL);
                    return result < 0 ? -KernelCall.errno(callState) : result;
                });
        if (sent != message.length) {
            throw new IOException(
                    "cannot pass a file to %s: sendmsg returned %d".formatted(socket, sent));
        }
    }

    /** Java does not reveal a channel's descriptor. */
    private static int findConnection(Path socket) throws IOException {
        List<Integer> descriptors;
        try (var entries = Files.list(Path.of("/proc/self/fd"))) {
            descriptors =
                    entries.map(entry -> Integer.valueOf(String.valueOf(entry.getFileName())))
                            .toList();
        }
        for (int descriptor : descriptors) {
            if (peerOf(descriptor).equals(socket.toString())) {
                return descriptor;
            }
        }
        throw new IOException("not connected to " + socket);
    }

    private static String peerOf(int descriptor) throws IOException {
        return KernelCall.run((arena, callState) -> {
            // The extra bytes end the path.
            var address = arena.allocate(ADDRESS_BYTES + Short.BYTES, Short.BYTES);
            var length = arena.allocateFrom(JAVA_INT, ADDRESS_BYTES);
            return (int) GETPEERNAME.invokeExact(callState, descriptor, address, length) == 0
                            && address.get(JAVA_SHORT, 0) == AF_UNIX
                    ? address.getString(Short.BYTES)
                    : "";
        });
    }
}
