package dev.belay.qemu.disk;

import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;

/** An existing local file. Unlike a file channel, it stays open if a thread is interrupted. */
final class FileBlockDevice implements BlockDevice, Closeable {
    private final Path path;
    private final RandomAccessFile file;

    FileBlockDevice(Path path) throws IOException {
        if (!Files.exists(path)) {
            throw new IOException(path.getFileName() + " does not exist");
        }
        this.path = path;
        this.file = new RandomAccessFile(path.toFile(), "rw");
    }

    @Override
    public byte[] read(long offset, int length) throws IOException {
        if (offset + length > file.length()) {
            throw new IOException(path.getFileName() + " is truncated");
        }
        var data = new byte[length];
        file.seek(offset);
        file.readFully(data);
        return data;
    }

    @Override
    public void write(long offset, byte[] data) throws IOException {
        file.seek(offset);
        file.write(data);
    }

    @Override
    public void flush() throws IOException {
        file.getFD().sync();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
