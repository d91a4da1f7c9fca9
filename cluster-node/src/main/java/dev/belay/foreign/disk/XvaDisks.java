package dev.belay.foreign.disk;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.function.DoubleConsumer;
import java.util.regex.Pattern;
import net.jpountz.xxhash.XXHashFactory;
import org.apache.commons.codec.digest.DigestUtils;

/**
 * Extracts the disks of an XVA in one pass. A disk is a directory of numbered chunks, each followed
 * by its checksum. A skipped number stands for zeros. An empty chunk only keeps the exporter's
 * connection open: it takes a number, but no space on the disk.
 */
final class XvaDisks {
    /** XenServer writes chunks of 1 MiB. */
    private static final int MAX_CHUNK = 16 << 20;

    private static final Pattern CHUNK = Pattern.compile("(.+)/(\\d{1,9})(\\.checksum|\\.xxhash)?");

    private final Path archive;
    private final Map<String, Cursor> disks = new HashMap<>();
    private String lastName = "";
    private byte[] lastChunk = new byte[0];

    record Target(Path file, long size) {}

    private static final class Cursor {
        private final RawFile file;
        private final long size;
        private long number = -1;
        private long offset;
        private int chunkSize;

        Cursor(RawFile file, long size) {
            this.file = file;
            this.size = size;
        }
    }

    private XvaDisks(Path archive) {
        this.archive = archive;
    }

    /**
     * @param targets by their directories in the archive
     */
    static void extract(
            Path archive, Map<String, Target> targets, Monitor monitor, DoubleConsumer progress)
            throws IOException {
        var xva = new XvaDisks(archive);
        try (var tar = new Archives.Sequence(archive)) {
            for (var target : targets.entrySet()) {
                var file = new RawFile(target.getValue().file(), monitor);
                xva.disks.put(target.getKey(), new Cursor(file, target.getValue().size()));
                file.setLength(target.getValue().size());
            }
            for (var entry = tar.next(); entry.isPresent(); entry = tar.next()) {
                monitor.check();
                xva.accept(
                        Archives.name(entry.get().getName()), tar.content(entry.get(), MAX_CHUNK));
                progress.accept(tar.fractionRead());
            }
            // The last chunk is always exported, even if it has only zeros.
            xva.disks.forEach((directory, disk) -> {
                if (disk.offset < disk.size) {
                    throw Archives.damaged(
                            archive,
                            "disk %s ends after %d of %d MiB"
                                    .formatted(directory, disk.offset >> 20, disk.size >> 20));
                }
            });
        } finally {
            for (var disk : xva.disks.values()) {
                disk.file.close();
            }
        }
    }

    private void accept(String name, byte[] content) throws IOException {
        var parts = CHUNK.matcher(name);
        var disk = parts.matches() ? disks.get(parts.group(1)) : null;
        if (disk == null) {
            return;
        }
        if (parts.group(3) == null) {
            write(disk, name, Long.parseLong(parts.group(2)), content);
        } else if (!name.equals(lastName + parts.group(3))) {
            throw Archives.damaged(archive, name + " does not follow its chunk");
        } else if (!checksum(parts.group(3))
                .equalsIgnoreCase(new String(content, StandardCharsets.US_ASCII).strip())) {
            throw Archives.damaged(archive, lastName + " does not match its checksum");
        }
    }

    private void write(Cursor disk, String name, long number, byte[] chunk) throws IOException {
        if (number <= disk.number || (disk.chunkSize == 0 && number > 0)) {
            throw Archives.damaged(archive, name + " is out of order");
        }
        if (number == 0) {
            disk.chunkSize = chunk.length == 0 ? RawFile.CHUNK : chunk.length;
        }
        disk.offset += (number - disk.number - 1) * disk.chunkSize;
        if (disk.offset + chunk.length > disk.size) {
            throw Archives.damaged(archive, name + " lies beyond the end of its disk");
        }
        disk.file.write(disk.offset, chunk, chunk.length);
        disk.offset += chunk.length;
        disk.number = number;
        lastName = name;
        lastChunk = chunk;
    }

    private String checksum(String suffix) {
        if (suffix.equals(".xxhash")) {
            var xxh64 = XXHashFactory.fastestInstance().hash64();
            return HexFormat.of().toHexDigits(xxh64.hash(lastChunk, 0, lastChunk.length, 0));
        }
        return DigestUtils.sha1Hex(lastChunk);
    }
}
