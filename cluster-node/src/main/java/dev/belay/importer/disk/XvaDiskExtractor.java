package dev.belay.importer.disk;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.function.DoubleConsumer;
import java.util.regex.Pattern;
import net.jpountz.xxhash.XXHashFactory;
import org.apache.commons.codec.digest.DigestUtils;

/**
 * Extracts the disks of an XVA (a XenServer export) in one pass. A disk is a directory of numbered
 * chunks, each followed by its checksum. A gap in the numbering stands for chunks of zeros. A
 * zero-length chunk is a keepalive from the exporter: it has a number, but does not advance the
 * disk offset.
 */
final class XvaDiskExtractor {
    /** A generous limit, since XenServer writes chunks of 1 MiB. */
    private static final int MAX_CHUNK_BYTES = 16 << 20;

    /** Captures the disk's directory, the chunk number and, for a checksum file, its suffix. */
    private static final Pattern CHUNK_NAME =
            Pattern.compile("(.+)/(\\d{1,9})(\\.checksum|\\.xxhash)?");

    private final Path archive;
    private final Map<String, DiskCursor> cursorsByDirectory = new HashMap<>();
    private String lastChunkName = "";
    private byte[] lastChunk = new byte[0];

    record Target(Path file, long size) {}

    private static final class DiskCursor {
        private final RawDiskWriter writer;
        private final long size;
        private long lastChunkNumber = -1;
        private long offset;
        private int chunkSize;

        DiskCursor(RawDiskWriter writer, long size) {
            this.writer = writer;
            this.size = size;
        }
    }

    private XvaDiskExtractor(Path archive) {
        this.archive = archive;
    }

    static void extract(
            Path archive,
            Map<String, Target> targetsByDirectory,
            ImportMonitor monitor,
            DoubleConsumer progress)
            throws IOException {
        var extractor = new XvaDiskExtractor(archive);
        try (var tar = new TarArchives.SequentialReader(archive)) {
            for (var target : targetsByDirectory.entrySet()) {
                var writer = new RawDiskWriter(target.getValue().file(), monitor);
                extractor.cursorsByDirectory.put(
                        target.getKey(), new DiskCursor(writer, target.getValue().size()));
                writer.setLength(target.getValue().size());
            }
            for (var entry = tar.nextFile(); entry.isPresent(); entry = tar.nextFile()) {
                monitor.checkNotAborted();
                extractor.processEntry(
                        TarArchives.normalizeName(entry.get().getName()),
                        tar.readContent(entry.get(), MAX_CHUNK_BYTES));
                progress.accept(tar.fractionRead());
            }
            // A disk's final chunk is exported even if it is all zeros, so a disk that ends early
            // indicates a truncated archive.
            extractor.cursorsByDirectory.forEach((directory, disk) -> {
                if (disk.offset < disk.size) {
                    throw TarArchives.damagedArchiveError(
                            archive,
                            "disk %s ends after %d of %d MiB"
                                    .formatted(directory, disk.offset >> 20, disk.size >> 20));
                }
            });
        } finally {
            for (var disk : extractor.cursorsByDirectory.values()) {
                disk.writer.close();
            }
        }
    }

    private void processEntry(String name, byte[] content) throws IOException {
        var matcher = CHUNK_NAME.matcher(name);
        var disk = matcher.matches() ? cursorsByDirectory.get(matcher.group(1)) : null;
        if (disk == null) {
            return;
        }
        if (matcher.group(3) == null) {
            writeChunk(disk, name, Long.parseLong(matcher.group(2)), content);
        } else if (!name.equals(lastChunkName + matcher.group(3))) {
            throw TarArchives.damagedArchiveError(archive, name + " does not follow its chunk");
        } else if (!lastChunkChecksum(matcher.group(3))
                .equalsIgnoreCase(new String(content, US_ASCII).strip())) {
            throw TarArchives.damagedArchiveError(
                    archive, lastChunkName + " does not match its checksum");
        }
    }

    private void writeChunk(DiskCursor disk, String name, long chunkNumber, byte[] chunk)
            throws IOException {
        if (chunkNumber <= disk.lastChunkNumber || (disk.chunkSize == 0 && chunkNumber > 0)) {
            throw TarArchives.damagedArchiveError(archive, name + " is out of order");
        }
        if (chunkNumber == 0) {
            disk.chunkSize = chunk.length == 0 ? RawDiskWriter.CHUNK_BYTES : chunk.length;
        }
        disk.offset += (chunkNumber - disk.lastChunkNumber - 1) * disk.chunkSize;
        if (disk.offset + chunk.length > disk.size) {
            throw TarArchives.damagedArchiveError(
                    archive, name + " lies beyond the end of its disk");
        }
        disk.writer.write(disk.offset, chunk, chunk.length);
        disk.offset += chunk.length;
        disk.lastChunkNumber = chunkNumber;
        lastChunkName = name;
        lastChunk = chunk;
    }

    private String lastChunkChecksum(String suffix) {
        if (suffix.equals(".xxhash")) {
            var xxh64 = XXHashFactory.fastestInstance().hash64();
            return HexFormat.of().toHexDigits(xxh64.hash(lastChunk, 0, lastChunk.length, 0));
        }
        return DigestUtils.sha1Hex(lastChunk);
    }
}
