package dev.belay.qemu.host;

import java.nio.file.Path;
import java.util.List;

/**
 * Controls how QEMU and the storage daemon are isolated from the rest of the server.
 *
 * @param enabled if false, both run as root and without a sandbox
 * @param privatePaths the node's own files and directories, which no disk image may refer to
 */
public record ConfinementSettings(boolean enabled, List<Path> privatePaths) {
    /** The Unix group of all confined processes. It must match the value in confine.c. */
    public static final int GROUP_ID = 0x70000000;

    public static final ConfinementSettings DEFAULT = new ConfinementSettings(true, List.of());

    public ConfinementSettings {
        privatePaths = List.copyOf(privatePaths);
    }
}
