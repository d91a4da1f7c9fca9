package dev.belay.qemu.replica;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells an unreachable server, through the shared storage, that its paused VM has been taken over.
 * That server's watchdogs then kill the VM, which releases its disk locks (safety rule 21). The
 * files only speed up a failover; the locks keep it safe.
 */
public final class EpochFiles {
    private static final Logger log = LoggerFactory.getLogger(EpochFiles.class);

    private EpochFiles() {}

    /**
     * Writes the replica's epoch beside each writable shared disk. Errors are only logged. Call
     * this only after the replica's permission to run is committed: until then, the source of a
     * migration may have to continue.
     */
    public static void write(VmSpec spec, ReplicaFiles replica) {
        for (int index : DiskFiles.writableSharedDiskIndexes(spec)) {
            var disk = Path.of(spec.disks().get(index).path().orElseThrow());
            try {
                // Servers do not share the directory of a block device.
                if (Files.isRegularFile(disk)) {
                    writeBeside(disk.toRealPath(), replica);
                }
            } catch (IOException e) {
                log.warn(
                        "{}: cannot write the epoch file beside {}, so the VM may pause only briefly, and its failover may be slower: {}",
                        replica.vm(),
                        disk,
                        e.toString());
            }
        }
    }

    private static void writeBeside(Path disk, ReplicaFiles replica) throws IOException {
        var file = disk.resolveSibling(".%s.%s.epoch".formatted(disk.getFileName(), replica.vm()));
        if (Files.exists(file, NOFOLLOW_LINKS) && !Files.isRegularFile(file, NOFOLLOW_LINKS)) {
            throw new IOException(file + " is not a regular file");
        }
        // Overwrite in place, because NFS clients cache directory entries and could miss a rename.
        var line = String.format(Locale.ROOT, "%019d\n", replica.epoch().value());
        Files.writeString(file, line, CREATE, WRITE, NOFOLLOW_LINKS);
        // Link the file for the watchdogs only after overwriting it. Until then, it could still
        // hold a higher epoch from an earlier cluster.
        if (!Files.isSymbolicLink(replica.epochFileLink())) {
            Files.createSymbolicLink(replica.epochFileLink(), file);
        }
    }
}
