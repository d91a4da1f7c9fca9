package dev.belay.foreign;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.Charset;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Parses Hyper-V's undocumented .vmcx container into the tree that older versions store as XML.
 * Checksums are not verified.
 *
 * <p>Two headers are followed by a list of objects, which are key tables or further lists. Each key
 * names its parent by table number and offset. All numbers are little-endian.
 */
final class Vmcx {
    private static final int SIGNATURE = 0x01282014;
    private static final int VERSION = 0x400;
    private static final int SECOND_HEADER = 0x1000;
    private static final int FIRST_LIST = 0x2000;
    private static final int LIST_SIGNATURE = 0x01110001;
    private static final int LIST_HEADER = 8;
    private static final int LIST_ENTRY = 18;
    private static final int TABLE_HEADER = 10;
    private static final int KEY_HEADER = 21;

    private static final int LIST = 1;
    private static final int TABLE = 2;

    private static final int FREE = 1;
    private static final int SIGNED = 3;
    private static final int UNSIGNED = 4;
    private static final int TEXT = 6;
    private static final int BOOLEAN = 8;

    private final ByteBuffer file;
    private final Map<Integer, Table> tables = new TreeMap<>();
    private final Map<Long, Key> keys = new LinkedHashMap<>();

    /** Parts of a valid file do not overlap, so together they fit into it. This bounds the work. */
    private long unclaimed;

    private record Table(int sequence, ByteBuffer bytes) {}

    private record Key(long parent, Node node) {}

    private Vmcx(byte[] content) {
        file = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
        unclaimed = content.length;
    }

    static boolean matches(byte[] content) {
        return content.length >= 4 && new Vmcx(content).file.getInt(0) == SIGNATURE;
    }

    /** Returns the key {@code configuration}. */
    static Node parse(byte[] content) {
        var vmcx = new Vmcx(content);
        vmcx.checkVersion();
        vmcx.findTables();
        vmcx.tables.forEach((number, table) -> vmcx.readKeys(number, table.bytes()));
        return vmcx.tree().at("configuration");
    }

    private void checkVersion() {
        var first = part(file, 0, 14);
        var second = part(file, SECOND_HEADER, 14);
        boolean secondIsNewer = second.getInt(0) == SIGNATURE && u16(second, 8) > u16(first, 8);
        int version = (secondIsNewer ? second : first).getInt(10);
        if (version != VERSION) {
            throw new ImportException(
                    "The .vmcx file has format version 0x%x, but only 0x%x is supported."
                            .formatted(version, VERSION),
                    "Convert the disks with qemu-img convert, and create the VM with belay vm create.");
        }
    }

    private void findTables() {
        var pending = new ArrayDeque<>(List.of((long) FIRST_LIST));
        var seen = new HashSet<>(pending);
        while (!pending.isEmpty()) {
            long start = pending.remove();
            var header = claim(start, LIST_HEADER);
            if (header.getInt(0) != LIST_SIGNATURE) {
                throw damaged("an object list is missing");
            }
            var list = claim(start + LIST_HEADER, u32(header, 4) * LIST_ENTRY);
            for (int at = 0; at < list.limit(); at += LIST_ENTRY) {
                int type = list.get(at);
                long offset = list.getLong(at + 5);
                boolean used = list.get(at + 17) != 0;
                if (used && type == LIST && seen.add(offset)) {
                    pending.add(offset);
                } else if (used && type == TABLE) {
                    addTable(claim(offset, u32(list, at + 13)));
                }
            }
        }
    }

    /** Hyper-V writes a changed table to a new place, so the highest sequence number is current. */
    private void addTable(ByteBuffer bytes) {
        var header = part(bytes, 0, TABLE_HEADER);
        tables.merge(
                u16(header, 2),
                new Table(u16(header, 4), bytes),
                (old, next) -> next.sequence() > old.sequence() ? next : old);
    }

    private void readKeys(int number, ByteBuffer table) {
        int at = TABLE_HEADER;
        while (at + KEY_HEADER <= table.limit() && u32(table, at + 2) != 0) {
            long length = u32(table, at + 2);
            if (table.get(at) != FREE) {
                keys.put(place(number, at), key(part(table, at, length)));
            }
            // The space of a free entry is never read, so it only has to end the loop.
            at = (int) Math.min(at + length, table.limit());
        }
    }

    private Key key(ByteBuffer entry) {
        var header = part(entry, 0, KEY_HEADER);
        int nameLength = Byte.toUnsignedInt(header.get(20));
        var node = new Node(text(part(entry, KEY_HEADER, Math.max(0, nameLength - 1)), UTF_8));
        int valueAt = KEY_HEADER + nameLength;
        var value = part(entry, valueAt, entry.limit() - valueAt);
        boolean external = (header.get(1) & 1) != 0;
        node.setText(
                switch (header.get(0)) {
                    case SIGNED -> Long.toString(part(value, 0, 8).getLong(0));
                    case UNSIGNED -> Long.toUnsignedString(part(value, 0, 8).getLong(0));
                    case BOOLEAN -> String.valueOf(part(value, 0, 1).get(0) != 0);
                    case TEXT -> string(value, external);
                    default -> "";
                });
        int parentTable = u16(header, 6);
        return new Key(parentTable == 0 ? 0 : place(parentTable, u32(header, 8)), node);
    }

    private String string(ByteBuffer value, boolean external) {
        long length = u32(part(value, 0, 4), 0);
        return text(
                external ? claim(part(value, 4, 8).getLong(0), length) : part(value, 4, length),
                UTF_16LE);
    }

    private Node tree() {
        var root = new Node("");
        for (var key : keys.values()) {
            var parent = keys.get(key.parent());
            if (key.parent() == 0) {
                root.add(key.node());
            } else if (parent != null) {
                parent.node().add(key.node());
            }
        }
        // A key whose parent is missing or whose ancestors form a loop could be a lost disk.
        int reached = 0;
        for (var next = new ArrayDeque<>(root.children()); !next.isEmpty(); reached++) {
            next.addAll(next.remove().children());
        }
        if (reached < keys.size()) {
            throw damaged("some settings are not connected to the rest");
        }
        return root;
    }

    private ByteBuffer claim(long offset, long length) {
        var bytes = part(file, offset, length);
        unclaimed -= length;
        if (unclaimed < 0) {
            throw damaged("its parts overlap");
        }
        return bytes;
    }

    private static ByteBuffer part(ByteBuffer whole, long offset, long length) {
        if (offset < 0 || length < 0 || offset > whole.limit() - length) {
            throw damaged("a part of it is out of bounds");
        }
        return whole.slice((int) offset, (int) length).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static long place(int table, long offset) {
        return ((long) table << 32) | offset;
    }

    private static String text(ByteBuffer bytes, Charset charset) {
        return charset.decode(bytes).toString();
    }

    private static int u16(ByteBuffer bytes, int at) {
        return Short.toUnsignedInt(bytes.getShort(at));
    }

    private static long u32(ByteBuffer bytes, int at) {
        return Integer.toUnsignedLong(bytes.getInt(at));
    }

    private static ImportException damaged(String why) {
        return new ImportException(
                "The .vmcx file is truncated or damaged: %s.".formatted(why), Values.EXPORT_AGAIN);
    }
}
