package dev.belay.qemu.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Records when a closed disk copy and its {@link ChangeMap} last changed, so that an edit by
 * another program is detected.
 */
final class ChangeMapSeal {
    private static final int BYTES = 2 * Long.BYTES + 1;

    private ChangeMapSeal() {}

    static void writeIfAbsent(ChangeMap map, boolean hasAllMarks) throws IOException {
        if (!exists(map)) {
            // Not flushed, because a failover waits for this. A lost seal counts as a crash.
            Files.write(
                    file(map),
                    ByteBuffer.allocate(BYTES)
                            .putLong(changedAt(map.diskFile()))
                            .putLong(mapChangedAt(map))
                            .put((byte) (hasAllMarks ? 1 : 0))
                            .array());
        }
    }

    /**
     * Returns whether the map is known to have all its marks. Throws if either file changed after
     * it was sealed.
     */
    static boolean verify(ChangeMap map) throws IOException {
        if (!exists(map)) {
            return false;
        }
        var seal = ByteBuffer.wrap(Files.readAllBytes(file(map)));
        // An earlier time is harmless: a power cut has dropped a write that was marked.
        if (changedAt(map.diskFile()) > seal.getLong() || mapChangedAt(map) > seal.getLong()) {
            throw new IOException("another program has modified the disk or its change map");
        }
        return seal.get() == 1;
    }

    /** Returns whether the disk's file has changed since it was closed. */
    static boolean wasDiskEdited(ChangeMap map) throws IOException {
        return exists(map)
                && changedAt(map.diskFile())
                        > ByteBuffer.wrap(Files.readAllBytes(file(map))).getLong();
    }

    /** Returns the result of {@link #verify}, or empty if the seal is missing or broken. */
    static Optional<Boolean> readIfIntact(ChangeMap map) {
        try {
            return exists(map) ? Optional.of(verify(map)) : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    static void delete(ChangeMap map) throws IOException {
        Files.deleteIfExists(file(map));
    }

    private static boolean exists(ChangeMap map) {
        return file(map).toFile().length() == BYTES;
    }

    private static Path file(ChangeMap map) {
        return Path.of(map.diskFile() + ".closed");
    }

    /** A disk without a map has a seal too. */
    private static long mapChangedAt(ChangeMap map) throws IOException {
        return map.exists() ? changedAt(map.file()) : 0;
    }

    private static long changedAt(Path file) throws IOException {
        return ((FileTime) Files.getAttribute(file, "unix:ctime")).to(TimeUnit.NANOSECONDS);
    }
}
