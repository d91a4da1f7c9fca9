package dev.belay.http;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;
import org.apache.pekko.http.javadsl.model.AttributeKey;

/**
 * Identifies the user at the client end of a local TCP connection, so that root needs no password
 * on this machine. The user is looked up in the kernel's socket tables.
 *
 * <p>A table entry is trusted only if the socket is established and has an inode. Otherwise any
 * user could pass as root, because the kernel reports UID 0 for a closed socket.
 */
public final class SocketPeer {
    public static final AttributeKey<SocketPeer> KEY =
            AttributeKey.create("peer", SocketPeer.class);

    private static final List<String> SOCKET_TABLES = List.of("net/tcp", "net/tcp6");
    private static final String STATE_ESTABLISHED = "01";
    private static final String NO_INODE = "0";
    private static final int ROOT_UID = 0;

    private static final int LOCAL_ADDRESS_COLUMN = 1;
    private static final int REMOTE_ADDRESS_COLUMN = 2;
    private static final int STATE_COLUMN = 3;
    private static final int UID_COLUMN = 7;
    private static final int INODE_COLUMN = 9;

    private final InetSocketAddress clientAddress;
    private final InetSocketAddress serverAddress;

    /** This process's directory in {@code /proc}. */
    private final Path procDirectory;

    /**
     * Caching the UID is safe, because another user can get the socket only if its owner passes it
     * on.
     */
    private volatile OptionalInt cachedUid = OptionalInt.empty();

    SocketPeer(
            InetSocketAddress clientAddress, InetSocketAddress serverAddress, Path procDirectory) {
        this.clientAddress = clientAddress;
        this.serverAddress = serverAddress;
        this.procDirectory = procDirectory;
    }

    /**
     * Returns whether the client is root or the user that runs this node. Both already have full
     * control of the node.
     */
    public boolean isRootOrNodeUser() {
        var uid = uid();
        return uid.isPresent() && (uid.getAsInt() == ROOT_UID || uid.equals(nodeUid()));
    }

    private OptionalInt nodeUid() {
        try {
            return OptionalInt.of((Integer) Files.getAttribute(procDirectory, "unix:uid"));
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }

    /**
     * Returns the client's UID, or empty if the client is remote or closed its socket before the
     * UID was cached.
     */
    OptionalInt uid() {
        if (cachedUid.isEmpty() && mayBeLocal()) {
            cachedUid = lookUpUid();
        }
        return cachedUid;
    }

    private boolean mayBeLocal() {
        var from = clientAddress.getAddress();
        var to = serverAddress.getAddress();
        return from.equals(to) || (from.isLoopbackAddress() && to.isLoopbackAddress());
    }

    private OptionalInt lookUpUid() {
        for (var table : SOCKET_TABLES) {
            boolean isIpv6Table = table.endsWith("6");
            var from = formatAddress(clientAddress, isIpv6Table);
            var to = formatAddress(serverAddress, isIpv6Table);
            try (var lines = Files.lines(procDirectory.resolve(table))) {
                // Splitting is slow, and a busy server has thousands of sockets.
                var row =
                        lines.filter(line -> line.contains(from))
                                .map(line -> line.strip().split("\\s+"))
                                .filter(columns -> columns.length > INODE_COLUMN)
                                .filter(columns ->
                                        columns[LOCAL_ADDRESS_COLUMN].equals(from)
                                                && columns[REMOTE_ADDRESS_COLUMN].equals(to))
                                .findFirst();
                if (row.isPresent()) {
                    var columns = row.get();
                    return columns[STATE_COLUMN].equals(STATE_ESTABLISHED)
                                    && !columns[INODE_COLUMN].equals(NO_INODE)
                            ? OptionalInt.of(Integer.parseUnsignedInt(columns[UID_COLUMN]))
                            : OptionalInt.empty();
                }
            } catch (IOException _) {
                // The tcp6 table is missing if the kernel has no IPv6 support.
            }
        }
        return OptionalInt.empty();
    }

    /**
     * Formats an address and port as in the socket tables: hexadecimal, with the address in
     * little-endian groups of four bytes. The IPv6 table shows IPv4 addresses in their IPv4-mapped
     * form.
     */
    private static String formatAddress(InetSocketAddress address, boolean isIpv6Table) {
        var bytes = address.getAddress().getAddress();
        if (bytes.length == 4 && isIpv6Table) {
            var mapped = new byte[16];
            Arrays.fill(mapped, 10, 12, (byte) 0xff);
            System.arraycopy(bytes, 0, mapped, 12, 4);
            bytes = mapped;
        }
        var text = new StringBuilder();
        for (int offset = 0; offset < bytes.length; offset += 4) {
            for (int i = 3; i >= 0; i--) {
                text.append("%02X".formatted(bytes[offset + i]));
            }
        }
        return text + ":%04X".formatted(address.getPort());
    }
}
