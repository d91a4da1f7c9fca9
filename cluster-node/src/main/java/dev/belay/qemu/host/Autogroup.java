package dev.belay.qemu.host;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Path;

/** Sets the CPU share of a process's session through the Linux scheduler's autogroup feature. */
public final class Autogroup {
    private Autogroup() {}

    /**
     * Sets the session's nice value. If this process lacks CAP_SYS_ADMIN, the kernel accepts only a
     * few writes per second and rejects the others with EAGAIN. This method uses a stream so that
     * EAGAIN is thrown as an {@link IOException}. {@code Files.writeString} would treat EAGAIN as
     * an internal error.
     *
     * @param file {@code /proc/PID/autogroup}
     */
    public static void setNice(Path file, int nice) throws IOException {
        try (var out = new FileOutputStream(file.toFile())) {
            out.write(Integer.toString(nice).getBytes(US_ASCII));
        }
    }
}
