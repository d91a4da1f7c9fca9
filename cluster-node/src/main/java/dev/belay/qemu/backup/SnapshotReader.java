package dev.belay.qemu.backup;

import dev.belay.os.Sha256;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.host.QemuSettings;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/** Reads one disk of a {@link BackupSource} in the node itself. All methods block. */
public final class SnapshotReader implements Closeable {
    private final QemuSettings settings;
    private final SourceDisk disk;
    private final long bytes;
    private final List<String> baselines;
    private final Reader reader;
    private final Closeable connection;

    private interface Reader {
        byte[] read(long offset, int length) throws IOException;
    }

    /**
     * Call this once the source is open.
     *
     * @param copy the file from which a snapshot was taken
     */
    public SnapshotReader(QemuSettings settings, SourceDisk disk, Path copy) throws IOException {
        this.settings = settings;
        this.disk = disk;
        var file = disk.image().file().orElse(copy);
        bytes = Files.size(file);
        // Without a change map, a file that nothing has open shows by itself that it is unchanged.
        baselines =
                trackedChanges().isPresent()
                        ? trackedChanges().get().baselines()
                        : disk.snapshot().isEmpty() && !disk.spec().isFirmwareStorage()
                                ? List.of(
                                        Sha256.hex(
                                                settings.serverName()
                                                        + new TreeMap<>(
                                                                Files.readAttributes(
                                                                        file,
                                                                        "unix:ino,ctime,size"))))
                                : List.of();
        if (disk.snapshot().isPresent()) {
            var client = disk.snapshot().get().open();
            reader = client::read;
            connection = client::close;
        } else {
            var opened = new RandomAccessFile(file.toFile(), "r");
            reader =
                    (offset, length) -> {
                        var data = new byte[length];
                        opened.seek(offset);
                        opened.readFully(data);
                        return data;
                    };
            connection = opened;
        }
    }

    private Optional<DiskChanges> trackedChanges() {
        return disk.changes().filter(_ -> !disk.spec().isFirmwareStorage());
    }

    public String name() {
        return disk.spec().name();
    }

    public long bytes() {
        return bytes;
    }

    /** Returns what a later reader needs to find the changes since this one (safety rule 41). */
    public List<String> baselines() {
        return baselines;
    }

    /** Returns empty if the changes are not known. */
    public Optional<ChunkSet> changedSince(List<String> earlier) {
        if (trackedChanges().isEmpty()) {
            return Optional.of(new ChunkSet(bytes, new BitSet()))
                    .filter(_ -> !baselines.isEmpty() && baselines.equals(earlier));
        }
        try {
            return Optional.of(trackedChanges().get().since(earlier))
                    .filter(changes -> changes.diskSize() == bytes);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Returns the chunks that are not holes. */
    public ChunkSet data(Runnable checkCanceled) throws IOException {
        var clusters = new BackupImages(settings, checkCanceled).readDataMap(disk.image()).chunks();
        long chunkSize = DiskChecksums.chunkSize(bytes);
        var chunks = new BitSet();
        clusters.stream()
                .forEach(cluster ->
                        chunks.set(
                                Math.toIntExact(((long) cluster << DataMap.CHUNK_BITS) / chunkSize),
                                Math.toIntExact(
                                        Math.ceilDiv(
                                                (cluster + 1L) << DataMap.CHUNK_BITS, chunkSize))));
        return new ChunkSet(bytes, new BitSet()).union(chunks);
    }

    /** Pads the end of the disk with zeros. */
    public byte[] read(long offset, int length) throws IOException {
        var data = reader.read(offset, (int) Math.min(length, bytes - offset));
        return data.length == length ? data : Arrays.copyOf(data, length);
    }

    @Override
    public void close() throws IOException {
        connection.close();
    }
}
