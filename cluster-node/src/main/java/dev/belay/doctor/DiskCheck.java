package dev.belay.doctor;

import dev.belay.os.Tool;
import dev.belay.persistence.raft.voter.JournalDiskLatency;
import dev.belay.qemu.host.Mounts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Checks free space and write latency in two directories: the data directory, which contains the
 * Raft log, and the directory of the VMs' disks.
 */
final class DiskCheck implements Check {
    /** With less free space than this, a voter does not start its Raft log. */
    private static final long MIN_FREE_BYTES = 16L << 20;

    private static final long RECOMMENDED_FREE_BYTES = 1L << 30;

    /** At this latency, Raft leader elections may time out repeatedly. */
    private static final Duration CRITICAL_WRITE_LATENCY = Duration.ofMillis(100);

    /**
     * Another process writes first, because a process cannot exit while one of its threads waits
     * for a hung disk. The subshell outlives the timeout, and removes its file later.
     */
    private static final String PROBE_SCRIPT =
            """
            (
              file=$(mktemp -p "$0" belay-doctor.XXXXXX) || exit
              dd if=/dev/zero of="$file" count=1 conv=fsync
              rm "$file"
            )
            exit
            """;

    /** Outlasts {@link CheckRunner}, which can tell a hung disk from a busy machine. */
    private static final Duration PROBE_TIMEOUT = Duration.ofMinutes(1);

    private static final String FAILED_DISK_REMEDY =
            "Check the kernel log (journalctl -k) and replace the disk.";

    /**
     * The measured state of a directory.
     *
     * @param settingKey the setting that configures the directory
     * @param writeLatency the duration of a small synchronous write, or empty if the write failed
     */
    record Measurement(
            String settingKey, Path directory, long freeBytes, Optional<Duration> writeLatency) {}

    private final String settingKey;
    private final Path directory;

    private DiskCheck(String settingKey, Path directory) {
        this.settingKey = settingKey;
        this.directory = directory;
    }

    /** Returns one check for each directory, so that a hung disk does not hide the other. */
    static List<Check> of(Path dataDir, Path disksDir) {
        var normalized = dataDir.toAbsolutePath().normalize();
        var dataCheck = new DiskCheck("belay.node.data-dir", normalized);
        return disksDir.equals(normalized)
                ? List.of(dataCheck)
                : List.of(
                        dataCheck,
                        new DiskCheck("belay.node.disks-dir", disksDir),
                        new DedicatedDiskCheck(normalized, disksDir));
    }

    @Override
    public String subject() {
        return subjectOf(directory);
    }

    @Override
    public Finding timeoutFinding() {
        return Finding.bad(
                subject(),
                "A small write to %s timed out. The disk is hung or extremely slow."
                        .formatted(directory),
                FAILED_DISK_REMEDY);
    }

    @Override
    public List<Finding> run() {
        try {
            return List.of(checkDirectory());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Finding checkDirectory() throws IOException {
        var mounts = Mounts.read();
        var missingMount = mounts.findMissingMount(directory);
        if (missingMount.isPresent()) {
            return notMountedFinding(directory, missingMount.get());
        }
        var probe =
                Tool.run(
                        PROBE_TIMEOUT,
                        List.of(
                                "sh",
                                "-c",
                                PROBE_SCRIPT,
                                nearestExistingDirectory(directory).toString()));
        if (Thread.currentThread().isInterrupted()
                || (probe.status() < 0 && probe.output().contains("timed out"))) {
            return timeoutFinding();
        }
        return probe.output().contains("Input/output error")
                ? Finding.bad(
                        subjectOf(directory),
                        "A small write failed with an input/output error.",
                        FAILED_DISK_REMEDY)
                : evaluate(measure(settingKey, directory), ProcessPrivileges.current().isRoot());
    }

    /**
     * A missing mount counts as broken, because data written to the mount point would be hidden
     * once the disk is mounted.
     */
    static Finding notMountedFinding(Path directory, Path mount) {
        return Finding.bad(
                subjectOf(directory),
                "%s is listed in /etc/fstab but not mounted, so the node and VM data stored there is unavailable."
                        .formatted(mount),
                "Stop the node, mount the disk (mount %s), and start the node."
                        .formatted(Tool.shellQuote(mount.toString())));
    }

    static String subjectOf(Path directory) {
        return "disk " + directory;
    }

    /**
     * Returns the directory or its nearest existing ancestor. A missing directory would be created
     * on the same disk as that ancestor.
     */
    static Path nearestExistingDirectory(Path directory) {
        var candidate = directory;
        while (!Files.isDirectory(candidate) && candidate.getParent() != null) {
            candidate = candidate.getParent();
        }
        return candidate;
    }

    private static Measurement measure(String settingKey, Path directory) throws IOException {
        var existingDirectory = nearestExistingDirectory(directory);
        return new Measurement(
                settingKey,
                directory,
                Files.getFileStore(existingDirectory).getUsableSpace(),
                measureWriteLatency(existingDirectory));
    }

    private static Optional<Duration> measureWriteLatency(Path directory) {
        try {
            var file = Files.createTempFile(directory, "belay-doctor", null);
            // On a slow disk, the check may time out and the JVM may exit during the write, without
            // running the finally block.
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

    /**
     * Rates a measurement. The verdict {@code POOR} means degraded, and {@code BAD} means broken.
     */
    static Finding evaluate(Measurement measurement, boolean isRoot) {
        var subject = subjectOf(measurement.directory());
        if (measurement.freeBytes() < MIN_FREE_BYTES) {
            return Finding.bad(
                    subject,
                    "The disk is full (%d MiB free).".formatted(measurement.freeBytes() >> 20),
                    "Free up space, or set %s to another directory."
                            .formatted(measurement.settingKey()));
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
                    writeLatency.compareTo(CRITICAL_WRITE_LATENCY) < 0
                            ? Finding.Verdict.POOR
                            : Finding.Verdict.BAD,
                    "A small synchronous write takes %d ms. More than %d ms slows down failover."
                            .formatted(
                                    writeLatency.toMillis(),
                                    JournalDiskLatency.MAX_FSYNC_LATENCY.toMillis()),
                    "Put %s on a lightly loaded SSD.".formatted(measurement.settingKey()));
        }
        return measurement.freeBytes() < RECOMMENDED_FREE_BYTES
                ? Finding.degraded(
                        subject,
                        "Only %d MiB free.".formatted(measurement.freeBytes() >> 20),
                        "Free up space before storing VM disks here.")
                : Finding.good(
                        subject,
                        "%d GiB free. A small synchronous write takes less than %d ms."
                                .formatted(
                                        measurement.freeBytes() >> 30,
                                        writeLatency.toMillis() + 1));
    }
}
