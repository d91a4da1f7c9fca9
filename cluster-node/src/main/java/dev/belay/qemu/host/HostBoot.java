package dev.belay.qemu.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Identifies the current boot of this server. A PID is meaningful only within one boot. */
public final class HostBoot {
    private HostBoot() {}

    public static String currentId() throws IOException {
        return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    }

    /** Returns the release and build of the running kernel. */
    public static String kernelVersion() {
        try {
            return Files.readString(Path.of("/proc/version")).strip();
        } catch (IOException _) {
            return System.getProperty("os.version");
        }
    }
}
