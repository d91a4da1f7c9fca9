package dev.belay.qemu.network;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The set of a gate whose taps may send: elements that time out by themselves, changed in the
 * kernel's own words (netlink). Each change is one transaction; the set itself is made elsewhere,
 * and so are the taps' chains, which go the same way.
 *
 * <p>A change is BATCH_BEGIN, messages, BATCH_END. The kernel answers each message that fails, and
 * after all of them the one that asked for an answer, which here is the last.
 */
final class OpenSet {
    private static final Duration PATIENCE = Duration.ofSeconds(5);

    private static final int HEADER = 20;
    private static final int LONGEST_ELEMENT = 48;
    private static final int KEY = 16;

    private static final short BATCH_BEGIN = 0x10;
    private static final short BATCH_END = 0x11;
    private static final int NFTABLES = 10;
    private static final short DELETE_CHAIN = NFTABLES << 8 | 5;
    private static final short NEW_ELEMENT = NFTABLES << 8 | 12;
    private static final short DELETE_ELEMENT = NFTABLES << 8 | 14;
    private static final byte FAMILY_NETDEV = 5;

    private static final int CREATE = 0x400;

    private static final int NESTED = 0x8000;
    private static final int CHAIN_TABLE = 1;
    private static final int CHAIN_NAME = 3;
    private static final int LIST_TABLE = 1;
    private static final int LIST_SET = 2;
    private static final int LIST_ELEMENTS = 3;
    private static final int LIST_ELEMENT = 1;
    private static final int ELEMENT_KEY = 1;
    private static final int ELEMENT_TIMEOUT = 4;
    private static final int DATA_VALUE = 1;

    private final String table;
    private final String name;
    private @Nullable Netlink kernel;
    private int number;

    OpenSet(String table, String name) {
        this.table = table;
        this.name = name;
    }

    /**
     * Lets each tap's element, there or not, end so many milliseconds from now: a plain addition
     * does not renew on kernels before 6.12, and a plain deletion fails when the element has timed
     * out. Empty when the kernel has done it, else what it says.
     */
    Optional<String> renew(Map<String, Long> millis) {
        return change(millis, true);
    }

    /** Takes the taps out, also those that are not in. */
    Optional<String> remove(Iterable<String> taps) {
        var millis = new java.util.HashMap<String, Long>();
        taps.forEach(tap -> millis.put(tap, 1000L));
        return change(millis, false);
    }

    private synchronized Optional<String> change(Map<String, Long> millis, boolean stay) {
        var batch =
                ByteBuffer.allocate(
                                5 * HEADER
                                        + 3 * (64 + table.length() + name.length())
                                        + 3 * LONGEST_ELEMENT * millis.size())
                        .order(ByteOrder.nativeOrder());
        mark(batch, BATCH_BEGIN);
        var first = number;
        elements(batch, NEW_ELEMENT, Netlink.REQUEST | CREATE, millis);
        elements(batch, DELETE_ELEMENT, Netlink.REQUEST | (stay ? 0 : Netlink.ACKNOWLEDGE), millis);
        if (stay) {
            elements(batch, NEW_ELEMENT, Netlink.REQUEST | CREATE | Netlink.ACKNOWLEDGE, millis);
        }
        return commit(batch, first);
    }

    /** The tap's chain in the set's table, with its rules. */
    synchronized Optional<String> deleteChain(String tap) {
        var batch =
                ByteBuffer.allocate(3 * HEADER + 64 + table.length() + tap.length())
                        .order(ByteOrder.nativeOrder());
        mark(batch, BATCH_BEGIN);
        var first = number;
        var message =
                header(
                        batch,
                        DELETE_CHAIN,
                        Netlink.REQUEST | Netlink.ACKNOWLEDGE,
                        FAMILY_NETDEV,
                        0);
        text(batch, CHAIN_TABLE, table);
        text(batch, CHAIN_NAME, tap);
        batch.putInt(message, batch.position() - message);
        return commit(batch, first);
    }

    /** The last message is the one that asks for an answer. */
    private Optional<String> commit(ByteBuffer batch, int first) {
        var last = number;
        mark(batch, BATCH_END);
        try {
            var open =
                    kernel == null ? Netlink.open(Netlink.Subsystem.NETFILTER, PATIENCE) : kernel;
            kernel = open;
            open.send(batch.flip());
            var error = open.outcome(first, last);
            return error == 0
                    ? Optional.empty()
                    : Optional.of("the kernel rejected the change, error " + error);
        } catch (IOException e) {
            disconnect();
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private void disconnect() {
        if (kernel != null) {
            kernel.close();
            kernel = null;
        }
    }

    private void elements(ByteBuffer batch, short type, int flags, Map<String, Long> millis) {
        var message = header(batch, type, flags, FAMILY_NETDEV, 0);
        text(batch, LIST_TABLE, table);
        text(batch, LIST_SET, name);
        var list = attribute(batch, LIST_ELEMENTS | NESTED);
        millis.forEach((tap, timeout) -> {
            var element = attribute(batch, LIST_ELEMENT | NESTED);
            var key = attribute(batch, ELEMENT_KEY | NESTED);
            var value = attribute(batch, DATA_VALUE);
            batch.put(java.util.Arrays.copyOf(ascii(tap), KEY));
            end(batch, value);
            end(batch, key);
            if (type == NEW_ELEMENT) {
                var time = attribute(batch, ELEMENT_TIMEOUT);
                batch.order(ByteOrder.BIG_ENDIAN).putLong(timeout).order(ByteOrder.nativeOrder());
                end(batch, time);
            }
            end(batch, element);
        });
        end(batch, list);
        batch.putInt(message, batch.position() - message);
    }

    private void mark(ByteBuffer batch, short type) {
        header(batch, type, Netlink.REQUEST, (byte) 0, NFTABLES);
    }

    /** Starts a message, which may have no more than that; answers where. */
    private int header(ByteBuffer batch, short type, int flags, byte family, int resource) {
        var start = batch.position();
        batch.putInt(HEADER).putShort(type).putShort((short) flags).putInt(++number).putInt(0);
        batch.put(family).put((byte) 0);
        batch.order(ByteOrder.BIG_ENDIAN).putShort((short) resource).order(ByteOrder.nativeOrder());
        return start;
    }

    private static int attribute(ByteBuffer batch, int type) {
        var start = batch.position();
        batch.putShort((short) 0).putShort((short) type);
        return start;
    }

    private static void end(ByteBuffer batch, int start) {
        var length = batch.position() - start;
        batch.putShort(start, (short) length);
        batch.position(start + Netlink.aligned(length));
    }

    private static void text(ByteBuffer batch, int type, String text) {
        var start = attribute(batch, type);
        batch.put(ascii(text)).put((byte) 0);
        end(batch, start);
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
