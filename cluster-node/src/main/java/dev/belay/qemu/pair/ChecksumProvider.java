package dev.belay.qemu.pair;

import dev.belay.model.PairPurpose;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapFormat;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.ChecksumExchangeFile;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncTicket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the checksums of this server's copies of a VM's disks. The VM's primary, on another
 * server, uses the checksums to copy only the differences or to verify the copies. This is best
 * effort: a primary that receives no checksums copies everything.
 *
 * <p>An <em>offer</em> is a session during which requests are served. Each disk has a {@link
 * ChecksumExchangeFile} that carries the requests and responses. The primary accesses this file
 * over NBD.
 */
public final class ChecksumProvider {
    private static final Logger log = LoggerFactory.getLogger(ChecksumProvider.class);

    /** How often to poll for requests while no verification is running. */
    private static final long IDLE_POLL_MILLIS = 1000;

    private static final long POLL_MILLIS = 50;

    /** The active offers. Each is identified by the exchange file of its first disk. */
    private static final Set<Path> ACTIVE_OFFERS = ConcurrentHashMap.newKeySet();

    /**
     * Queues the large syncs that this server receives. Each sync keeps its slot in the queue until
     * its offer ends.
     */
    private static final BulkQueue INCOMING_SYNCS = new BulkQueue();

    private record OfferedDisk(
            Path diskFile, Path exchangePath, ChecksumExchangeFile exchangeFile, long size) {}

    private ChecksumProvider() {}

    /**
     * Starts an offer if the copies hold data to compare, or if the sync is large enough to be
     * queued. Call this before the replica's address is sent to the primary.
     *
     * @param exporterQmp the QMP connection to the process that exports the disks
     */
    public static void offerForSync(
            QemuSettings settings, Replica replica, PairQmp exporterQmp, PairPurpose purpose) {
        try {
            var spec = replica.spec();
            boolean hasData = false;
            long totalBytes = 0;
            for (var diskIndex : spec.mirroredDiskIndexes()) {
                hasData |= isWorthComparing(diskFile(settings, replica, diskIndex));
                totalBytes += Files.size(diskFile(settings, replica, diskIndex));
            }
            if (BulkQueue.isLarge(totalBytes, BulkQueue.Urgency.RESYNC)) {
                var queueTicket = SyncTicket.of(INCOMING_SYNCS, spec, purpose);
                startOffer(settings, replica, exporterQmp, hasData, Optional.of(queueTicket));
            } else if (hasData) {
                startOffer(settings, replica, exporterQmp, true, Optional.empty());
            }
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot provide disk checksums and will get a full sync",
                    replica.replicaId(),
                    e);
        }
    }

    /**
     * Even an empty copy is, if it was in sync before, because a full sync scans the whole disk.
     */
    private static boolean isWorthComparing(Path diskFile) throws IOException {
        var map = ChangeMap.of(diskFile);
        return !DiskChecksums.hasOnlyHoles(diskFile)
                || (map.exists() && map.access(ChangeMapFormat::readSyncPoint).isPresent());
    }

    /** Starts an offer for a verification, unless an offer is already active. */
    public static void offerForVerification(QemuSettings settings, PairMember member)
            throws IOException {
        var replica = member.replica();
        // End any offer that is left from the initial sync, including an offer from before this
        // node restarted.
        if (member.state().secondaryAddress().isMirror()) {
            member.onSyncCompleted();
        }
        var diskIndexes = replica.spec().mirroredDiskIndexes();
        var firstExchangePath = replica.files().checksumExchangeFile(diskIndexes.getFirst());
        if (!Await.until(
                settings.timeout(),
                () ->
                        Files.exists(firstExchangePath)
                                || !ACTIVE_OFFERS.contains(firstExchangePath))) {
            throw new IOException("an earlier comparison is still running");
        }
        if (ACTIVE_OFFERS.contains(firstExchangePath)) {
            return;
        }
        stopOfferingChecksums(replica);
        var exporterQmp =
                member.state().secondaryAddress().isMirror()
                        ? replica.storageQmp()
                        : member.qmp().client();
        for (var diskIndex : diskIndexes) {
            new StorageDaemon(settings, exporterQmp)
                    .removeExport(
                            PairQemuArguments.checksumExportName(diskIndex),
                            List.of(PairQemuArguments.checksumExportName(diskIndex)));
        }
        startOffer(
                settings,
                replica,
                new PairQmp(replica.replicaId(), () -> exporterQmp),
                true,
                Optional.empty());
    }

    private static Path diskFile(QemuSettings settings, Replica replica, int diskIndex) {
        var spec = replica.spec();
        return new DiskFiles(settings)
                .file(spec.name(), spec.disks().get(diskIndex), replica.replicaId().epoch());
    }

    private static void startOffer(
            QemuSettings settings,
            Replica replica,
            PairQmp exporterQmp,
            boolean allowComparison,
            Optional<SyncTicket> queueTicket)
            throws IOException {
        var offeredDisks = new ArrayList<OfferedDisk>();
        try {
            for (var diskIndex : replica.spec().mirroredDiskIndexes()) {
                var diskFile = diskFile(settings, replica, diskIndex);
                var exchangePath = replica.files().checksumExchangeFile(diskIndex);
                // The primary compares checksums only if this size matches its own disk's size.
                // Zero disables the comparison.
                long size = allowComparison ? Files.size(diskFile) : 0;
                offeredDisks.add(
                        new OfferedDisk(
                                diskFile,
                                exchangePath,
                                ChecksumExchangeFile.create(exchangePath, size),
                                size));
                exporterQmp.exportFile(
                        PairQemuArguments.checksumExportName(diskIndex), exchangePath);
            }
            if (queueTicket.isPresent()) {
                offeredDisks
                        .getFirst()
                        .exchangeFile
                        .writeQueuedStatus(offeredDisks.getFirst().size);
            }
        } catch (IOException | RuntimeException e) {
            close(offeredDisks);
            stopOfferingChecksums(replica);
            throw e;
        }
        ACTIVE_OFFERS.add(offeredDisks.getFirst().exchangePath);
        Threads.daemon("sums-" + replica.replicaId().vm())
                .start(() -> serve(replica, offeredDisks, queueTicket));
    }

    private static void awaitQueueSlot(SyncTicket queueTicket, OfferedDisk firstDisk)
            throws IOException {
        try {
            queueTicket.awaitSlot(_ -> {
                try {
                    // Stop waiting if the offer has ended or a request has arrived. A primary stops
                    // waiting for its slot if the queue status stalls.
                    if (!Files.exists(firstDisk.exchangePath)
                            || firstDisk.exchangeFile.readRequestId() != 0) {
                        throw new CancellationException();
                    }
                    firstDisk.exchangeFile.writeQueuedStatus(firstDisk.size);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        } catch (CancellationException | UncheckedIOException e) {
            log.debug("The sync of {} left the queue", firstDisk.diskFile, e);
        }
        firstDisk.exchangeFile.writeProgress(firstDisk.size, 0, 0);
    }

    /**
     * Polls for requests until the exchange files are deleted, which ends the offer. Request ID 0
     * means no request.
     */
    private static void serve(
            Replica replica, List<OfferedDisk> offeredDisks, Optional<SyncTicket> queueTicket) {
        var servedRequestIds = new long[offeredDisks.size()];
        boolean hasServedRequest = false;
        try {
            if (queueTicket.isPresent()) {
                awaitQueueSlot(queueTicket.get(), offeredDisks.getFirst());
            }
            while (Await.sleepMillis(
                            hasServedRequest && servedRequestIds[0] == 0
                                    ? IDLE_POLL_MILLIS
                                    : POLL_MILLIS)
                    && Files.exists(offeredDisks.getFirst().exchangePath)) {
                // Serve the disks in order, because the primary waits for them in order.
                for (int diskIndex = 0; diskIndex < servedRequestIds.length; diskIndex++) {
                    long requestId = offeredDisks.get(diskIndex).exchangeFile.readRequestId();
                    if (requestId != servedRequestIds[diskIndex]
                            && requestId == offeredDisks.getFirst().exchangeFile.readRequestId()
                            && (diskIndex == 0 || requestId == servedRequestIds[diskIndex - 1])) {
                        respond(offeredDisks.get(diskIndex), offeredDisks.getFirst(), requestId);
                        servedRequestIds[diskIndex] = requestId;
                        hasServedRequest = true;
                    }
                }
            }
        } catch (IOException e) {
            log.warn("Stopped providing checksums for {}", replica.replicaId(), e);
        } finally {
            queueTicket.ifPresent(SyncTicket::close);
            close(offeredDisks);
            stopOfferingChecksums(replica);
            ACTIVE_OFFERS.remove(offeredDisks.getFirst().exchangePath);
        }
    }

    /**
     * Computes and publishes a disk's checksums. Aborts if the offer ends or the request is
     * superseded. The first disk's exchange file always holds the current request ID.
     */
    private static void respond(OfferedDisk disk, OfferedDisk firstDisk, long requestId)
            throws IOException {
        long size = Files.size(disk.diskFile);
        DiskChecksums.ProgressListener progressListener =
                (done, total) -> {
                    if (requestId == 0
                            || !Files.exists(disk.exchangePath)
                            || firstDisk.exchangeFile.readRequestId() != requestId) {
                        throw new CancellationException();
                    }
                    disk.exchangeFile.writeProgress(size, done, total);
                };
        try {
            progressListener.onProgress(0, 0);
            try (var checksums =
                    DiskChecksums.of(
                            disk.diskFile,
                            disk.exchangeFile.readSelection(requestId, size),
                            requestId,
                            progressListener,
                            true)) {
                disk.exchangeFile.writeResponse(requestId, checksums);
            }
        } catch (CancellationException _) {
            log.debug("The checksums of {} are no longer needed", disk.diskFile);
        }
    }

    private static void close(List<OfferedDisk> offeredDisks) {
        for (var disk : offeredDisks) {
            try {
                disk.exchangeFile.close();
            } catch (IOException e) {
                log.debug("Could not close {}", disk.exchangePath, e);
            }
        }
    }

    /** Ends the offer. Call this once the disks are synced or no more requests can arrive. */
    static void stopOfferingChecksums(Replica replica) {
        for (var diskIndex : replica.spec().mirroredDiskIndexes()) {
            var exchangePath = replica.files().checksumExchangeFile(diskIndex);
            if (Files.exists(exchangePath)) {
                // Truncate the memory-backed file to free its memory. Deleting is not enough,
                // because the exporting process keeps the file open.
                try (var file = FileChannel.open(exchangePath, StandardOpenOption.WRITE)) {
                    file.truncate(0);
                    Files.deleteIfExists(exchangePath);
                } catch (IOException e) {
                    log.debug("Could not remove {}", exchangePath, e);
                }
            }
        }
    }
}
