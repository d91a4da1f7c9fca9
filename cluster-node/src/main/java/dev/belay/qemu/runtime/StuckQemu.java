package dev.belay.qemu.runtime;

import dev.belay.input.CheckedJson;
import dev.belay.os.DurableFile;
import dev.belay.os.ProcessId;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Tracks a QEMU process that was killed but cannot exit, because it is blocked on a hung disk. The
 * VM's local files must not be reused until the process has exited (safety rule 19). Until then,
 * the process's pending writes may still modify those files, and no file lock prevents that.
 */
public final class StuckQemu {
    private StuckQemu() {}

    public static void markStuck(ReplicaFiles files, ProcessId qemu) throws IOException {
        DurableFile.write(markerFile(files), StoredJson.MAPPER.writeValueAsString(qemu));
    }

    /** Throws if a QEMU that was marked as stuck is still alive. Otherwise removes the marker. */
    public static void requireExited(ReplicaFiles files) throws IOException {
        var marker = markerFile(files);
        if (Files.notExists(marker)) {
            return;
        }
        var qemu =
                CheckedJson.read(
                        () -> StoredJson.MAPPER.readValue(marker.toFile(), ProcessId.class));
        if (qemu.isAlive()) {
            throw new HypervisorException(
                    "An earlier QEMU of %s (PID %d) is still waiting for this server's storage. Fix the storage or reboot the server."
                            .formatted(files.vm(), qemu.pid()),
                    true);
        }
        Files.delete(marker);
    }

    private static Path markerFile(ReplicaFiles files) {
        return files.runDir().resolve("stuck-" + files.vm());
    }
}
