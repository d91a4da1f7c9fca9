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
    private static final int MAX_REPLY_BYTES = 64 * 1024;

    /** Of a message: its length, type, flags, number and sender. */
    static final int HEADER_BYTES = 16;

    static final int NLM_F_REQUEST = 0x1;
    static final int NLM_F_ACK = 0x4;
    private static final short NLMSG_ERROR = 2;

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
     * @param receiveTimeout how long an answer is waited for
     */
    static Netlink open(Subsystem subsystem, Duration receiveTimeout) throws IOException {
        var socket = KernelSocket.open(AF_NETLINK, subsystem.protocol);
        socket.setReceiveTimeout(receiveTimeout);
        return new Netlink(socket);
    }

    void send(ByteBuffer message) throws IOException {
        socket.send(message, 0, ByteBuffer.allocate(0));
    }

    /**
     * Also hears what the subsystem tells everybody of that group; to be followed by a question, as
     * only that gives the socket an address.
     */
    void joinGroup(int group) throws IOException {
        socket.joinNetlinkGroup(group);
    }

    /** Waits for an answer, which may hold several messages. */
    ByteBuffer receive() throws IOException {
        return socket.receive(MAX_REPLY_BYTES);
    }

    /** The first error of the messages with these numbers, or 0 when the last of them is done. */
    int awaitAck(int firstSequence, int lastSequence) throws IOException {
        while (true) {
            // It may hold several messages.
            var reply = socket.receive(MAX_REPLY_BYTES);
            while (reply.remaining() >= HEADER_BYTES + Integer.BYTES) {
                var start = reply.position();
                var length = reply.getInt(start);
                var type = reply.getShort(start + 4);
                var sequence = reply.getInt(start + 8);
                if (length < HEADER_BYTES) {
                    throw new IOException("invalid netlink message length: " + length + " bytes");
                }
                // What is older answers a change that was given up.
                if (type == NLMSG_ERROR && sequence - firstSequence >= 0 && sequence - lastSequence <= 0) {
                    var error = -reply.getInt(start + HEADER_BYTES);
                    if (error != 0 || sequence == lastSequence) {
                        return error;
                    }
                }
                reply.position(Math.min(reply.limit(), start + align(length)));
            }
        }
    }

    static int align(int length) {
        return length + 3 & ~3;
    }

    @Override
    public void close() {
        socket.close();
    }
}
