package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import dev.belay.input.FieldReader;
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
import tools.jackson.databind.node.ObjectNode;

/**
 * A readable range of bytes: a file, a block device, or a member of a tar file.
 *
 * @param name the name to use in messages
 * @param dataRanges the ranges that hold data, in order, if this is a sparse tar member; otherwise
 *     empty
 */
record FileSlice(
        String name,
        Path path,
        long offset,
        long length,
        boolean isArchiveMember,
        List<DataRange> dataRanges) {
    record DataRange(long start, long length) {}

    static FileSlice of(Path file) throws IOException {
        var attributes = Files.readAttributes(file, BasicFileAttributes.class);
        boolean isBlockDevice = ((int) Files.getAttribute(file, "unix:mode") & 0xf000) == 0x6000;
        // Reject all other file types, because opening a FIFO would hang.
        if (!attributes.isRegularFile() && !isBlockDevice) {
            throw new ImportException(
                    "%s is not a file or block device.".formatted(toDisplayText(file)),
                    "Check the path.");
        }
        try (var channel = FileChannel.open(file)) {
            return new FileSlice(toDisplayText(file), file, 0, channel.size(), false, List.of());
        }
    }

    static String toDisplayText(Object text) {
        return FieldReader.toDisplayText(text.toString(), 300);
    }

    boolean isSparse() {
        return !dataRanges.isEmpty();
    }

    long storedBytes() {
        return isSparse() ? dataRanges.stream().mapToLong(DataRange::length).sum() : length;
    }

    /** Concatenates the parts into a stream that keeps only one part open at a time. */
    @SuppressWarnings("JdkObsolete") // SequenceInputStream requires an Enumeration.
    static InputStream concatenate(List<FileSlice> parts) {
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

    private FileSlice part(Path source, long start, long bytes) {
        return new FileSlice(name, source, start, bytes, true, List.of());
    }

    /** Expands a sparse tar member into parts that alternate between holes and data. */
    private List<FileSlice> dataAndHoles() {
        var zeros = Path.of("/dev/zero");
        var parts = new ArrayList<FileSlice>();
        long storedOffset = offset;
        long previousRangeEnd = 0;
        for (var range : dataRanges) {
            parts.add(part(zeros, 0, range.start() - previousRangeEnd));
            parts.add(part(path, storedOffset, range.length()));
            storedOffset += range.length();
            previousRangeEnd = range.start() + range.length();
        }
        parts.add(part(zeros, 0, length - previousRangeEnd));
        return parts;
    }

    InputStream open() throws IOException {
        if (isSparse()) {
            return concatenate(dataAndHoles());
        }
        return BoundedInputStream.builder()
                .setInputStream(Channels.newInputStream(FileChannel.open(path).position(offset)))
                .setMaxCount(length)
                .get();
    }

    byte[] readFirstBytes(int maxBytes) throws IOException {
        try (var in = open()) {
            return in.readNBytes(maxBytes);
        }
    }

    /** Returns the options with which QEMU opens exactly these bytes. */
    ObjectNode qemuOptions() {
        var fileOptions =
                StoredJson.MAPPER
                        .createObjectNode()
                        .put("driver", Files.isRegularFile(path) ? "file" : "host_device")
                        .put("filename", path.toString());
        return isArchiveMember
                ? fileOptions
                        .objectNode()
                        .put("driver", "raw")
                        .put("offset", offset)
                        .put("size", length)
                        .set("file", fileOptions)
                : fileOptions;
    }
}
