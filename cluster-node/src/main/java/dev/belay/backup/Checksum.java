package dev.belay.backup;

import dev.belay.os.NativeDigest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.function.LongConsumer;

/** Length and SHA-256 of a file. */
public record Checksum(long bytes, String sha256) {
    private static final int BUFFER_BYTES = 1 << 20;

    /**
     * Computes the checksum of a file.
     *
     * @param onBytesRead receives the length of each block that is read; may throw an exception to
     *     cancel the computation
     */
    public static Checksum of(Path file, LongConsumer onBytesRead, OpenOption... options)
            throws IOException {
        try (var in = Files.newInputStream(file, options)) {
            var digest = NativeDigest.of("SHA-256");
            var buffer = new byte[BUFFER_BYTES];
            long bytes = 0;
            for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
                digest.update(buffer, 0, n);
                bytes += n;
                onBytesRead.accept(n);
            }
            return new Checksum(bytes, HexFormat.of().formatHex(digest.digest()));
        }
    }

    /** Describes a cloned image. Hashing it would read the whole disk, which cloning avoids. */
    static Checksum withoutHash(long bytes) {
        return new Checksum(bytes, "");
    }

    public boolean lacksHash() {
        return sha256.isEmpty();
    }
}
