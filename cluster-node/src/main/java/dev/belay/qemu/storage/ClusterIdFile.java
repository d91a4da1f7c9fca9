package dev.belay.qemu.storage;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Passes the cluster's ID to the code that opens shared disks, also across a node's restart. */
public record ClusterIdFile(Path runDir) {
    private Path file() {
        return runDir.resolve("cluster-id");
    }

    public void write(String clusterId) {
        if (read().equals(clusterId)) {
            return;
        }
        try {
            Files.createDirectories(runDir);
            DurableFile.write(file(), clusterId);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns an empty string if the ID is not known yet. */
    String read() {
        try {
            return Files.readString(file());
        } catch (IOException _) {
            return "";
        }
    }
}
