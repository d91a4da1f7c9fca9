package dev.belay.qemu.host;

import java.nio.file.Path;
import java.util.List;

/**
 * How QEMU and the storage daemon are kept from the rest of the server.
 *
 * @param enabled false: they run as root and without a sandbox
 * @param privatePaths the node's own files and directories, which no disk image may refer to
 */
public record ConfinementSettings(boolean enabled, List<Path> privatePaths) {
    /** The group of all confined processes, as in confine.c. */
    public static final int GROUP_ID = 0x70000000;

    public static final ConfinementSettings DEFAULT = new ConfinementSettings(true, List.of());

    public ConfinementSettings {
        privatePaths = List.copyOf(privatePaths);
    }
}
