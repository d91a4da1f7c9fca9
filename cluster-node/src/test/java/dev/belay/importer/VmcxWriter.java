package dev.belay.importer;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * Writes Hyper-V's binary configuration format (.vmcx). The file has a single key table and no
 * checksums.
 */
@SuppressWarnings("ByteBufferBackingArray") // Every buffer here covers a whole array.
final class VmcxWriter {
    static final int OBJECT_LIST_OFFSET = 0x2000;
    static final int KEY_TABLE_OFFSET = 0x3000;
    static final int FIRST_KEY_OFFSET = KEY_TABLE_OFFSET + 10;

    private final ByteBuffer file = ByteBuffer.allocate(0x10000).order(ByteOrder.LITTLE_ENDIAN);
    private final Map<String, Integer> keyOffsets = new HashMap<>();

    private VmcxWriter() {}

    /**
     * Returns the file's contents.
     *
     * @param settings maps each path below the root key {@code configuration} to an integer,
     *     Boolean or string
     */
    static byte[] write(Map<String, Object> settings) {
        var writer = new VmcxWriter();
        var file = writer.file;
        file.putInt(0x01282014).putInt(0).putShort((short) 1).putInt(0x400);
        file.position(KEY_TABLE_OFFSET)
                .putShort((short) 2)
                .putShort((short) 1)
                .putShort((short) 1)
                .putInt(0);
        settings.forEach((path, value) -> writer.writeSetting("configuration/" + path, value));
        int end = file.position();
        file.position(OBJECT_LIST_OFFSET).putInt(0x01110001).putInt(1);
        writeObjectEntry(file, 2, KEY_TABLE_OFFSET, end - KEY_TABLE_OFFSET);
        return Arrays.copyOf(file.array(), end);
    }

    /** Writes an entry of an object list at the buffer's position. */
    static void writeObjectEntry(ByteBuffer file, int type, long offset, int length) {
        file.put((byte) type).putInt(0).putLong(offset).putInt(length).put((byte) 1);
    }

    private void writeSetting(String path, Object value) {
        switch (value) {
            case Integer number -> writeKey(path, 3, allocate(8).putLong(number));
            case Boolean flag -> writeKey(path, 8, allocate(4).putInt(flag ? 1 : 0));
            default -> {
                var text = value.toString().getBytes(UTF_16LE);
                writeKey(path, 6, allocate(4 + text.length).putInt(text.length).put(text));
            }
        }
    }

    /**
     * Writes a key and any missing parents.
     *
     * @param type 3 for an integer, 6 for a string, 8 for a Boolean, 9 for a parent key
     */
    private void writeKey(String path, int type, ByteBuffer value) {
        int slash = path.lastIndexOf('/');
        var parent = path.substring(0, Math.max(0, slash));
        if (slash > 0 && !keyOffsets.containsKey(parent)) {
            writeKey(parent, 9, allocate(12));
        }
        var name = (path.substring(slash + 1) + "\0").getBytes(UTF_8);
        keyOffsets.put(path, file.position() - KEY_TABLE_OFFSET);
        file.putShort((short) type).putInt(21 + name.length + value.capacity());
        file.putShort((short) (slash > 0 ? 1 : 0)).putInt(keyOffsets.getOrDefault(parent, 0));
        file.putLong(0).put((byte) name.length).put(name).put(value.array());
    }

    private static ByteBuffer allocate(int size) {
        return ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
    }
}
