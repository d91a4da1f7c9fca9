package dev.belay.qemu.backup;

import dev.belay.qemu.disk.ChangePoint;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Base64;
import java.util.BitSet;
import java.util.Optional;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * States that a backup equals a disk copy, except for the given chunks and those that the copy has
 * changed since the point (safety rule 41).
 */
record Baseline(ChangePoint point, BitSet otherChunks) {
    private static final int MAX_BYTES = 64 * 1024;

    /** Besides saving space, gzip detects damage, because a backup's manifest has no checksum. */
    String encode() throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var out = new DataOutputStream(new GZIPOutputStream(bytes))) {
            out.writeLong(point.timeline());
            out.writeInt(point.generation());
            out.write(otherChunks.toByteArray());
        }
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }

    /** Returns empty if the text is damaged. */
    static Optional<Baseline> decode(String text) {
        try (var in =
                new DataInputStream(
                        new GZIPInputStream(
                                new ByteArrayInputStream(Base64.getDecoder().decode(text))))) {
            var baseline =
                    new Baseline(
                            new ChangePoint(in.readLong(), in.readInt()),
                            BitSet.valueOf(in.readNBytes(MAX_BYTES)));
            return in.read() < 0 ? Optional.of(baseline) : Optional.empty();
        } catch (IOException | IllegalArgumentException _) {
            return Optional.empty();
        }
    }
}
