package dev.belay.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;

/**
 * Sets the wall clock of processes back to the day of a recording. Otherwise a test of recorded
 * data would depend on the date: tokens expire, and planned backups and drills fall due.
 */
final class RecordedTime {
    private static final String CLOCK_LIBRARY_SOURCE =
            "../../deployment/src/main/resources/dev/belay/lab/clock.c";

    private RecordedTime() {}

    /** Returns the environment of processes for which it is now that time. */
    static Map<String, String> environment(Instant time, Path directory) {
        var library = directory.resolve("clock.so").toString();
        var offsetBytes =
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(Duration.between(Instant.now(), time).toNanos());
        try {
            Script.run("gcc", "-shared", "-fPIC", "-O2", "-o", library, CLOCK_LIBRARY_SOURCE, "-ldl");
            var offsetFile = Files.write(directory.resolve("clock"), offsetBytes.array());
            return Map.of("LD_PRELOAD", library, "BELAY_LAB_CLOCK", offsetFile.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
