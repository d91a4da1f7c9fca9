package dev.belay.foreign.disk;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import org.apache.commons.io.function.Uncheck;
import org.apache.commons.io.input.BoundedInputStream;

/**
 * A file, a block device, or a member of a tar file.
 *
 * @param name for messages
 * @param runs for a sparse member, the parts that the archive stores, in order; otherwise empty
 */
record Slice(String name, Path file, long offset, long length, boolean isMember, List<Run> runs) {
    /** A range of a sparse member that is not a hole. */
    record Run(long start, long length) {}

    static Slice of(Path file) throws IOException {
        var kind = Files.readAttributes(file, BasicFileAttributes.class);
        boolean isBlockDevice = ((int) Files.getAttribute(file, "unix:mode") & 0xf000) == 0x6000;
        // Opening a FIFO would hang.
        if (!kind.isRegularFile() && !isBlockDevice) {
            throw new ImportException(
                    "%s is not a file or block device.".formatted(shown(file)), "Check the path.");
        }
        try (var open = FileChannel.open(file)) {
            return new Slice(shown(file), file, 0, open.size(), false, List.of());
        }
    }

    static String shown(Object text) {
        return Fields.shown(text.toString(), 300);
    }

    boolean isSparse() {
        return !runs.isEmpty();
    }

    long storedBytes() {
        return isSparse() ? runs.stream().mapToLong(Run::length).sum() : length;
    }

    /** Reads the parts as one stream, and keeps only one of them open. */
    @SuppressWarnings("JdkObsolete") // SequenceInputStream requires an Enumeration.
    static InputStream join(List<Slice> parts) {
        var remaining = parts.iterator();
        return new SequenceInputStream(
                new Enumeration<InputStream>() {
                    @Override
                    public boolean hasMoreElements() {
                        return remaining.hasNext();
                    }

                    @Override
                    public InputStream nextElement() {
                        return Uncheck.get(remaining.next()::open);
                    }
                });
    }

    private Slice part(Path source, long start, long bytes) {
        return new Slice(name, source, start, bytes, true, List.of());
    }

    private List<Slice> runsAndHoles() {
        var zeros = Path.of("/dev/zero");
        var parts = new ArrayList<Slice>();
        long stored = offset;
        long end = 0;
        for (var run : runs) {
            parts.add(part(zeros, 0, run.start() - end));
            parts.add(part(file, stored, run.length()));
            stored += run.length();
            end = run.start() + run.length();
        }
        parts.add(part(zeros, 0, length - end));
        return parts;
    }

    InputStream open() throws IOException {
        if (isSparse()) {
            return join(runsAndHoles());
        }
        return BoundedInputStream.builder()
                .setInputStream(Channels.newInputStream(FileChannel.open(file).position(offset)))
                .setMaxCount(length)
                .get();
    }

    byte[] head(int bytes) throws IOException {
        try (var in = open()) {
            return in.readNBytes(bytes);
        }
    }

    /** Returns the options with which QEMU opens exactly these bytes. */
    ObjectNode options() {
        var whole =
                StoredJson.MAPPER
                        .createObjectNode()
                        .put("driver", Files.isRegularFile(file) ? "file" : "host_device")
                        .put("filename", file.toString());
        return isMember
                ? whole.objectNode()
                        .put("driver", "raw")
                        .put("offset", offset)
                        .put("size", length)
                        .set("file", whole)
                : whole;
    }
}
