package dev.belay.qemu.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The boot of this server's kernel: process numbers mean something in one of them only. */
public final class HostBoot {
    private HostBoot() {}

    public static String currentId() throws IOException {
        return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    }

    /** The release and build of the running kernel. */
    public static String kernelVersion() {
        try {
            return Files.readString(Path.of("/proc/version")).strip();
        } catch (IOException _) {
            return System.getProperty("os.version");
        }
    }
}
