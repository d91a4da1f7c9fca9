package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyPaths;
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
 * @param peerEpoch the epoch whose flushes are counted
 */
public record FlushCounter(ReplicaFiles files, Epoch peerEpoch) {
    private static final Logger log = LoggerFactory.getLogger(FlushCounter.class);

    /** The name of the block node and of its export. */
    static final String EXPORT_NAME = "flushes";

    /** One sector, so that a write is atomic: the epoch, then the count. */
    private static final int RECORD_BYTES = 512;

    /**
     * From this version on, every primary tracks unflushed writes. The file's existence says so.
     */
    private static final int MIN_CLUSTER_VERSION = 3;

    /** On the peer, before a primary knows of it. The file keeps the count of the last epoch. */
    public static void export(
            QemuSettings settings, Replica replica, PairQmp qmp, int clusterVersion)
            throws IOException {
        if (clusterVersion >= MIN_CLUSTER_VERSION && replica.manifest().spec().isMirrored()) {
            var file = new DiskCopyPaths(settings).flushCounter(replica.runRight().vm());
            if (file.toFile().length() != RECORD_BYTES) {
                DurableFile.write(file, new byte[RECORD_BYTES]);
            }
            qmp.exportFile(EXPORT_NAME, file);
        }
    }

    /** Call it after a successful flush of the peer's disk. */
    void increment(PairAddress peerAddress) throws IOException {
        long nextCount = count() + 1;
        try (var export = NbdClient.open(peerAddress.host(), peerAddress.nbdPort(), EXPORT_NAME)) {
            export.write(0, ByteBuffer.allocate(RECORD_BYTES).putLong(peerEpoch.value()).putLong(nextCount).array());
            export.flush();
        } catch (NbdClient.UnknownExport e) {
            if (nextCount > 1) {
                // The stored count would vouch for a copy that was rolled back to it.
                throw e;
            }
            // The peer predates the counter, so its disks are compared after a power cut.
            return;
        }
        DurableFile.write(file(), Long.toString(nextCount));
    }

    /** Whether the copy at this address has all writes that the primary no longer tracks. */
    boolean peerHasAllFlushedWrites(PairAddress peerAddress) {
        try {
            long expectedCount = count();
            if (expectedCount == 0) {
                return true;
            }
            try (var export = NbdClient.open(peerAddress.host(), peerAddress.nbdPort(), EXPORT_NAME)) {
                var peerRecord = ByteBuffer.wrap(export.read(0, RECORD_BYTES));
                if (peerRecord.getLong() == peerEpoch.value() && peerRecord.getLong() >= expectedCount) {
                    return true;
                }
            }
            log.warn(
                    "The disks of {} on {} were rolled back, so they will be compared in full",
                    files.vm(),
                    peerAddress.host());
        } catch (IOException e) {
            log.warn("Could not check the age of the disks of {} on {}", files.vm(), peerAddress.host(), e);
        }
        return false;
    }

    private long count() throws IOException {
        return Files.notExists(file()) ? 0 : Long.parseLong(Files.readString(file()));
    }

    private Path file() {
        return files.flushCount(peerEpoch);
    }
}
