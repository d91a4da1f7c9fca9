package dev.belay.system;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A file system that a test can freeze. A lab's nodes see it only if they start after it. */
record FreezableDirectory(Path path) implements Closeable {
    static FreezableDirectory create(Path path) throws IOException {
        var image = Files.createDirectory(path) + ".img";
        Script.run("truncate", "-s", "256M", image);
        Script.run("mkfs.ext4", "-q", image);
        Script.run("mount", "-o", "loop", image, path.toString());
        return new FreezableDirectory(path);
    }

    /** Blocks all writes until the result is closed. */
    Closeable freeze() throws IOException {
        Script.run("fsfreeze", "--freeze", path.toString());
        return () -> Script.run("fsfreeze", "--unfreeze", path.toString());
    }

    @Override
    public void close() throws IOException {
        Script.run("umount", "--lazy", path.toString());
    }
}
