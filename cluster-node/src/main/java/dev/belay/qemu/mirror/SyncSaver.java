package dev.belay.qemu.mirror;

import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.IntactDisks;
import dev.belay.qemu.disk.SavedSectors;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.SyncProgressTracker;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the target's sectors that one sync is about to overwrite (safety rule 47). The chunks are
 * given by disk index. All methods block.
 */
record SyncSaver(
        QemuSettings settings,
        Replica replica,
        ReplicaId peer,
        PairAddress peerAddress,
        IntactDisks.Offer target,
        SyncProgressTracker progress,
        Runnable throwIfAborted) {
    private static final Logger log = LoggerFactory.getLogger(SyncSaver.class);

    /** Saves every differing sector and tells the operator, or throws. */
    void saveAll(Map<Integer, ChunkSet> chunks, String finding) throws IOException {
        var saved = SavedSectors.forRepair(settings, replica.replicaId(), peer.server());
        save(chunks, saved);
        saved.describe()
                .ifPresent(text -> replica.copy().reportIncident(peer.server(), finding + text));
        // A retry must not save everything again.
        IntactDisks.eraseOn(peerAddress);
    }

    /** Either drive may have changed these sectors, and the sync cannot wait for an operator. */
    void saveAfterOrderlySplit(Map<Integer, ChunkSet> differing) throws IOException {
        var unexplained = withoutGuestWrites(differing, Map.of());
        if (!unexplained.isEmpty()) {
            saveAll(
                    unexplained,
                    "The copies differed where the guest had not written. Belay cannot tell which drive is at fault, and kept the data in use on %s. "
                            .formatted(replica.replicaId().server()));
        }
    }

    /**
     * Writes that were in flight look like a drive's corruption, and every crash leaves some. They
     * are therefore saved without an alert, and only as far as that takes little space.
     *
     * @param sinceLastSync what this server's copy may have changed since it equaled the target
     */
    void saveAfterCrash(Map<Integer, ChunkSet> differing, Map<Integer, ChunkSet> sinceLastSync)
            throws IOException {
        var saved = SavedSectors.forResync(settings, replica.replicaId(), peer.server());
        save(withoutGuestWrites(differing, sinceLastSync), saved);
        saved.describe().ifPresent(text -> log.info("Resync of {}: {}", peer.vm(), text));
    }

    private Map<Integer, ChunkSet> withoutGuestWrites(
            Map<Integer, ChunkSet> differing, Map<Integer, ChunkSet> sinceLastSync) {
        var maps = ChangeTracker.mapsOf(settings, replica.spec());
        var unexplained = new TreeMap<Integer, ChunkSet>();
        differing.forEach((diskIndex, chunks) ->
                Optional.ofNullable(maps.get(diskIndex))
                        .flatMap(ChangeMap::recentChanges)
                        .ifPresent(recent -> {
                            var written = recent.toBitSet();
                            written.and(sinceLastSync.getOrDefault(diskIndex, recent).toBitSet());
                            var rest = chunks.toBitSet();
                            rest.andNot(written);
                            if (!rest.isEmpty()) {
                                unexplained.put(diskIndex, new ChunkSet(recent.diskSize(), rest));
                            }
                        }));
        return unexplained;
    }

    private void save(Map<Integer, ChunkSet> chunks, SavedSectors saved) throws IOException {
        try {
            for (var entry : chunks.entrySet()) {
                saveDisk(entry.getKey(), entry.getValue(), saved);
            }
            saved.flush();
        } catch (IOException | RuntimeException e) {
            saved.discard();
            throw e;
        }
    }

    private void saveDisk(int diskIndex, ChunkSet chunks, SavedSectors saved) throws IOException {
        long totalBytes = chunks.bytes();
        long doneBytes = 0;
        try (var copies =
                new CopyPair(settings, replica.manifest(), peer.epoch(), peerAddress, diskIndex)) {
            if (!target.disks().isEmpty() && !target.disks().contains(copies.diskName())) {
                return;
            }
            for (var range : copies.pieces(chunks)) {
                throwIfAborted.run();
                if (saved.isFull()) {
                    break;
                }
                var piece = copies.read(range);
                for (var part : piece.rangesOf(piece.local().differences(piece.peer()))) {
                    saved.add(part.disk(), part.offset(), piece.bytesOf(Side.PEER, part));
                }
                doneBytes += range.length();
                progress.recordProgress(doneBytes, totalBytes - doneBytes);
            }
        }
        // A backup may hold the target's version, so the next one must read these chunks again.
        var map = ChangeTracker.mapsOf(settings, replica.spec()).get(diskIndex);
        if (map != null) {
            map.markChanged(chunks);
        }
    }
}
