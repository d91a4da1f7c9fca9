package dev.belay.tunnel;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * Asks the kernel itself for a table of its packet filter: {@code nft} would cost a process each
 * second.
 */
final class KernelTables {
    private static final int AF_NETLINK = 16;
    private static final int NETFILTER = 12;
    private static final short GET_TABLE = 10 << 8 | 1;
    private static final short REQUEST = 1;
    private static final byte FAMILY_INET = 1;
    private static final short NAME = 1;
    private static final short ERROR = 2;
    private static final int NO_SUCH_TABLE = -2;

    /** Of a message: its length, type, flags, number and sender; then the family and two fields. */
    private static final int HEADER = 20;

    private static final int ANSWER = 8192;
    private static final Duration PATIENCE = Duration.ofSeconds(1);

    private KernelTables() {}

    static boolean has(String table) throws IOException {
        var name = (table + "\0").getBytes(StandardCharsets.US_ASCII);
        int length = HEADER + 4 + (name.length + 3 & ~3);
        var question = ByteBuffer.allocate(length).order(ByteOrder.nativeOrder());
        question.putInt(length).putShort(GET_TABLE).putShort(REQUEST).putInt(1).putInt(0);
        question.put(FAMILY_INET).put((byte) 0).putShort((short) 0);
        question.putShort((short) (4 + name.length)).putShort(NAME).put(name).position(length);
        try (var kernel = KernelSocket.open(AF_NETLINK, NETFILTER)) {
            kernel.waitFor(PATIENCE);
            kernel.send(question.flip(), 0, ByteBuffer.allocate(0));
            var answer = kernel.receive(ANSWER);
            if (answer.getShort(4) != ERROR) {
                return true;
            }
            int error = answer.getInt(16);
            if (error != NO_SUCH_TABLE) {
                throw new IOException("cannot query nftables tables: error " + -error);
            }
            return false;
        }
    }
}
