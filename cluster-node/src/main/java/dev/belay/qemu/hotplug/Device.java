package dev.belay.qemu.hotplug;

import java.io.IOException;

/** One device that a running guest is to get. All methods block. */
interface Device {
    /** Returns the device's name in a message, such as "disk 'data'". */
    String description();

    /** Asks QEMU. Its answer also proves that it has finished all earlier commands. */
    boolean isPresent();

    /** Records the device in the manifest, and then adds it. */
    void add() throws IOException;

    /** Removes whatever an unsuccessful {@link #add} has left, even in an earlier node process. */
    void undo() throws IOException;
}
