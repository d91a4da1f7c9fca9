package dev.belay.qemu.network;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Updates the nftables set of open tap devices. The {@link PacketFilter} lets a tap transmit only
 * while it is in this set, and the set's elements expire automatically. The filter creates the set
 * and the taps' chains; this class uses netlink to change elements and delete chains.
 *
 * <p>Each change is one transaction: BATCH_BEGIN, the messages, and BATCH_END. The kernel replies
 * only to failed messages and to the last message, which requests an acknowledgment. Methods return
 * an error message, or empty on success.
 */
final class OpenTapSet {
    /** The timeout of an element that never expires. */
    static final long NO_TIMEOUT = 0;

    private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(5);

    private static final int HEADER_BYTES = 20;
    private static final int MAX_ELEMENT_BYTES = 48;
    private static final int KEY_BYTES = 16;

    private static final short BATCH_BEGIN = 0x10;
    private static final short BATCH_END = 0x11;
    private static final int NFNL_SUBSYS_NFTABLES = 10;
    private static final short DELETE_CHAIN = NFNL_SUBSYS_NFTABLES << 8 | 5;
    private static final short NEW_ELEMENT = NFNL_SUBSYS_NFTABLES << 8 | 12;
    private static final short DELETE_ELEMENT = NFNL_SUBSYS_NFTABLES << 8 | 14;
    private static final byte FAMILY_NETDEV = 5;

    private static final int NLM_F_CREATE = 0x400;

    private static final int NLA_F_NESTED = 0x8000;
    private static final int NFTA_CHAIN_TABLE = 1;
    private static final int NFTA_CHAIN_NAME = 3;
    private static final int NFTA_SET_ELEM_LIST_TABLE = 1;
    private static final int NFTA_SET_ELEM_LIST_SET = 2;
    private static final int NFTA_SET_ELEM_LIST_ELEMENTS = 3;
    private static final int NFTA_LIST_ELEM = 1;
    private static final int NFTA_SET_ELEM_KEY = 1;
    private static final int NFTA_SET_ELEM_TIMEOUT = 4;
    private static final int NFTA_DATA_VALUE = 1;

    private final String table;
    private final String setName;
    private @Nullable Netlink netlink;
    private int sequenceNumber;

    OpenTapSet(String table, String setName) {
        this.table = table;
        this.setName = setName;
    }

    /**
     * Sets the timeout of each tap's element, whether or not the element exists. The transaction
     * adds, deletes and re-adds it, because deleting an expired element fails, and adding an
     * existing one does not renew it before Linux 6.12.
     */
    Optional<String> renew(Map<String, Long> timeoutsMillis) {
        return update(timeoutsMillis, true);
    }

    /**
     * Removes the taps from the set. Each tap is first added with an arbitrary timeout, because
     * deleting an absent element would fail.
     */
    Optional<String> remove(Iterable<String> taps) {
        var timeoutsMillis = new HashMap<String, Long>();
        taps.forEach(tap -> timeoutsMillis.put(tap, 1000L));
        return update(timeoutsMillis, false);
    }

    private synchronized Optional<String> update(
            Map<String, Long> timeoutsMillis, boolean keepInSet) {
        var batch =
                ByteBuffer.allocate(
                                5 * HEADER_BYTES
                                        + 3 * (64 + table.length() + setName.length())
                                        + 3 * MAX_ELEMENT_BYTES * timeoutsMillis.size())
                        .order(ByteOrder.nativeOrder());
        putBatchMarker(batch, BATCH_BEGIN);
        var firstSequence = sequenceNumber;
        putElementsMessage(
                batch, NEW_ELEMENT, Netlink.NLM_F_REQUEST | NLM_F_CREATE, timeoutsMillis);
        putElementsMessage(
                batch,
                DELETE_ELEMENT,
                Netlink.NLM_F_REQUEST | (keepInSet ? 0 : Netlink.NLM_F_ACK),
                timeoutsMillis);
        if (keepInSet) {
            putElementsMessage(
                    batch,
                    NEW_ELEMENT,
                    Netlink.NLM_F_REQUEST | NLM_F_CREATE | Netlink.NLM_F_ACK,
                    timeoutsMillis);
        }
        return commit(batch, firstSequence);
    }

    synchronized Optional<String> deleteChain(String tap) {
        var batch =
                ByteBuffer.allocate(3 * HEADER_BYTES + 64 + table.length() + tap.length())
                        .order(ByteOrder.nativeOrder());
        putBatchMarker(batch, BATCH_BEGIN);
        var firstSequence = sequenceNumber;
        var messageStart =
                putHeader(
                        batch,
                        DELETE_CHAIN,
                        Netlink.NLM_F_REQUEST | Netlink.NLM_F_ACK,
                        FAMILY_NETDEV,
                        0);
        putString(batch, NFTA_CHAIN_TABLE, table);
        putString(batch, NFTA_CHAIN_NAME, tap);
        batch.putInt(messageStart, batch.position() - messageStart);
        return commit(batch, firstSequence);
    }

    /**
     * Sends the batch and waits for the result. The last message must request an acknowledgment.
     */
    private Optional<String> commit(ByteBuffer batch, int firstSequence) {
        var lastSequence = sequenceNumber;
        putBatchMarker(batch, BATCH_END);
        try {
            var socket =
                    netlink == null
                            ? Netlink.open(Netlink.Subsystem.NETFILTER, REPLY_TIMEOUT)
                            : netlink;
            netlink = socket;
            socket.send(batch.flip());
            var error = socket.awaitAck(firstSequence, lastSequence);
            return error == 0
                    ? Optional.empty()
                    : Optional.of("the kernel rejected the change, error " + error);
        } catch (IOException e) {
            disconnect();
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private void disconnect() {
        if (netlink != null) {
            netlink.close();
            netlink = null;
        }
    }

    private void putElementsMessage(
            ByteBuffer batch, short type, int flags, Map<String, Long> timeoutsMillis) {
        var messageStart = putHeader(batch, type, flags, FAMILY_NETDEV, 0);
        putString(batch, NFTA_SET_ELEM_LIST_TABLE, table);
        putString(batch, NFTA_SET_ELEM_LIST_SET, setName);
        var listStart = beginAttribute(batch, NFTA_SET_ELEM_LIST_ELEMENTS | NLA_F_NESTED);
        timeoutsMillis.forEach((tap, timeout) -> {
            var elementStart = beginAttribute(batch, NFTA_LIST_ELEM | NLA_F_NESTED);
            var keyStart = beginAttribute(batch, NFTA_SET_ELEM_KEY | NLA_F_NESTED);
            var valueStart = beginAttribute(batch, NFTA_DATA_VALUE);
            batch.put(Arrays.copyOf(ascii(tap), KEY_BYTES));
            endAttribute(batch, valueStart);
            endAttribute(batch, keyStart);
            if (type == NEW_ELEMENT && timeout != NO_TIMEOUT) {
                var timeoutStart = beginAttribute(batch, NFTA_SET_ELEM_TIMEOUT);
                batch.order(ByteOrder.BIG_ENDIAN).putLong(timeout).order(ByteOrder.nativeOrder());
                endAttribute(batch, timeoutStart);
            }
            endAttribute(batch, elementStart);
        });
        endAttribute(batch, listStart);
        batch.putInt(messageStart, batch.position() - messageStart);
    }

    private void putBatchMarker(ByteBuffer batch, short type) {
        putHeader(batch, type, Netlink.NLM_F_REQUEST, (byte) 0, NFNL_SUBSYS_NFTABLES);
    }

    /**
     * Writes a message header and returns its offset. A caller that appends attributes must update
     * the length field.
     */
    private int putHeader(ByteBuffer batch, short type, int flags, byte family, int resourceId) {
        var start = batch.position();
        batch.putInt(HEADER_BYTES)
                .putShort(type)
                .putShort((short) flags)
                .putInt(++sequenceNumber)
                .putInt(0);
        batch.put(family).put((byte) 0);
        batch.order(ByteOrder.BIG_ENDIAN)
                .putShort((short) resourceId)
                .order(ByteOrder.nativeOrder());
        return start;
    }

    private static int beginAttribute(ByteBuffer batch, int type) {
        var start = batch.position();
        batch.putShort((short) 0).putShort((short) type);
        return start;
    }

    private static void endAttribute(ByteBuffer batch, int start) {
        var length = batch.position() - start;
        batch.putShort(start, (short) length);
        batch.position(start + Netlink.align(length));
    }

    private static void putString(ByteBuffer batch, int type, String text) {
        var start = beginAttribute(batch, type);
        batch.put(ascii(text)).put((byte) 0);
        endAttribute(batch, start);
    }

    private static byte[] ascii(String text) {
        return text.getBytes(US_ASCII);
    }
}
