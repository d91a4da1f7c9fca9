package dev.belay.qemu.mirror;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskRange;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.IntactDisks;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.CopyPair.Side;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Keeps one sync from destroying what only its target still has (safety rule 47). It runs on the
 * primary, before the first write to the target. All methods block.
 */
final class SyncGuard {
    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;
    private final ReplicaId peer;
    private final PairAddress peerAddress;
    private final Runnable throwIfAborted;
    private final boolean isActive;
    private final CopyCheck source;
    private final Optional<String> sourceSuspicion;
    private final IntactDisks.Offer target;
    private boolean mayHaveRewrittenOlderData;

    SyncGuard(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            ReplicaId peer,
            PairAddress peerAddress,
            boolean copiesDisks,
            Runnable throwIfAborted)
            throws IOException {
        this.settings = settings;
        this.replica = replica;
        this.qmp = qmp;
        this.peer = peer;
        this.peerAddress = peerAddress;
        this.throwIfAborted = throwIfAborted;
        // A guest that runs on its mirror's disks must not wait for the failed local ones.
        this.isActive = copiesDisks && replica.spec().isMirrored();
        this.source = isActive ? replica.copy().onSyncBeginning() : CopyCheck.sound(0);
        this.sourceSuspicion = isActive ? replica.copy().suspicion() : Optional.empty();
        requireSourceNotDamaged();
        this.target = isActive ? IntactDisks.readOn(peerAddress) : IntactDisks.Offer.NONE;
    }

    /** Call this again before the target counts as in sync. It may have received zeros. */
    void requireSourceNotDamaged() {
        try {
            if (isActive && replica.copy().checkNow().verdict() == CopyVerdict.DAMAGED) {
                replica.copy().requireFilesInPlace();
            }
        } catch (IOException e) {
            throw new HypervisorException(
                    "the VM's own disk copy could not be checked: " + e.getMessage(), true);
        }
    }

    /** Checksums read the disks by their paths, which QEMU's open files may no longer have. */
    boolean canReadSourceFiles() {
        return !source.verdict().isLost();
    }

    /** Returns whether QEMU's record of the missed writes is not enough. */
    boolean needsComparison() {
        return target.savesOverwritten() || needsFullComparison();
    }

    boolean needsFullComparison() {
        return sourceSuspicion.isPresent() && !target.disks().isEmpty();
    }

    void requireSourceNotRolledBack(PeerChangeMaps.Selection selection) {
        if (selection.isSourceRolledBack()
                && !target.disks().isEmpty()
                && replica.copy().isTracked()) {
            throw keepTarget(
                    "the change maps show that the copy in use was put back to an older state");
        }
    }

    /**
     * Returns only if the sync may now overwrite the target.
     *
     * @param compared the comparison that the sync has made for itself, if any
     */
    void review(
            Optional<PeerChecksumClient.Differences> compared,
            Supplier<PeerChangeMaps.Selection> selector,
            SyncProgressTracker progress)
            throws IOException {
        if (compared.isEmpty() && !needsComparison()) {
            requireSameVerdict();
            return;
        }
        var differences = compared.isPresent() ? compared.get() : compare(selector.get(), progress);
        requireSameVerdict();
        if (needsFullComparison()) {
            requireExplained(differences);
        }
        rewriteUnreadableSectors(differences.unreadable(), selector);
        var saver =
                new SyncSaver(
                        settings, replica, peer, peerAddress, target, progress, throwIfAborted);
        if (needsComparison()) {
            saver.saveAll(differences.chunks(), "");
        } else if (target.wasEqual()) {
            saver.saveAfterOrderlySplit(differences.chunks());
        } else if (!target.disks().isEmpty() && replica.copy().isTracked()) {
            saver.saveAfterCrash(differences.chunks(), selector.get().sourceChanges());
        }
    }

    /** A file that was swapped meanwhile may have been hashed in place of the open one. */
    private void requireSameVerdict() throws IOException {
        if (isActive && canReadSourceFiles()) {
            replica.copy().requireFilesInPlace();
        }
    }

    private PeerChecksumClient.Differences compare(
            PeerChangeMaps.Selection selection, SyncProgressTracker progress) throws IOException {
        var client = new PeerChecksumClient(settings, replica.manifest(), peerAddress);
        try {
            if (!canReadSourceFiles()) {
                throw keepTarget("it cannot be compared with a file that is no longer in place");
            }
            client.requestChecksums(selection.chunks());
        } catch (NbdClient.UnknownExportException | PeerChecksumClient.SizeMismatchException _) {
            throw keepTarget("the two could not be compared");
        }
        return client.findDifferences(progress, 50, throwIfAborted);
    }

    /** A suspect copy's map began with the suspicion, so its marks are the guest's own writes. */
    private void requireExplained(PeerChecksumClient.Differences differences) {
        ChangeTracker.mapsOf(settings, replica.spec())
                .forEach((diskIndex, map) -> {
                    var disk = replica.spec().disks().get(diskIndex).name();
                    var unexplained = chunksOf(differences.chunks(), diskIndex);
                    unexplained.andNot(chunksOf(differences.unreadable(), diskIndex));
                    unexplained.andNot(map.markedChunks());
                    if (target.disks().contains(disk) && !unexplained.isEmpty()) {
                        throw keepTarget(
                                "that copy is suspect (%s), and disk '%s' differs where the guest has not written since"
                                        .formatted(sourceSuspicion.orElseThrow(), disk));
                    }
                });
    }

    private static BitSet chunksOf(Map<Integer, ChunkSet> chunksByDisk, int diskIndex) {
        var chunks = chunksByDisk.get(diskIndex);
        return chunks == null ? new BitSet() : chunks.toBitSet();
    }

    private HypervisorException keepTarget(String reason) {
        replica.copy().reportMustBeKept(peer, reason);
        return new HypervisorException(
                "the copy on %s is set aside first, because it may be better than the one in use: %s"
                        .formatted(peer.server(), reason),
                true);
    }

    /** QEMU's copy would fail on them, and only after it has made the target unusable. */
    private void rewriteUnreadableSectors(
            Map<Integer, ChunkSet> unreadable, Supplier<PeerChangeMaps.Selection> selector)
            throws IOException {
        var rewritten = new ArrayList<DiskRange>();
        try {
            for (var entry : unreadable.entrySet()) {
                try (var copies = copyPair(entry.getKey())) {
                    for (var range : copies.pieces(entry.getValue())) {
                        throwIfAborted.run();
                        var piece = copies.read(range);
                        if (!piece.local().unreadable().isEmpty()) {
                            rewritten.addAll(rewriteFromTarget(copies, piece, selector));
                        }
                    }
                }
            }
        } finally {
            if (!rewritten.isEmpty()) {
                replica.copy()
                        .reportIncident(
                                replica.replicaId().server(),
                                SectorRewriter.describeUnreadable(rewritten, peer.server())
                                        + (mayHaveRewrittenOlderData
                                                ? " That copy was outdated or suspect, and only the data around them showed that it was current. Check the guest's files."
                                                : ""));
            }
        }
    }

    private List<DiskRange> rewriteFromTarget(
            CopyPair copies, CopyPair.Piece piece, Supplier<PeerChangeMaps.Selection> selector)
            throws IOException {
        var ranges = piece.rangesOf(piece.local().unreadable());
        Await.Step requireTargetCurrent =
                () -> {
                    if (!piece.unreadableOnBoth().isEmpty()
                            || !isUnchangedSinceLastSync(copies, piece, selector.get())) {
                        throw noCurrentCopy(copies.diskIndex(), ranges.getFirst());
                    }
                };
        requireTargetCurrent.run();
        // The guest writes only to its own copy, so it may have replaced the sector meanwhile.
        new SectorRewriter(replica, qmp, () -> {})
                .rewrite(copies, Side.LOCAL, ranges, requireTargetCurrent);
        return ranges;
    }

    private HypervisorException noCurrentCopy(int diskIndex, DiskRange range) {
        var file =
                new DiskFiles(settings)
                        .file(peer.vm(), replica.spec().disks().get(diskIndex), peer.epoch());
        return new HypervisorException(
                "%1$d bytes of disk '%2$s' at offset %3$d are unreadable on %4$s, and %5$s has no copy that is known to be current. Restore a backup, or give up these bytes by running this on %4$s: dd if=/dev/zero of=%6$s bs=%1$d count=1 seek=%3$d oflag=seek_bytes,direct conv=notrunc"
                        .formatted(
                                range.length(),
                                range.disk(),
                                range.offset(),
                                replica.replicaId().server(),
                                peer.server(),
                                file),
                false);
    }

    /** Without a sync point, only the surrounding data can show that. */
    private boolean isUnchangedSinceLastSync(
            CopyPair copies, CopyPair.Piece piece, PeerChangeMaps.Selection selection) {
        var changed = selection.sourceChanges().get(copies.diskIndex());
        mayHaveRewrittenOlderData |= changed == null || target.savesOverwritten();
        if (changed != null) {
            return !changed.contains(piece.range().offset());
        }
        var map = ChangeTracker.mapsOf(settings, replica.spec()).get(copies.diskIndex());
        return target.disks().contains(copies.diskName())
                && piece.local().differences(piece.peer()).isEmpty()
                && map != null
                && map.recentChanges()
                        .filter(written -> !written.contains(piece.range().offset()))
                        .isPresent();
    }

    private CopyPair copyPair(int diskIndex) {
        return new CopyPair(settings, replica.manifest(), peer.epoch(), peerAddress, diskIndex);
    }
}
