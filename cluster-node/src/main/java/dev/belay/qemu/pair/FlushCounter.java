package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegPaths;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a power cut on a mirror or secondary from a rollback to a snapshot (safety.md 28).
 *
 * <p>Before a primary stops tracking flushed writes, it stores a new number next to the peer's
 * disks, and then in its own run directory. A power cut keeps that number, and a rollback lowers
 * it. Blocks.
 *
 * @param files of the primary
 * @param peer the epoch whose flushes are counted
 */
public record FlushCounter(ReplicaFiles files, Epoch peer) {
    private static final Logger log = LoggerFactory.getLogger(FlushCounter.class);

    /** The name of the block node and of its export. */
    static final String NAME = "flushes";

    /** One sector, so that a write is atomic: the epoch, then the count. */
    private static final int SIZE = 512;

    /**
     * From this version on, every primary tracks unflushed writes. The file's existence says so.
     */
    private static final int SINCE = 3;

    /** On the peer, before a primary knows of it. The file keeps the count of the last epoch. */
    public static void export(
            QemuSettings settings, Replica replica, PairQmp server, int clusterVersion)
            throws IOException {
        if (clusterVersion >= SINCE && replica.manifest().spec().isMirrored()) {
            var file = new LegPaths(settings).flushCounter(replica.right().vm());
            if (file.toFile().length() != SIZE) {
                DurableFile.write(file, new byte[SIZE]);
            }
            server.exportFile(NAME, file);
        }
    }

    /** Call it after a successful flush of the peer's disk. */
    void increment(PairAddress at) throws IOException {
        long next = count() + 1;
        try (var export = NbdClient.open(at.host(), at.disks(), NAME)) {
            export.write(0, ByteBuffer.allocate(SIZE).putLong(peer.value()).putLong(next).array());
            export.flush();
        } catch (NbdClient.UnknownExport e) {
            if (next > 1) {
                // The stored count would vouch for a copy that was rolled back to it.
                throw e;
            }
            // The peer predates the counter, so its disks are compared after a power cut.
            return;
        }
        DurableFile.write(file(), Long.toString(next));
    }

    /** Whether the copy at this address has all writes that the primary no longer tracks. */
    boolean isCurrent(PairAddress at) {
        try {
            long expected = count();
            if (expected == 0) {
                return true;
            }
            try (var export = NbdClient.open(at.host(), at.disks(), NAME)) {
                var stored = ByteBuffer.wrap(export.read(0, SIZE));
                if (stored.getLong() == peer.value() && stored.getLong() >= expected) {
                    return true;
                }
            }
            log.warn(
                    "The disks of {} on {} were rolled back, so they will be compared in full",
                    files.vm(),
                    at.host());
        } catch (IOException e) {
            log.warn("Could not check the age of the disks of {} on {}", files.vm(), at.host(), e);
        }
        return false;
    }

    private long count() throws IOException {
        return Files.notExists(file()) ? 0 : Long.parseLong(Files.readString(file()));
    }

    private Path file() {
        return files.flushCount(peer);
    }
}
