package dev.belay.qemu.disk;

import java.io.IOException;

/** Random access to a file or an NBD export. All methods block. */
public interface BlockDevice {
    byte[] read(long offset, int length) throws IOException;

    void write(long offset, byte[] data) throws IOException;

    void flush() throws IOException;
}
