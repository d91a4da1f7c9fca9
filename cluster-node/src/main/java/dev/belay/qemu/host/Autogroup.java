package dev.belay.qemu.host;

import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** How much of the processor a process's session gets beside others. */
public final class Autogroup {
    private Autogroup() {}

    /**
     * Without CAP_SYS_ADMIN the kernel takes few such words a second, and says "try again". That is
     * an {@link IOException} here; {@code Files.writeString} takes it for a fault of its own.
     *
     * @param file {@code /proc/PID/autogroup}
     */
    public static void setNice(Path file, int nice) throws IOException {
        try (var out = new FileOutputStream(file.toFile())) {
            out.write(Integer.toString(nice).getBytes(StandardCharsets.US_ASCII));
        }
    }
}
