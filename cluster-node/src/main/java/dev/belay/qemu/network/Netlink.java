package dev.belay.qemu.network;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;

/**
 * A socket to a part of the kernel, for what happens too often, or is waited for too eagerly, to
 * start {@code nft} or {@code ip} for it.
 */
final class Netlink implements AutoCloseable {
    private static final int AF_NETLINK = 16;
    private static final int ANSWER = 64 * 1024;

    /** Of a message: its length, type, flags, number and sender. */
    static final int HEADER = 16;

    static final int REQUEST = 0x1;
    static final int ACKNOWLEDGE = 0x4;
    private static final short ERROR = 2;

    enum Subsystem {
        /** Network devices. */
        ROUTE(0),
        NETFILTER(12);

        private final int protocol;

        Subsystem(int protocol) {
            this.protocol = protocol;
        }
    }

    private final KernelSocket socket;

    private Netlink(KernelSocket socket) {
        this.socket = socket;
    }

    /**
     * @param patience how long an answer is waited for
     */
    static Netlink open(Subsystem subsystem, Duration patience) throws IOException {
        var socket = KernelSocket.open(AF_NETLINK, subsystem.protocol);
        socket.waitFor(patience);
        return new Netlink(socket);
    }

    void send(ByteBuffer message) throws IOException {
        socket.send(message, 0, ByteBuffer.allocate(0));
    }

    /**
     * Also hears what the subsystem tells everybody of that group; to be followed by a question, as
     * only that gives the socket an address.
     */
    void join(int group) throws IOException {
        socket.join(group);
    }

    /** Waits for an answer, which may hold several messages. */
    ByteBuffer receive() throws IOException {
        return socket.receive(ANSWER);
    }

    /** The first error of the messages with these numbers, or 0 when the last of them is done. */
    int outcome(int first, int last) throws IOException {
        while (true) {
            // It may hold several messages.
            var answer = socket.receive(ANSWER);
            while (answer.remaining() >= HEADER + Integer.BYTES) {
                var start = answer.position();
                var length = answer.getInt(start);
                var type = answer.getShort(start + 4);
                var number = answer.getInt(start + 8);
                if (length < HEADER) {
                    throw new IOException("invalid netlink message length: " + length + " bytes");
                }
                // What is older answers a change that was given up.
                if (type == ERROR && number - first >= 0 && number - last <= 0) {
                    var error = -answer.getInt(start + HEADER);
                    if (error != 0 || number == last) {
                        return error;
                    }
                }
                answer.position(Math.min(answer.limit(), start + aligned(length)));
            }
        }
    }

    static int aligned(int length) {
        return length + 3 & ~3;
    }

    @Override
    public void close() {
        socket.close();
    }
}
