package dev.belay.qemu.replication;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects whether the peer's copy of a VM's disks was rolled back, for example to a storage
 * snapshot (safety rule 28). The peer is a mirror or a lockstep secondary.
 *
 * <p>The primary tracks each write until the peer has flushed it. After the peer loses power,
 * resending the tracked writes repairs the peer's copy. A rollback cannot be repaired in this way,
 * because it also loses flushed writes.
 *
 * <p>A flush counter distinguishes the two cases: a power cut preserves the peer's count, whereas a
 * rollback lowers it. Each flush increments the count first on the peer and then on the primary.
 * Only then does the primary stop tracking the flushed writes.
 *
 * <p>All methods block.
 *
 * @param files the primary's files
 * @param peerEpoch identifies the peer replica whose flushes are counted
 */
public record FlushCounter(ReplicaFiles files, Epoch peerEpoch) {
    private static final Logger log = LoggerFactory.getLogger(FlushCounter.class);

    /** The name of the counter's QEMU block node and NBD export. */
    static final String EXPORT_NAME = "flushes";

    /**
     * The peer's counter file holds the epoch and the count. It fills one sector, so that a write
     * is atomic.
     */
    private static final int RECORD_BYTES = 512;

    /**
     * Exports the counter over NBD. A mirror or secondary calls this before its address is sent to
     * a primary. An existing counter file is left unchanged.
     */
    public static void export(QemuSettings settings, Replica replica, PairQmp qmp)
            throws IOException {
        if (replica.spec().isMirrored()) {
            var file = new DiskCopyPaths(settings).flushCounter(replica.replicaId().vm());
            if (file.toFile().length() != RECORD_BYTES) {
                DurableFile.write(file, new byte[RECORD_BYTES]);
            }
            qmp.exportFile(EXPORT_NAME, file);
        }
    }

    /**
     * Increments the count on both servers. Call this after a successful flush of the peer's disk.
     */
    public void increment(PairAddress peerAddress) throws IOException {
        long nextCount = localCount() + 1;
        try (var client = NbdClient.open(peerAddress.host(), peerAddress.nbdPort(), EXPORT_NAME)) {
            client.write(
                    0,
                    ByteBuffer.allocate(RECORD_BYTES)
                            .putLong(peerEpoch.value())
                            .putLong(nextCount)
                            .array());
            client.flush();
        } catch (NbdClient.UnknownExportException e) {
            if (nextCount > 1) {
                // The peer's counter has disappeared. Continuing without it would leave further
                // flushes uncounted, so a later rollback could go undetected.
                throw e;
            }
            // The peer runs a version without the counter. After a power cut, its disks are
            // compared in full instead.
            return;
        }
        DurableFile.write(localFile(), Long.toString(nextCount));
    }

    public boolean peerHasAllFlushedWrites(PairAddress peerAddress) {
        try {
            long expectedCount = localCount();
            if (expectedCount == 0) {
                return true;
            }
            try (var client =
                    NbdClient.open(peerAddress.host(), peerAddress.nbdPort(), EXPORT_NAME)) {
                var peerRecord = ByteBuffer.wrap(client.read(0, RECORD_BYTES));
                if (peerRecord.getLong() == peerEpoch.value()
                        && peerRecord.getLong() >= expectedCount) {
                    return true;
                }
            }
            log.warn(
                    "The disks of {} on {} were rolled back, so they will be compared in full",
                    files.vm(),
                    peerAddress.host());
        } catch (IOException e) {
            log.warn(
                    "Could not check whether the disks of {} on {} were rolled back",
                    files.vm(),
                    peerAddress.host(),
                    e);
        }
        return false;
    }

    private long localCount() throws IOException {
        return Files.notExists(localFile()) ? 0 : Long.parseLong(Files.readString(localFile()));
    }

    private Path localFile() {
        return files.flushCountFile(peerEpoch);
    }
}
