package dev.belay.doctor;

import dev.belay.os.Tool;
import dev.belay.persistence.raft.JournalDiskLatency;
import dev.belay.qemu.host.Mounts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Room and speed where the node keeps its journal and the VMs' disks. */
final class DiskCheck implements Check {
    private static final String SUBJECT = "disk";

    /** A node does not start with fewer free bytes. */
    private static final long MIN_FREE_BYTES = 16L << 20;

    private static final long RECOMMENDED_FREE_BYTES = 1L << 30;

    /** If a write takes this long, elections of the journal's leader may go on and on. */
    private static final Duration CRITICAL_WRITE_LATENCY = Duration.ofMillis(100);

    /**
     * A folder that a node uses.
     *
     * @param settingKey the setting that names it
     * @param freeBytes its free bytes
     * @param writeLatency how long a small write takes until it is durable; empty: it fails
     */
    record Measurement(String settingKey, Path directory, long freeBytes, Optional<Duration> writeLatency) {}

    private final Path dataDir;
    private final Path disksDir;

    DiskCheck(Path dataDir, Path disksDir) {
        this.dataDir = dataDir.toAbsolutePath().normalize();
        this.disksDir = disksDir;
    }

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public Finding timeoutFinding() {
        return Finding.bad(
                SUBJECT,
                "A small write to %s timed out. The disk is hung or extremely slow."
                        .formatted(disksDir.equals(dataDir) ? dataDir : dataDir + " or " + disksDir),
                "Check the kernel log (journalctl -k) and replace the disk.");
    }

    @Override
    public List<Finding> run() {
        try {
            boolean isRoot = ProcessPrivileges.current().isRoot();
            var mounts = Mounts.read();
            var findings = new ArrayList<Finding>();
            findings.add(checkDirectory("belay.node.data-dir", dataDir, mounts, isRoot));
            if (!disksDir.equals(dataDir)) {
                boolean isOnDataDisk = areDirectoriesOnSameDisk() && mounts.findMissingMount(disksDir).isEmpty();
                findings.add(
                        isOnDataDisk
                                ? sameDiskFinding(disksDir)
                                : checkDirectory("belay.node.disks-dir", disksDir, mounts, isRoot));
            }
            return findings;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Finding checkDirectory(String settingKey, Path directory, Mounts mounts, boolean isRoot)
            throws IOException {
        var missingMount = mounts.findMissingMount(directory);
        return missingMount.isPresent()
                ? notMountedFinding(directory, missingMount.get())
                : evaluate(measure(settingKey, directory), isRoot);
    }

    /** What is written there meanwhile is hidden once the disk is back. */
    static Finding notMountedFinding(Path directory, Path mount) {
        return Finding.bad(
                SUBJECT + " " + directory,
                "%s is listed in /etc/fstab but not mounted, so the node and VM data stored there is unavailable."
                        .formatted(mount),
                "Stop the node, mount the disk (mount %s), and start the node."
                        .formatted(Tool.shellQuote(mount.toString())));
    }

    private boolean areDirectoriesOnSameDisk() throws IOException {
        return Files.getFileStore(nearestExistingDirectory(dataDir)).equals(Files.getFileStore(nearestExistingDirectory(disksDir)));
    }

    static Finding sameDiskFinding(Path disksDir) {
        return Finding.poor(
                SUBJECT + " " + disksDir,
                "belay.node.disks-dir is set, but is on the same disk as the cluster log.",
                "Mount the disk intended for this directory.");
    }

    /**
     * The nearest folder that is there, as a missing one will be on its parent's disk. It is not
     * made.
     */
    private static Path nearestExistingDirectory(Path directory) {
        var candidate = directory;
        while (!Files.isDirectory(candidate) && candidate.getParent() != null) {
            candidate = candidate.getParent();
        }
        return candidate;
    }

    private static Measurement measure(String settingKey, Path directory) throws IOException {
        var existingDirectory = nearestExistingDirectory(directory);
        return new Measurement(
                settingKey, directory, Files.getFileStore(existingDirectory).getUsableSpace(), measureWriteLatency(existingDirectory));
    }

    private static Optional<Duration> measureWriteLatency(Path directory) {
        try {
            var file = Files.createTempFile(directory, "belay-doctor", null);
            // On a slow disk the program ends before the write does.
            file.toFile().deleteOnExit();
            try {
                return Optional.of(JournalDiskLatency.measureFsync(file));
            } finally {
                Files.deleteIfExists(file);
            }
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    static Finding evaluate(Measurement measurement, boolean isRoot) {
        var subject = SUBJECT + " " + measurement.directory();
        if (measurement.freeBytes() < MIN_FREE_BYTES) {
            return Finding.bad(
                    subject,
                    "The disk is full (%d MiB free).".formatted(measurement.freeBytes() >> 20),
                    "Free up space, or set %s to another directory.".formatted(measurement.settingKey()));
        }
        if (measurement.writeLatency().isEmpty()) {
            return isRoot
                    ? Finding.bad(
                            subject,
                            "The directory is not writable.",
                            "Mount the disk read-write, or set %s to another directory."
                                    .formatted(measurement.settingKey()))
                    : Finding.unknown(subject, "You do not have write permission.", "Run as root.");
        }
        var writeLatency = measurement.writeLatency().get();
        if (writeLatency.compareTo(JournalDiskLatency.MAX_FSYNC_LATENCY) > 0) {
            return new Finding(
                    subject,
                    writeLatency.compareTo(CRITICAL_WRITE_LATENCY) < 0 ? Finding.Verdict.POOR : Finding.Verdict.BAD,
                    "A small synchronous write takes %d ms. More than %d ms slows down failover."
                            .formatted(writeLatency.toMillis(), JournalDiskLatency.MAX_FSYNC_LATENCY.toMillis()),
                    "Put %s on a lightly loaded SSD.".formatted(measurement.settingKey()));
        }
        return measurement.freeBytes() < RECOMMENDED_FREE_BYTES
                ? Finding.poor(
                        subject,
                        "Only %d MiB free.".formatted(measurement.freeBytes() >> 20),
                        "Free up space before storing VM disks here.")
                : Finding.good(
                        subject,
                        "%d GiB free. A small synchronous write takes less than %d ms."
                                .formatted(measurement.freeBytes() >> 30, writeLatency.toMillis() + 1));
    }
}
