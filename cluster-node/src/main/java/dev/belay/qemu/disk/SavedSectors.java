package dev.belay.qemu.disk;

import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Saves the sectors of one server's copy that a repair is about to overwrite (safety rule 47). Each
 * disk gets a sparse file with the sectors at their own offsets, and a list of their ranges.
 * Nothing is created until there is something to save. All methods block.
 */
public final class SavedSectors {
    /** Far above what is in flight at a crash. More means that the other copy was outdated. */
    private static final long MAX_RESYNC_BYTES = 256L << 20;

    private static final String STEPS =
            """
            stop the VM. Then run this here for each DISK, and start the VM with
            'belay vm start %1$s --copy-on %2$s'. It undoes any later writes to these sectors.

            while read -r offset length; do
              dd if=DISK.raw of=%3$s/DISK.raw bs=1M skip="$offset" seek="$offset" count="$length" \\
                iflag=skip_bytes,count_bytes oflag=seek_bytes conv=notrunc status=none
            done < DISK.ranges
            """;

    private final Path directory;
    private final String note;
    private final ServerName localServer;
    private final boolean isRequired;
    private final Set<String> unflushedDisks = new TreeSet<>();
    private long bytes;
    private boolean isFull;

    private SavedSectors(Path directory, String note, ServerName localServer, boolean isRequired) {
        this.directory = directory;
        this.note = note;
        this.localServer = localServer;
        this.isRequired = isRequired;
    }

    /**
     * Returns an empty set that is kept until an operator removes it.
     *
     * @param owner the server whose copy is overwritten
     */
    public static SavedSectors forRepair(QemuSettings settings, ReplicaId local, ServerName owner) {
        return new SavedSectors(
                new DiskCopyPaths(settings).keptDirectory(local.vm(), local.epoch(), "overwritten"),
                "Only the sectors of VM '%s' that a repair overwrote on %s\n\nTo put them back, "
                                .formatted(local.vm(), owner)
                        + STEPS.formatted(local.vm(), local.server(), "../" + local.vm()),
                local.server(),
                true);
    }

    /** Returns an empty set that replaces the VM's previous one, and that never fails for space. */
    public static SavedSectors forResync(QemuSettings settings, ReplicaId local, ServerName owner) {
        return new SavedSectors(
                new DiskCopyPaths(settings)
                        .directory(local.vm())
                        .resolve(DiskCopyPaths.LAST_RESYNC_DIRECTORY),
                """
                Sectors of VM '%s' that a resync overwrote on %s, at most %d MiB

                Most hold writes that were in flight at a crash, and putting those back harms the guest.
                Leave only the lines in DISK.ranges whose data is corrupt in the guest. To put these back,
                """
                                .formatted(local.vm(), owner, MAX_RESYNC_BYTES >> 20)
                        + STEPS.formatted(local.vm(), local.server(), ".."),
                local.server(),
                false);
    }

    /** Returns whether further sectors are dropped, which only a set {@link #forResync} does. */
    public boolean isFull() {
        return isFull;
    }

    /** The data is durable only after {@link #flush}. */
    public void add(String disk, long offset, byte[] data) throws IOException {
        boolean hasRoom = KeptCopies.hasRoom(directory.resolveSibling(""), data.length);
        if (isRequired && !hasRoom) {
            throw new HypervisorException(
                    "%s on %s has no room to save the data that the repair would overwrite. Free up space there. To give that data up instead, delete the losing copy's file"
                            .formatted(directory.resolveSibling(""), localServer),
                    true);
        }
        isFull |= !isRequired && (!hasRoom || bytes + data.length > MAX_RESYNC_BYTES);
        if (isFull) {
            return;
        }
        if (bytes == 0) {
            delete(directory);
            var _ = KeptCopies.create(directory, note);
        }
        try (var file =
                new RandomAccessFile(DiskCopyPaths.diskFile(directory, disk).toFile(), "rw")) {
            file.seek(offset);
            file.write(data);
        }
        Files.writeString(
                rangesFile(disk),
                offset + " " + data.length + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
        unflushedDisks.add(disk);
        bytes += data.length;
    }

    private Path rangesFile(String disk) {
        return directory.resolve(disk + KeptCopies.RANGES_SUFFIX);
    }

    public void flush() throws IOException {
        for (var disk : unflushedDisks) {
            DurableFile.force(DiskCopyPaths.diskFile(directory, disk));
            DurableFile.force(rangesFile(disk));
            DurableFile.force(directory);
        }
        unflushedDisks.clear();
    }

    /** Deletes the files. Call this only if nothing has been overwritten. */
    public void discard() throws IOException {
        if (bytes > 0 || isRequired) {
            delete(directory);
        }
        bytes = 0;
    }

    static void delete(Path directory) throws IOException {
        for (var disk : DiskCopyPaths.diskNames(directory)) {
            Files.deleteIfExists(directory.resolve(disk + KeptCopies.RANGES_SUFFIX));
            Files.delete(DiskCopyPaths.diskFile(directory, disk));
        }
        Files.deleteIfExists(directory.resolve(KeptCopies.NOTE_FILE));
        // Leave unknown files alone.
        var _ = directory.toFile().delete();
    }

    /** Tells the operator what was saved, or returns empty if nothing was. */
    public Optional<String> describe() {
        return Optional.of(
                        "%d bytes that differed from the other copy were overwritten. They are saved on %s in %s, whose %s says how to put them back."
                                .formatted(bytes, localServer, directory, KeptCopies.NOTE_FILE))
                .filter(_ -> bytes > 0);
    }
}
