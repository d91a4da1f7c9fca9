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
 * Who holds the other end of a connection within this machine, as the kernel tells it: so root
 * needs no password here.
 *
 * <p>A socket that its owner has closed belongs to nobody, though the kernel shows user 0 for it.
 * So only one that is connected, and has a file, is believed.
 */
public final class SocketPeer {
    public static final AttributeKey<SocketPeer> KEY = AttributeKey.create("peer", SocketPeer.class);

    private static final List<String> SOCKET_TABLES = List.of("net/tcp", "net/tcp6");
    private static final String STATE_ESTABLISHED = "01";
    private static final String NO_INODE = "0";
    private static final int ROOT_UID = 0;

    // Columns of these tables.
    private static final int LOCAL_ADDRESS_COLUMN = 1;
    private static final int REMOTE_ADDRESS_COLUMN = 2;
    private static final int STATE_COLUMN = 3;
    private static final int UID_COLUMN = 7;
    private static final int INODE_COLUMN = 9;

    private final InetSocketAddress clientAddress;
    private final InetSocketAddress serverAddress;
    private final Path procDirectory;

    /** What was found once stays true: nobody but its owner gives a socket away. */
    private volatile OptionalInt cachedUid = OptionalInt.empty();

    /**
     * @param clientAddress address of the one who has called
     * @param serverAddress address at which they did
     * @param procDirectory where the kernel has its tables for this process
     */
    SocketPeer(InetSocketAddress clientAddress, InetSocketAddress serverAddress, Path procDirectory) {
        this.clientAddress = clientAddress;
        this.serverAddress = serverAddress;
        this.procDirectory = procDirectory;
    }

    /** Whether it is root, or the user whose process this node is: they rule over it anyway. */
    public boolean isRoot() {
        var uid = uid();
        return uid.isPresent() && (uid.getAsInt() == ROOT_UID || uid.equals(processUid()));
    }

    private OptionalInt processUid() {
        try {
            return OptionalInt.of((Integer) Files.getAttribute(procDirectory, "unix:uid"));
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }

    /** The number of the user who holds the other end; empty: nobody on this machine, any more. */
    OptionalInt uid() {
        if (cachedUid.isEmpty() && isLocal()) {
            cachedUid = lookUpUid();
        }
        return cachedUid;
    }

    /** Whoever calls from here has the address that they call, or another one of the loopback. */
    private boolean isLocal() {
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
                var row =
                        lines.map(line -> line.strip().split("\\s+"))
                                .filter(columns -> columns.length > INODE_COLUMN)
                                .filter(columns -> columns[LOCAL_ADDRESS_COLUMN].equals(from) && columns[REMOTE_ADDRESS_COLUMN].equals(to))
                                .findFirst();
                if (row.isPresent()) {
                    var columns = row.get();
                    return columns[STATE_COLUMN].equals(STATE_ESTABLISHED) && !columns[INODE_COLUMN].equals(NO_INODE)
                            ? OptionalInt.of(Integer.parseUnsignedInt(columns[UID_COLUMN]))
                            : OptionalInt.empty();
                }
            } catch (IOException _) {
                // A kernel without IPv6 has no such table.
            }
        }
        return OptionalInt.empty();
    }

    /**
     * An address and port as the table has them: each four bytes as a number of this machine, and
     * in the wide one IPv4 addresses as a part of IPv6.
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
