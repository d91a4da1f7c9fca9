package dev.belay.persistence.raft.history;

import dev.belay.persistence.kryo.KryoCodec;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * Encodes the records of a projection. Each is serialized by itself, so that no size limit applies
 * to their sum, and each has its own manifest.
 */
record CheckpointRecords(KryoCodec codec) {
    byte[] encode(List<Object> records) {
        var bytes = new ByteArrayOutputStream();
        try (var out =
                new DataOutputStream(new BufferedOutputStream(new GZIPOutputStream(bytes)))) {
            out.writeInt(records.size());
            for (var record : records) {
                var manifest = codec.manifest(record);
                var content = codec.toBytes(record, manifest);
                out.writeUTF(manifest);
                out.writeInt(content.length);
                out.write(content);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    List<Object> decode(byte[] bytes) throws IOException {
        try (var in =
                new DataInputStream(
                        new BufferedInputStream(
                                new GZIPInputStream(new ByteArrayInputStream(bytes))))) {
            var records = new ArrayList<Object>();
            for (int remaining = in.readInt(); remaining > 0; remaining--) {
                var manifest = in.readUTF();
                records.add(codec.fromBytes(in.readNBytes(in.readInt()), manifest));
            }
            return records;
        }
    }
}
