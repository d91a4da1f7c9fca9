package dev.belay.doctor;

import dev.belay.os.Tool;
import dev.belay.persistence.raft.JournalDisk;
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
final class Disks implements Check {
    private static final String ABOUT = "disk";

    /** A node does not start with fewer free bytes. */
    private static final long NEEDED = 16L << 20;

    private static final long WISHED = 1L << 30;

    /** If a write takes this long, elections of the journal's leader may go on and on. */
    private static final Duration MUCH_TOO_SLOW = Duration.ofMillis(100);

    /**
     * A folder that a node uses.
     *
     * @param key the setting that names it
     * @param free its free bytes
     * @param write how long a small write takes until it is durable; empty: it fails
     */
    record Place(String key, Path folder, long free, Optional<Duration> write) {}

    private final Path data;
    private final Path disks;

    Disks(Path data, Path disks) {
        this.data = data.toAbsolutePath().normalize();
        this.disks = disks;
    }

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public Finding late() {
        return Finding.bad(
                ABOUT,
                "A small write to %s timed out. The disk is hung or extremely slow."
                        .formatted(disks.equals(data) ? data : data + " or " + disks),
                "Check the kernel log (journalctl -k) and replace the disk.");
    }

    @Override
    public List<Finding> look() {
        try {
            boolean isRoot = Rights.own().isRoot();
            var mounts = Mounts.now();
            var findings = new ArrayList<Finding>();
            findings.add(look("belay.node.data-dir", data, mounts, isRoot));
            if (!disks.equals(data)) {
                boolean isLost = isSameDisk() && mounts.missing(disks).isEmpty();
                findings.add(
                        isLost
                                ? notMounted(disks)
                                : look("belay.node.disks-dir", disks, mounts, isRoot));
            }
            return findings;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Finding look(String key, Path folder, Mounts mounts, boolean isRoot)
            throws IOException {
        var missing = mounts.missing(folder);
        return missing.isPresent()
                ? notMounted(folder, missing.get())
                : judge(place(key, folder), isRoot);
    }

    /** What is written there meanwhile is hidden once the disk is back. */
    static Finding notMounted(Path folder, Path mount) {
        return Finding.bad(
                ABOUT + " " + folder,
                "%s is listed in /etc/fstab but not mounted, so the node and VM data stored there is unavailable."
                        .formatted(mount),
                "Stop the node, mount the disk (mount %s), and start the node."
                        .formatted(Tool.word(mount.toString())));
    }

    private boolean isSameDisk() throws IOException {
        return Files.getFileStore(existing(data)).equals(Files.getFileStore(existing(disks)));
    }

    static Finding notMounted(Path disks) {
        return Finding.poor(
                ABOUT + " " + disks,
                "belay.node.disks-dir is set, but is on the same disk as the cluster log.",
                "Mount the disk intended for this directory.");
    }

    /**
     * The nearest folder that is there, as a missing one will be on its parent's disk. It is not
     * made.
     */
    private static Path existing(Path folder) {
        var at = folder;
        while (!Files.isDirectory(at) && at.getParent() != null) {
            at = at.getParent();
        }
        return at;
    }

    private static Place place(String key, Path folder) throws IOException {
        var existing = existing(folder);
        return new Place(
                key, folder, Files.getFileStore(existing).getUsableSpace(), write(existing));
    }

    private static Optional<Duration> write(Path folder) {
        try {
            var file = Files.createTempFile(folder, "belay-doctor", null);
            // On a slow disk the program ends before the write does.
            file.toFile().deleteOnExit();
            try {
                return Optional.of(JournalDisk.write(file));
            } finally {
                Files.deleteIfExists(file);
            }
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    static Finding judge(Place place, boolean isRoot) {
        var about = ABOUT + " " + place.folder();
        if (place.free() < NEEDED) {
            return Finding.bad(
                    about,
                    "The disk is full (%d MiB free).".formatted(place.free() >> 20),
                    "Free up space, or set %s to another directory.".formatted(place.key()));
        }
        if (place.write().isEmpty()) {
            return isRoot
                    ? Finding.bad(
                            about,
                            "The directory is not writable.",
                            "Mount the disk read-write, or set %s to another directory."
                                    .formatted(place.key()))
                    : Finding.unknown(about, "You do not have write permission.", "Run as root.");
        }
        var write = place.write().get();
        if (write.compareTo(JournalDisk.QUICK_ENOUGH) > 0) {
            return new Finding(
                    about,
                    write.compareTo(MUCH_TOO_SLOW) < 0 ? Finding.Verdict.POOR : Finding.Verdict.BAD,
                    "A small synchronous write takes %d ms. More than %d ms slows down failover."
                            .formatted(write.toMillis(), JournalDisk.QUICK_ENOUGH.toMillis()),
                    "Put %s on a lightly loaded SSD.".formatted(place.key()));
        }
        return place.free() < WISHED
                ? Finding.poor(
                        about,
                        "Only %d MiB free.".formatted(place.free() >> 20),
                        "Free up space before storing VM disks here.")
                : Finding.good(
                        about,
                        "%d GiB free. A small synchronous write takes less than %d ms."
                                .formatted(place.free() >> 30, write.toMillis() + 1));
    }
}
