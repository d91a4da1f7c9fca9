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
    private final Path directory;
    private final String note;
    private final ServerName localServer;
    private final Set<String> unflushedDisks = new TreeSet<>();
    private long bytes;

    /**
     * Creates an empty set.
     *
     * @param owner the server whose copy is overwritten
     */
    public SavedSectors(QemuSettings settings, ReplicaId localReplica, ServerName owner) {
        localServer = localReplica.server();
        directory =
                new DiskCopyPaths(settings)
                        .keptDirectory(localReplica.vm(), localReplica.epoch(), "overwritten");
        note =
                """
                Only the sectors of VM '%1$s' that a repair overwrote on %2$s

                To put them back, stop the VM. Then run this here for each DISK, and start the VM with
                'belay vm start %1$s --copy-on %3$s'. It undoes any later writes to these sectors.

                while read -r offset length; do
                  dd if=DISK.raw of=../%1$s/DISK.raw bs=1M skip="$offset" seek="$offset" count="$length" \\
                    iflag=skip_bytes,count_bytes oflag=seek_bytes conv=notrunc status=none
                done < DISK.ranges
                """
                        .formatted(localReplica.vm(), owner, localServer);
    }

    /** The data is durable only after {@link #flush}. */
    public void add(String disk, long offset, byte[] data) throws IOException {
        if (!KeptCopies.hasRoom(directory.resolveSibling(""), data.length)) {
            throw new HypervisorException(
                    "%s on %s has no room to save the data that the repair would overwrite. Free up space there. To give that data up instead, delete the losing copy's file"
                            .formatted(directory.resolveSibling(""), localServer),
                    true);
        }
        if (bytes == 0) {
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
        for (var disk : DiskCopyPaths.diskNames(directory)) {
            Files.delete(DiskCopyPaths.diskFile(directory, disk));
            KeptCopies.onDiskRemoved(directory, disk);
        }
        Files.deleteIfExists(directory.resolve(KeptCopies.NOTE_FILE));
        Files.deleteIfExists(directory);
        bytes = 0;
    }

    /** Tells the operator what was saved, or returns empty if nothing was. */
    public Optional<String> describe() {
        return Optional.of(
                        "%d bytes that differed from the other copy were overwritten. They are saved on %s in %s, whose %s says how to put them back."
                                .formatted(bytes, localServer, directory, KeptCopies.NOTE_FILE))
                .filter(_ -> bytes > 0);
    }
}
