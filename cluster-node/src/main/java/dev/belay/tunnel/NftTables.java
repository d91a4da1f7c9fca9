package dev.belay.tunnel;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.os.KernelSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;

/**
 * Checks whether an nftables table exists. The check runs every second, so it uses netlink directly
 * instead of spawning {@code nft}.
 */
public final class NftTables {
    private static final int AF_NETLINK = 16;
    private static final int NETLINK_NETFILTER = 12;

    /** The message type, with the nftables subsystem ID in the high byte. */
    private static final short NFT_MSG_GETTABLE = 10 << 8 | 1;

    private static final short NLM_F_REQUEST = 1;
    private static final byte FAMILY_INET = 1;
    private static final short NFTA_TABLE_NAME = 1;
    private static final short NLMSG_ERROR = 2;
    private static final int NEGATED_ENOENT = -2;

    /** The size of {@code struct nlmsghdr} plus {@code struct nfgenmsg}. */
    private static final int HEADER_BYTES = 20;

    private static final int MAX_RESPONSE_BYTES = 8192;
    private static final Duration TIMEOUT = Duration.ofSeconds(1);

    private NftTables() {}

    public static boolean exists(String table) throws IOException {
        var name = (table + "\0").getBytes(US_ASCII);
        int length = HEADER_BYTES + 4 + (name.length + 3 & ~3);
        var request = ByteBuffer.allocate(length).order(ByteOrder.nativeOrder());
        request.putInt(length)
                .putShort(NFT_MSG_GETTABLE)
                .putShort(NLM_F_REQUEST)
                .putInt(1)
                .putInt(0);
        request.put(FAMILY_INET).put((byte) 0).putShort((short) 0);
        request.putShort((short) (4 + name.length))
                .putShort(NFTA_TABLE_NAME)
                .put(name)
                .position(length);
        try (var socket = KernelSocket.open(AF_NETLINK, NETLINK_NETFILTER)) {
            socket.setReceiveTimeout(TIMEOUT);
            socket.send(request.flip(), 0, ByteBuffer.allocate(0));
            var response = socket.receive(MAX_RESPONSE_BYTES);
            if (response.getShort(4) != NLMSG_ERROR) {
                return true;
            }
            int negatedErrno = response.getInt(16);
            if (negatedErrno != NEGATED_ENOENT) {
                throw new IOException("cannot query nftables tables: error " + -negatedErrno);
            }
            return false;
        }
    }
}
