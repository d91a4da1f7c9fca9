package dev.belay.qemu.mirror;

import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;

/**
 * Compares a VM's local disks with their copies on the peer server. The peer's {@code
 * ChecksumProvider} exports one file per disk, the "exchange file", over NBD. This class writes its
 * request to that file and reads the peer's checksums from it. All methods block.
 */
public final class PeerChecksumClient {
    private static final long POLL_MILLIS = 50;
    private static final long QUEUE_POLL_MILLIS = 250;

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairAddress peerAddress;
    private final List<Integer> diskIndexes;

    /**
     * A random ID that also serves as the hash key. It must be even, because Belay 0.4.0 answers an
     * odd one with MD5 hashes.
     */
    private final long requestId = UUID.randomUUID().getMostSignificantBits() & ~1L;

    private Map<Integer, ChunkSet> selections = Map.of();

    /**
     * The outcome of a comparison, by disk index.
     *
     * @param unreadable the differing chunks that this server could not read
     */
    public record Differences(Map<Integer, ChunkSet> chunks, Map<Integer, ChunkSet> unreadable) {}

    /** The peer also offers a size of 0 if it has nothing to compare. */
    static final class SizeMismatchException extends IOException {
        private static final long serialVersionUID = 1;

        private SizeMismatchException(int diskIndex) {
            super("the copies of disk %d differ in size".formatted(diskIndex));
        }
    }

    public PeerChecksumClient(QemuSettings settings, Manifest manifest, PairAddress peerAddress) {
        this.settings = settings;
        this.manifest = manifest;
        this.peerAddress = peerAddress;
        this.diskIndexes = manifest.spec().mirroredDiskIndexes();
    }

    /**
     * Waits while the sync is queued behind other syncs on the peer. Gives up waiting if the peer
     * stops updating its queue status.
     */
    void awaitPeerTransferSlot(SyncProgressTracker progress, Runnable throwIfAborted) {
        if (diskIndexes.isEmpty()) {
            return;
        }
        try (var exchangeFile = openExchangeFile(diskIndexes.getFirst())) {
            progress.resetStallTimer();
            for (var header = readHeader(exchangeFile);
                    header.isQueued() && progress.isAdvancing(header.activityCounter());
                    header = readHeader(exchangeFile)) {
                throwIfAborted.run();
                progress.reportQueuedBehind("earlier syncs to the other server");
                Await.sleepMillis(QUEUE_POLL_MILLIS);
            }
        } catch (IOException _) {
            // A failure is ignored. Either the peer offers no checksums, or it is down and the sync
            // itself will report the error.
        }
    }

    /**
     * Asks the peer to start computing checksums. Throws if the peer exports no exchange file, or
     * if its disks differ in size from the local disks.
     *
     * @param chunksByDisk limits the comparison of some disks to these chunks
     */
    public void requestChecksums(Map<Integer, ChunkSet> chunksByDisk) throws IOException {
        selections = chunksByDisk;
        for (var diskIndex : diskIndexes) {
            var header = readHeader(diskIndex);
            if (header.diskSize() != Files.size(localDiskFile(diskIndex))) {
                throw new SizeMismatchException(diskIndex);
            }
        }
        for (var diskIndex : diskIndexes) {
            sendRequest(diskIndex, requestId);
        }
    }

    /** Asks the peer to stop computing checksums, by sending the request ID 0. */
    public void cancelRequest() throws IOException {
        sendRequest(diskIndexes.getFirst(), 0);
    }

    /**
     * Returns the chunks whose checksums differ, by disk index.
     *
     * @param endPercent the progress percentage to report on completion
     */
    public Differences findDifferences(
            SyncProgressTracker progress, int endPercent, Runnable throwIfAborted)
            throws IOException {
        var chunksByDisk = new TreeMap<Integer, ChunkSet>();
        var unreadable = new TreeMap<Integer, ChunkSet>();
        for (var diskIndex : diskIndexes) {
            progress.resetStallTimer();
            DiskChecksums.ProgressListener progressListener =
                    (done, total) -> {
                        throwIfAborted.run();
                        double disksDone = chunksByDisk.size() + (double) done / Math.max(1, total);
                        progress.reportPercent((int) (endPercent * disksDone / diskIndexes.size()));
                        progress.recordProgress(DiskChecksums.activityCount(), done, total - done);
                    };
            try (var localChecksums =
                            DiskChecksums.of(
                                    localDiskFile(diskIndex),
                                    selections.getOrDefault(
                                            diskIndex,
                                            ChunkSet.all(Files.size(localDiskFile(diskIndex)))),
                                    requestId,
                                    progressListener,
                                    true);
                    var exchangeFile = openExchangeFile(diskIndex)) {
                awaitResponse(exchangeFile, progress, throwIfAborted);
                unreadable.put(diskIndex, localChecksums.unreadableChunks());
                chunksByDisk.put(
                        diskIndex,
                        localChecksums.differingChunks((offset, length) -> {
                            throwIfAborted.run();
                            return exchangeFile.read(
                                    (long) ChecksumExchangeFile.CHECKSUMS_OFFSET + offset, length);
                        }));
                // Check the header last, because the peer may have withdrawn its response while the
                // checksums were being read.
                readHeader(exchangeFile).requireMatch(requestId, localChecksums.diskSize());
            }
        }
        return new Differences(chunksByDisk, unreadable);
    }

    private void awaitResponse(
            NbdClient exchangeFile, SyncProgressTracker progress, Runnable throwIfAborted)
            throws IOException {
        progress.resetStallTimer();
        for (var header = readHeader(exchangeFile);
                header.requestId() != requestId;
                header = readHeader(exchangeFile)) {
            throwIfAborted.run();
            progress.recordProgress(
                    header.activityCounter() + header.doneBytes(),
                    header.doneBytes(),
                    header.totalBytes() - header.doneBytes());
            Await.sleepMillis(POLL_MILLIS);
        }
    }

    private Path localDiskFile(int diskIndex) {
        return new DiskFiles(settings)
                .file(
                        manifest.replicaId().vm(),
                        manifest.spec().disks().get(diskIndex),
                        manifest.replicaId().epoch());
    }

    private void sendRequest(int diskIndex, long id) throws IOException {
        try (var exchangeFile = openExchangeFile(diskIndex)) {
            var selection = selections.get(diskIndex);
            if (selection != null) {
                exchangeFile.write(
                        ChecksumExchangeFile.selectionOffset(selection.diskSize()),
                        ChecksumExchangeFile.encodeSelection(id, selection));
            }
            exchangeFile.write(0, ChecksumExchangeFile.encodeRequest(id));
        }
    }

    private ChecksumExchangeFile.ResponseHeader readHeader(int diskIndex) throws IOException {
        try (var exchangeFile = openExchangeFile(diskIndex)) {
            return readHeader(exchangeFile);
        }
    }

    private static ChecksumExchangeFile.ResponseHeader readHeader(NbdClient exchangeFile)
            throws IOException {
        return ChecksumExchangeFile.ResponseHeader.parse(
                exchangeFile.read(0, ChecksumExchangeFile.CHECKSUMS_OFFSET));
    }

    private NbdClient openExchangeFile(int diskIndex) throws IOException {
        return NbdClient.open(
                peerAddress.host(),
                peerAddress.nbdPort(),
                PairQemuArguments.checksumExportName(diskIndex));
    }
}
