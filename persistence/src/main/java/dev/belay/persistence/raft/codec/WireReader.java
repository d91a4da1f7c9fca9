package dev.belay.persistence.raft.codec;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Reads a binary message field by field. Lengths are checked against the remaining input before any
 * allocation, so corrupt input causes nothing worse than a {@link MalformedException}.
 */
public final class WireReader {
    public static final class MalformedException extends RuntimeException {
        public MalformedException(String message) {
            super(message);
        }
    }

    private final ByteBuffer in;

    public WireReader(byte[] bytes) {
        this(ByteBuffer.wrap(bytes));
    }

    public WireReader(ByteBuffer bytes) {
        in = bytes;
    }

    private void requireRemaining(long size) {
        if (size < 0 || size > in.remaining()) {
            throw new MalformedException(
                    "Expected " + size + " more bytes, but " + in.remaining() + " are left");
        }
    }

    public int u8() {
        requireRemaining(1);
        return in.get() & 0xff;
    }

    boolean bool() {
        int value = u8();
        if (value > 1) {
            throw new MalformedException("Expected 0 or 1, but got " + value);
        }
        return value == 1;
    }

    public int i32() {
        requireRemaining(Integer.BYTES);
        return in.getInt();
    }

    public long i64() {
        requireRemaining(Long.BYTES);
        return in.getLong();
    }

    public UUID uuid() {
        return new UUID(i64(), i64());
    }

    /** Reads a length-prefixed byte array. */
    public byte[] bytes() {
        int length = i32();
        requireRemaining(length);
        var value = new byte[length];
        in.get(value);
        return value;
    }

    public byte[] remainingBytes() {
        var value = new byte[in.remaining()];
        in.get(value);
        return value;
    }

    public String text() {
        return new String(bytes(), StandardCharsets.UTF_8);
    }

    /** Reads a list whose items each take at least the given number of bytes. */
    public <T> List<T> list(int minItemBytes, Supplier<T> itemReader) {
        int count = i32();
        requireRemaining(count < 0 ? count : (long) count * minItemBytes);
        var items = new ArrayList<T>(count);
        for (int i = 0; i < count; i++) {
            items.add(itemReader.get());
        }
        return List.copyOf(items);
    }

    public boolean hasMore() {
        return in.hasRemaining();
    }

    public void expectEnd() {
        if (in.hasRemaining()) {
            throw new MalformedException(in.remaining() + " bytes after the end of the message");
        }
    }
}
