package dev.belay.importer;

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
 * Parses Hyper-V's undocumented binary .vmcx format. The result is the same tree of keys that older
 * Hyper-V versions store as XML. Checksums are not verified.
 *
 * <p>The file has two headers, followed by a list of objects. Each object is either another list or
 * a table of keys. Each key refers to its parent by table number and offset. All numbers are
 * little-endian.
 */
final class VmcxParser {
    private static final int SIGNATURE = 0x01282014;
    private static final int VERSION = 0x400;
    private static final int SECOND_HEADER_OFFSET = 0x1000;
    private static final int FIRST_LIST_OFFSET = 0x2000;
    private static final int LIST_SIGNATURE = 0x01110001;
    private static final int LIST_HEADER_BYTES = 8;
    private static final int LIST_ENTRY_BYTES = 18;
    private static final int TABLE_HEADER_BYTES = 10;
    private static final int KEY_HEADER_BYTES = 21;

    private static final int OBJECT_TYPE_LIST = 1;
    private static final int OBJECT_TYPE_TABLE = 2;

    private static final int KEY_TYPE_FREE = 1;
    private static final int KEY_TYPE_SIGNED = 3;
    private static final int KEY_TYPE_UNSIGNED = 4;
    private static final int KEY_TYPE_TEXT = 6;
    private static final int KEY_TYPE_BOOLEAN = 8;

    private final ByteBuffer file;
    private final Map<Integer, Table> tables = new TreeMap<>();
    private final Map<Long, Key> keys = new LinkedHashMap<>();

    /**
     * Limits the work that a damaged file can cause. The regions of a valid file do not overlap, so
     * their total size cannot exceed the file size.
     */
    private long remainingByteBudget;

    private record Table(int sequenceNumber, ByteBuffer bytes) {}

    /**
     * A parsed key.
     *
     * @param parentId the parent's {@link #keyId}, or 0 for a top-level key
     */
    private record Key(long parentId, ConfigNode node) {}

    private VmcxParser(byte[] content) {
        file = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
        remainingByteBudget = content.length;
    }

    static boolean isVmcx(byte[] content) {
        return content.length >= 4 && new VmcxParser(content).file.getInt(0) == SIGNATURE;
    }

    /** Parses the file and returns its top-level {@code configuration} node. */
    static ConfigNode parse(byte[] content) {
        var parser = new VmcxParser(content);
        parser.checkVersion();
        parser.findTables();
        parser.tables.forEach((tableNumber, table) -> parser.readKeys(tableNumber, table.bytes()));
        return parser.buildTree().atPath("configuration");
    }

    private void checkVersion() {
        var firstHeader = slice(file, 0, 14);
        var secondHeader = slice(file, SECOND_HEADER_OFFSET, 14);
        boolean secondIsNewer =
                secondHeader.getInt(0) == SIGNATURE && u16(secondHeader, 8) > u16(firstHeader, 8);
        int version = (secondIsNewer ? secondHeader : firstHeader).getInt(10);
        if (version != VERSION) {
            throw new ImportException(
                    "The .vmcx file has format version 0x%x, but only 0x%x is supported."
                            .formatted(version, VERSION),
                    "Convert the disks with qemu-img convert, and create the VM with belay vm create.");
        }
    }

    private void findTables() {
        var pendingOffsets = new ArrayDeque<>(List.of((long) FIRST_LIST_OFFSET));
        var visitedOffsets = new HashSet<>(pendingOffsets);
        while (!pendingOffsets.isEmpty()) {
            long listOffset = pendingOffsets.remove();
            var header = readRegion(listOffset, LIST_HEADER_BYTES);
            if (header.getInt(0) != LIST_SIGNATURE) {
                throw damagedFileError("an object list is missing");
            }
            var list =
                    readRegion(listOffset + LIST_HEADER_BYTES, u32(header, 4) * LIST_ENTRY_BYTES);
            for (int position = 0; position < list.limit(); position += LIST_ENTRY_BYTES) {
                int type = list.get(position);
                long offset = list.getLong(position + 5);
                boolean isInUse = list.get(position + 17) != 0;
                if (isInUse && type == OBJECT_TYPE_LIST && visitedOffsets.add(offset)) {
                    pendingOffsets.add(offset);
                } else if (isInUse && type == OBJECT_TYPE_TABLE) {
                    addTable(readRegion(offset, u32(list, position + 13)));
                }
            }
        }
    }

    /**
     * Hyper-V writes a changed table to a new location, so a table can occur several times. The
     * copy with the highest sequence number wins.
     */
    private void addTable(ByteBuffer bytes) {
        var header = slice(bytes, 0, TABLE_HEADER_BYTES);
        tables.merge(
                u16(header, 2),
                new Table(u16(header, 4), bytes),
                (existing, candidate) ->
                        candidate.sequenceNumber() > existing.sequenceNumber()
                                ? candidate
                                : existing);
    }

    private void readKeys(int tableNumber, ByteBuffer table) {
        int position = TABLE_HEADER_BYTES;
        while (position + KEY_HEADER_BYTES <= table.limit() && u32(table, position + 2) != 0) {
            long length = u32(table, position + 2);
            if (table.get(position) != KEY_TYPE_FREE) {
                keys.put(keyId(tableNumber, position), parseKey(slice(table, position, length)));
            }
            // Clamp the position, because the length of a free entry has not been validated.
            position = (int) Math.min(position + length, table.limit());
        }
    }

    private Key parseKey(ByteBuffer entry) {
        var header = slice(entry, 0, KEY_HEADER_BYTES);
        int nameLength = Byte.toUnsignedInt(header.get(20));
        var node =
                new ConfigNode(
                        decode(slice(entry, KEY_HEADER_BYTES, Math.max(0, nameLength - 1)), UTF_8));
        int valueOffset = KEY_HEADER_BYTES + nameLength;
        var value = slice(entry, valueOffset, entry.limit() - valueOffset);
        boolean storedOutsideTable = (header.get(1) & 1) != 0;
        node.setText(
                switch (header.get(0)) {
                    case KEY_TYPE_SIGNED -> Long.toString(slice(value, 0, 8).getLong(0));
                    case KEY_TYPE_UNSIGNED -> Long.toUnsignedString(slice(value, 0, 8).getLong(0));
                    case KEY_TYPE_BOOLEAN -> String.valueOf(slice(value, 0, 1).get(0) != 0);
                    case KEY_TYPE_TEXT -> readString(value, storedOutsideTable);
                    default -> "";
                });
        int parentTableNumber = u16(header, 6);
        return new Key(parentTableNumber == 0 ? 0 : keyId(parentTableNumber, u32(header, 8)), node);
    }

    private String readString(ByteBuffer value, boolean storedOutsideTable) {
        long length = u32(slice(value, 0, 4), 0);
        return decode(
                storedOutsideTable
                        ? readRegion(slice(value, 4, 8).getLong(0), length)
                        : slice(value, 4, length),
                UTF_16LE);
    }

    private ConfigNode buildTree() {
        var root = new ConfigNode("");
        for (var key : keys.values()) {
            var parent = keys.get(key.parentId());
            if (key.parentId() == 0) {
                root.addChild(key.node());
            } else if (parent != null) {
                parent.node().addChild(key.node());
            }
        }
        // Reject keys that are unreachable from the root, because ignoring them could silently drop
        // a disk.
        int reachableCount = 0;
        for (var queue = new ArrayDeque<>(root.children()); !queue.isEmpty(); reachableCount++) {
            queue.addAll(queue.remove().children());
        }
        if (reachableCount < keys.size()) {
            throw damagedFileError("some settings are not connected to the rest");
        }
        return root;
    }

    private ByteBuffer readRegion(long offset, long length) {
        var bytes = slice(file, offset, length);
        remainingByteBudget -= length;
        if (remainingByteBudget < 0) {
            throw damagedFileError("its parts overlap");
        }
        return bytes;
    }

    private static ByteBuffer slice(ByteBuffer buffer, long offset, long length) {
        if (offset < 0 || length < 0 || offset > buffer.limit() - length) {
            throw damagedFileError("a part of it is out of bounds");
        }
        return buffer.slice((int) offset, (int) length).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static long keyId(int tableNumber, long offset) {
        return ((long) tableNumber << 32) | offset;
    }

    private static String decode(ByteBuffer bytes, Charset charset) {
        return charset.decode(bytes).toString();
    }

    private static int u16(ByteBuffer bytes, int position) {
        return Short.toUnsignedInt(bytes.getShort(position));
    }

    private static long u32(ByteBuffer bytes, int position) {
        return Integer.toUnsignedLong(bytes.getInt(position));
    }

    private static ImportException damagedFileError(String reason) {
        return new ImportException(
                "The .vmcx file is truncated or damaged: %s.".formatted(reason),
                DescriptionValues.REMEDY_EXPORT_AGAIN);
    }
}
