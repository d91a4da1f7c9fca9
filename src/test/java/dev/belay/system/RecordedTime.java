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
 * Sets a process's wall clock back, for tests that run on recorded cluster data. Otherwise such
 * tests would depend on today's date, because tokens expire and scheduled tasks become due.
 */
final class RecordedTime {
    private static final String CLOCK_LIBRARY_SOURCE =
            "../../deployment/src/main/resources/dev/belay/lab/clock.c";

    private RecordedTime() {}

    /** Returns the environment variables that set a process's wall clock to {@code time}. */
    static Map<String, String> environment(Instant time, Path workDirectory) {
        var library = workDirectory.resolve("clock.so").toString();
        var encodedOffset =
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(Duration.between(Instant.now(), time).toNanos());
        try {
            Script.run(
                    "gcc", "-shared", "-fPIC", "-O2", "-o", library, CLOCK_LIBRARY_SOURCE, "-ldl");
            var offsetFile = Files.write(workDirectory.resolve("clock"), encodedOffset.array());
            return Map.of("LD_PRELOAD", library, "BELAY_LAB_CLOCK", offsetFile.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
