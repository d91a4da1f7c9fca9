package dev.belay.persistence.raft.codec;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.UUID;

/** Writes a message field by field, in the form that {@link WireReader} reads. */
public final class WireWriter {
    private final ByteArrayOutputStream buffer = new ByteArrayOutputStream(256);
    private final DataOutputStream out = new DataOutputStream(buffer);

    private interface WriteAction {
        void run() throws IOException;
    }

    private WireWriter write(WriteAction action) {
        try {
            action.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return this;
    }

    public WireWriter u8(int value) {
        return write(() -> out.writeByte(value));
    }

    WireWriter bool(boolean value) {
        return u8(value ? 1 : 0);
    }

    public WireWriter i32(int value) {
        return write(() -> out.writeInt(value));
    }

    public WireWriter i64(long value) {
        return write(() -> out.writeLong(value));
    }

    public WireWriter uuid(UUID value) {
        return i64(value.getMostSignificantBits()).i64(value.getLeastSignificantBits());
    }

    /** Writes a length prefix, followed by the bytes. */
    public WireWriter bytes(byte[] value) {
        return i32(value.length).write(() -> out.write(value));
    }

    /** Writes bytes without a length prefix. This must be the last field. */
    public WireWriter remainingBytes(byte[] value) {
        return write(() -> out.write(value));
    }

    public WireWriter text(String value) {
        return bytes(value.getBytes(StandardCharsets.UTF_8));
    }

    public byte[] toBytes() {
        return buffer.toByteArray();
    }
}
