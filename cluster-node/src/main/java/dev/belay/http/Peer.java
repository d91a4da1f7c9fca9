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
public final class Peer {
    public static final AttributeKey<Peer> KEY = AttributeKey.create("peer", Peer.class);

    private static final List<String> TABLES = List.of("net/tcp", "net/tcp6");
    private static final String CONNECTED = "01";
    private static final String NO_FILE = "0";
    private static final int ROOT = 0;

    // Columns of these tables.
    private static final int FROM = 1;
    private static final int TO = 2;
    private static final int STATE = 3;
    private static final int USER = 7;
    private static final int FILE = 9;

    private final InetSocketAddress other;
    private final InetSocketAddress own;
    private final Path proc;

    /** What was found once stays true: nobody but its owner gives a socket away. */
    private volatile OptionalInt known = OptionalInt.empty();

    /**
     * @param other address of the one who has called
     * @param own address at which they did
     * @param proc where the kernel has its tables for this process
     */
    Peer(InetSocketAddress other, InetSocketAddress own, Path proc) {
        this.other = other;
        this.own = own;
        this.proc = proc;
    }

    /** Whether it is root, or the user whose process this node is: they rule over it anyway. */
    public boolean isRoot() {
        var user = user();
        return user.isPresent() && (user.getAsInt() == ROOT || user.equals(self()));
    }

    private OptionalInt self() {
        try {
            return OptionalInt.of((Integer) Files.getAttribute(proc, "unix:uid"));
        } catch (IOException e) {
            return OptionalInt.empty();
        }
    }

    /** The number of the user who holds the other end; empty: nobody on this machine, any more. */
    OptionalInt user() {
        if (known.isEmpty() && isWithin()) {
            known = inTables();
        }
        return known;
    }

    /** Whoever calls from here has the address that they call, or another one of the loopback. */
    private boolean isWithin() {
        var from = other.getAddress();
        var to = own.getAddress();
        return from.equals(to) || (from.isLoopbackAddress() && to.isLoopbackAddress());
    }

    private OptionalInt inTables() {
        for (var table : TABLES) {
            boolean isWide = table.endsWith("6");
            var from = inTable(other, isWide);
            var to = inTable(own, isWide);
            try (var lines = Files.lines(proc.resolve(table))) {
                var found =
                        lines.map(line -> line.strip().split("\\s+"))
                                .filter(words -> words.length > FILE)
                                .filter(words -> words[FROM].equals(from) && words[TO].equals(to))
                                .findFirst();
                if (found.isPresent()) {
                    var words = found.get();
                    return words[STATE].equals(CONNECTED) && !words[FILE].equals(NO_FILE)
                            ? OptionalInt.of(Integer.parseUnsignedInt(words[USER]))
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
    private static String inTable(InetSocketAddress address, boolean isWide) {
        var bytes = address.getAddress().getAddress();
        if (bytes.length == 4 && isWide) {
            var wide = new byte[16];
            Arrays.fill(wide, 10, 12, (byte) 0xff);
            System.arraycopy(bytes, 0, wide, 12, 4);
            bytes = wide;
        }
        var text = new StringBuilder();
        for (int word = 0; word < bytes.length; word += 4) {
            for (int i = 3; i >= 0; i--) {
                text.append("%02X".formatted(bytes[word + i]));
            }
        }
        return text + ":%04X".formatted(address.getPort());
    }
}
