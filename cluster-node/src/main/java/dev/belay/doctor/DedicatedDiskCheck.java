package dev.belay.doctor;

import dev.belay.qemu.host.Mounts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Warns if the VMs' disks have their own directory, but share a disk with the cluster log. This
 * check waits for both disks, so it is separate from {@link DiskCheck}, which must blame only one.
 */
record DedicatedDiskCheck(Path dataDir, Path disksDir) implements Check {
    @Override
    public String subject() {
        return "dedicated disk";
    }

    @Override
    public List<Finding> run() {
        return evaluate(Mounts.read());
    }

    /** A missing mount is left to {@link DiskCheck}, which names the command that fixes it. */
    List<Finding> evaluate(Mounts mounts) {
        boolean isMounted =
                mounts.findMissingMount(dataDir).isEmpty()
                        && mounts.findMissingMount(disksDir).isEmpty();
        return isMounted && fileSystemOf(dataDir).equals(fileSystemOf(disksDir))
                ? List.of(
                        Finding.degraded(
                                DiskCheck.subjectOf(disksDir),
                                "belay.node.disks-dir is set, but is on the same disk as the cluster log.",
                                "Mount the disk intended for this directory."))
                : List.of();
    }

    private static FileStore fileSystemOf(Path directory) {
        try {
            return Files.getFileStore(DiskCheck.nearestExistingDirectory(directory));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
