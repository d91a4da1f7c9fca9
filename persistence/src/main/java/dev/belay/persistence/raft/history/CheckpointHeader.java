package dev.belay.persistence.raft.history;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.io.IOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;

/**
 * Describes a checkpoint. It is stored after the parts, so a checkpoint with a header is complete.
 *
 * @param offset the last event that the checkpoint includes
 * @param lastEventAt the time of that event
 */
public record CheckpointHeader(
        long offset, Instant createdAt, Instant lastEventAt, List<Section> sections) {
    private static final int FORMAT = 1;

    /** The state of one projection, which is stored in parts with consecutive keys. */
    public record Section(String name, long firstPart, int partCount, String checksum) {}

    byte[] toBytes() {
        var out =
                new WireWriter()
                        .u8(FORMAT)
                        .i64(offset)
                        .i64(createdAt.toEpochMilli())
                        .i64(lastEventAt.toEpochMilli())
                        .i32(sections.size());
        sections.forEach(section ->
                out.text(section.name())
                        .i64(section.firstPart())
                        .i32(section.partCount())
                        .text(section.checksum()));
        var body = out.toBytes();
        return new WireWriter().bytes(body).text(checksum(body)).toBytes();
    }

    static CheckpointHeader parse(byte[] bytes) throws IOException {
        try {
            var outer = new WireReader(bytes);
            var body = outer.bytes();
            var in = new WireReader(body);
            if (!outer.text().equals(checksum(body)) || in.u8() != FORMAT) {
                throw new IOException("its header does not match its checksum");
            }
            return new CheckpointHeader(
                    in.i64(),
                    Instant.ofEpochMilli(in.i64()),
                    Instant.ofEpochMilli(in.i64()),
                    in.list(20, () -> new Section(in.text(), in.i64(), in.i32(), in.text())));
        } catch (WireReader.MalformedException e) {
            throw new IOException("its header is malformed", e);
        }
    }

    static String checksum(byte[] bytes) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
