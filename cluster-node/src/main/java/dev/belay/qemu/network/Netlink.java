package dev.belay.qemu.network;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;

/**
 * A netlink socket to a kernel subsystem. It is used where starting an {@code nft} or {@code ip}
 * process would be too slow.
 */
final class Netlink implements AutoCloseable {
    private static final int AF_NETLINK = 16;
    private static final int MAX_REPLY_BYTES = 64 * 1024;

    /** A message header holds the length, type, flags, sequence number and sender. */
    static final int HEADER_BYTES = 16;

    static final int NLM_F_REQUEST = 0x1;
    static final int NLM_F_ACK = 0x4;
    private static final short NLMSG_ERROR = 2;

    enum Subsystem {
        /** Network devices. */
        ROUTE(0),
        /** Socket statistics. */
        SOCK_DIAG(4),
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

    static Netlink open(Subsystem subsystem, Duration receiveTimeout) throws IOException {
        var socket = KernelSocket.open(AF_NETLINK, subsystem.protocol);
        socket.setReceiveTimeout(receiveTimeout);
        return new Netlink(socket);
    }

    void send(ByteBuffer message) throws IOException {
        socket.send(message, 0, ByteBuffer.allocate(0));
    }

    /**
     * Subscribes to a multicast group. The caller must then send a request, because the socket
     * cannot receive anything until its first send has bound it to an address.
     */
    void joinGroup(int group) throws IOException {
        socket.joinNetlinkGroup(group);
    }

    /** Waits for a reply, which may contain several messages. */
    ByteBuffer receive() throws IOException {
        return socket.receive(MAX_REPLY_BYTES);
    }

    /**
     * Waits for the kernel's replies to the messages in the given sequence range. Returns the first
     * error code, or 0 once the last message is acknowledged.
     */
    int awaitAck(int firstSequence, int lastSequence) throws IOException {
        while (true) {
            var reply = socket.receive(MAX_REPLY_BYTES);
            while (reply.remaining() >= HEADER_BYTES + Integer.BYTES) {
                var start = reply.position();
                var length = reply.getInt(start);
                var type = reply.getShort(start + 4);
                var sequence = reply.getInt(start + 8);
                if (length < HEADER_BYTES) {
                    throw new IOException("invalid netlink message length: " + length + " bytes");
                }
                // Replies with lower sequence numbers belong to abandoned requests.
                if (type == NLMSG_ERROR
                        && sequence - firstSequence >= 0
                        && sequence - lastSequence <= 0) {
                    var errno = -reply.getInt(start + HEADER_BYTES);
                    if (errno != 0 || sequence == lastSequence) {
                        return errno;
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
